package teststack

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/broker/homes"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/inprocess"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// Stack is a gateway with a topic server in memory. Both stop when the test ends.
type Stack struct {
	T testing.TB

	// Handler serves the SQS and SNS APIs, and Client reaches it at URL.
	Handler http.Handler
	URL     string
	Client  *http.Client

	// These are the gateway's components.
	Server   *gateway.Server
	Catalog  *catalog.Catalog
	Consumer *consumer.Consumer
	Pool     *partition.Pool
	Conn     *ydb.Conn

	// Control injects faults into the topic server, and splits its partitions.
	Control *topicd.Control
	// StopCatalog stops the catalog, as a gateway shutdown does.
	StopCatalog context.CancelFunc
	// Metrics is the Registerer that [Options.Gateway] has set, or nil.
	Metrics prometheus.Registerer
}

// Run runs a test against a new stack in virtual time.
func Run(t *testing.T, opts Options, test func(t *testing.T, s *Stack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, New(t, opts)) })
}

// New starts a stack whose client calls the handler directly. It works in virtual time and in real time.
func New(t testing.TB, opts Options) *Stack {
	t.Helper()
	server := opts.topicServer(t)
	conn := opts.connect(t, server)

	o := opts.gateway(t, conn)
	front, err := gateway.New(o)
	testcheck.Must(t, err)

	s := &Stack{T: t, Server: front, Catalog: front.Catalog(), Consumer: front.Consumer(), Pool: front.Pool(), Conn: conn, Control: server.Control}
	s.Metrics = o.Registerer
	s.Handler = s.Server.Handler()
	s.URL = "http://127.0.0.1:9324"
	s.Client = &http.Client{Transport: handlerTransport{s.Handler}}

	s.runCatalog(t)
	return s
}

// Serve starts a stack behind an HTTP server on loopback, which needs real time.
func Serve(t testing.TB, opts Options) *Stack {
	t.Helper()
	s := New(t, opts)

	web := httptest.NewServer(s.Handler)
	t.Cleanup(web.Close)
	s.URL = web.URL
	s.Client = web.Client()
	return s
}

func (o Options) logger(t testing.TB) *slog.Logger {
	out := t.Output()
	if o.Log != nil {
		out = WithoutRequests(o.Log)
	}
	return slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// topicServer returns the shared topic server, or starts a new one.
func (o Options) topicServer(t testing.TB) *testserver.Server {
	t.Helper()
	if o.SharedServer != nil {
		return o.SharedServer
	}

	server := topicd.Options{Control: topicd.NewControl(), Profile: o.Profile}
	if o.Control != nil {
		o.Control(server.Control)
	}
	if o.Server != nil {
		o.Server(&server)
	}
	return testserver.Start(t, server)
}

// connect opens the gateway's connection to the topic server.
func (o Options) connect(t testing.TB, server *testserver.Server) *ydb.Conn {
	t.Helper()
	if o.Remote {
		conn, err := ydb.Dial(t.Context(), ydb.Options{DSN: "grpc://" + server.Listen() + "/local"})
		testcheck.Must(t, err)
		return conn
	}

	if o.beforeCall == nil {
		o.beforeCall = func() {}
	}
	return ydb.InProcess("/local", inprocess.NewChannel(), func(r grpc.ServiceRegistrar) {
		if o.Link != nil {
			r = linkedServices{r, o.Link, o.beforeCall}
		}
		server.Register(r)
	})
}

// gateway returns the options of the stack's gateway.
func (o Options) gateway(t testing.TB, conn *ydb.Conn) gateway.Options {
	// The components keep this logger if a test replaces the gateway's.
	log := o.logger(t)
	g := gateway.Options{Conn: conn, Logger: log}
	g.Catalog.Logger = log
	g.Pool.Logger = log
	g.Consumer.Logger = log
	g.MoveTasks.Logger = cmp.Or(o.taskLog, slog.New(slog.DiscardHandler))

	if o.Join != nil {
		g.Join = func(<-chan struct{}) (*homes.Homes, error) { return o.Join(conn), nil }
	}

	if o.Catalog != nil {
		o.Catalog(&g.Catalog)
	}

	if o.Consumer != nil {
		o.Consumer(&g.Consumer)
	}

	if o.Pool != nil {
		o.Pool(&g.Pool)
	}

	if o.Gateway != nil {
		o.Gateway(&g)
	}
	return g
}

// runCatalog runs the catalog until the test ends, and then shuts the whole gateway down.
func (s *Stack) runCatalog(t testing.TB) {
	running, stop := context.WithCancel(context.Background())
	s.StopCatalog = stop
	done := make(chan error, 1)
	go func() { done <- s.Catalog.Run(running) }()

	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 10*time.Second)
		defer cancel()

		s.Server.EndWaits()
		err := s.Server.Close(ctx)
		stop()
		if err := errors.Join(err, <-done, s.Conn.Close(ctx)); err != nil {
			t.Error(err)
		}
	})
}

// ShutDown stops the whole gateway gracefully, including its replica of the catalog.
func (s *Stack) ShutDown() {
	s.T.Helper()
	testcheck.Must(s.T, s.Server.Close(s.T.Context()))
	s.StopCatalog()
}

// Restart stops the gateway gracefully, and starts one with the default options on its [Options.SharedServer].
func (s *Stack) Restart(t *testing.T, server *testserver.Server) *Stack {
	t.Helper()
	s.ShutDown()
	return New(t, Options{SharedServer: server, Log: new(testcheck.Log)})
}

// Metric returns the first series of a counter or gauge in [Stack.Metrics], or 0 if there is none.
func (s *Stack) Metric(name string) int {
	s.T.Helper()
	reg, ok := s.Metrics.(*prometheus.Registry)
	if !ok {
		s.T.Fatal("the stack has no metrics")
	}

	families, err := reg.Gather()
	testcheck.Must(s.T, err)

	for _, f := range families {
		if f.GetName() == name {
			return int(f.GetMetric()[0].GetCounter().GetValue() + f.GetMetric()[0].GetGauge().GetValue())
		}
	}
	return 0
}

// handlerTransport is an HTTP transport without a network, for virtual time.
type handlerTransport struct{ handler http.Handler }

func (d handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.handler.ServeHTTP(w, r)
	return w.Result(), nil
}
