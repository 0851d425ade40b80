package gateway_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/homes"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// stack is a gateway over an embedded topic server in memory, behind a real
// HTTP server.
type stack struct {
	t        testing.TB
	handler  http.Handler
	url      string
	client   *http.Client
	pool     *partition.Pool
	server   *gateway.Server
	control  *topicd.Control
	conn     *ydb.Conn
	catalog  *catalog.Catalog
	consumer *consumer.Consumer
	// stopCatalog stops the catalog, as a gateway shutdown does.
	stopCatalog context.CancelFunc
	metrics     prometheus.Registerer // of the front end; nil unless an option set it
}

func newStack(t testing.TB, change func(*gateway.Options)) *stack {
	t.Helper()
	return parts{gateway: change}.serve(t)
}

// parts configures how a stack differs from the default.
type parts struct {
	gateway  func(*gateway.Options)
	consumer func(*consumer.Options)
	catalog  func(*catalog.Options)
	pool     func(*partition.Options)
	server   func(*topicd.Options)
	control  func(*topicd.Control) // called before the first request
	profile  topicd.Profile
	// remote puts gRPC between the gateway and the topic server.
	remote bool
	log    *testcheck.Log // nil for the test's own output
	// between intercepts the gateway's calls to the topic server; nil means no interception.
	between func(grpc.ServiceRegistrar) grpc.ServiceRegistrar
	// on is a shared topic server that outlives this stack; nil means that the stack has its own.
	on *testserver.Server
	// join puts the gateway into cluster mode; nil means standalone.
	join func(conn *ydb.Conn) *homes.Homes
}

func (p parts) serve(t testing.TB) *stack {
	t.Helper()
	s := p.assemble(t)
	web := httptest.NewServer(s.handler)
	t.Cleanup(web.Close)
	s.url, s.client = web.URL, web.Client()
	return s
}

// connect opens the connection to the topic server.
func (p parts) connect(t testing.TB, server *testserver.Server) *ydb.Conn {
	t.Helper()
	if !p.remote {
		return ydb.InProcess("/local", func(r grpc.ServiceRegistrar) {
			if p.between != nil {
				r = p.between(r)
			}
			server.Register(r)
		})
	}
	conn, err := ydb.Dial(t.Context(), ydb.Options{DSN: "grpc://" + server.Listen() + "/local"})
	testcheck.Must(t, err)
	return conn
}

// assemble builds a stack that has no HTTP server.
func assemble(t testing.TB, change func(*gateway.Options)) *stack {
	t.Helper()
	return parts{gateway: change}.assemble(t)
}

func (p parts) assemble(t testing.TB) *stack {
	t.Helper()
	out := t.Output()
	if p.log != nil {
		out = withoutRequests{p.log}
	}
	log := slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelWarn}))
	control := topicd.NewControl()
	if p.control != nil {
		p.control(control)
	}
	to := topicd.Options{Control: control, Profile: p.profile}
	if p.server != nil {
		p.server(&to)
	}
	server := p.on
	if server == nil {
		server = testserver.Start(t, to)
	}
	conn := p.connect(t, server)
	backend := gateway.BackendOptions{Conn: conn}
	if p.join != nil {
		backend.Join = func(*catalog.Catalog) (*homes.Homes, error) { return p.join(conn), nil }
	}
	if p.catalog != nil {
		p.catalog(&backend.Catalog)
	}
	if p.consumer != nil {
		p.consumer(&backend.Consumer)
	}
	if p.pool != nil {
		p.pool(&backend.Pool)
	}
	o := gateway.Options{Logger: log}
	testcheck.Must(t, o.Connect(backend))
	queues, pool, shared := o.Catalog, o.Pool, o.Consumer
	if p.gateway != nil {
		p.gateway(&o)
	}
	front, err := gateway.New(o)
	testcheck.Must(t, err)
	running, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- queues.Run(running) }()
	s := &stack{t: t, handler: front.Handler(), pool: pool, server: front, control: control, conn: conn, catalog: queues, consumer: shared, stopCatalog: stop, metrics: o.Registerer}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 10*time.Second)
		defer cancel()
		front.EndWaits()
		err := errors.Join(pool.Close(ctx), shared.Close(ctx))
		stop()
		if err := errors.Join(err, <-done, conn.Close(ctx)); err != nil {
			t.Error(err)
		}
	})
	return s
}

// counted returns the value of a counter or gauge of the front end.
func (s *stack) counted(name string) int {
	s.t.Helper()
	reg, ok := s.metrics.(*prometheus.Registry)
	if !ok {
		s.t.Fatal("the stack has no metrics")
	}
	families, err := reg.Gather()
	testcheck.Must(s.t, err)
	for _, f := range families {
		if f.GetName() == name {
			return int(f.GetMetric()[0].GetCounter().GetValue() + f.GetMetric()[0].GetGauge().GetValue())
		}
	}
	return 0
}

type reply struct {
	status int
	header http.Header
	body   []byte
}

// object is a JSON object of a request or response.
type object = map[string]any

func (s *stack) send(ctx context.Context, r *http.Request) (reply, error) {
	res, err := s.client.Do(r.WithContext(ctx))
	if err != nil {
		return reply{}, err
	}
	body, err := io.ReadAll(res.Body)
	return reply{res.StatusCode, res.Header, body}, errors.Join(err, res.Body.Close())
}

func (s *stack) request(action string, params object) *http.Request {
	s.t.Helper()
	body, err := json.Marshal(params)
	testcheck.Must(s.t, err)
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.url, bytes.NewReader(body))
	testcheck.Must(s.t, err)
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	return r
}

// call expects success and returns the response.
func (s *stack) call(action string, params object) object {
	s.t.Helper()
	got, err := s.send(s.t.Context(), s.request(action, params))
	testcheck.Must(s.t, err)
	if got.status != http.StatusOK {
		s.t.Fatalf("%s: %d %s", action, got.status, got.body)
	}
	var out object
	if len(got.body) > 0 { // else the action has no result
		testcheck.Must(s.t, json.Unmarshal(got.body, &out))
	}
	return out
}

// rejected expects an error and returns its query code.
func (s *stack) rejected(action string, params object) string {
	s.t.Helper()
	got, err := s.send(s.t.Context(), s.request(action, params))
	testcheck.Must(s.t, err)
	if got.status < 400 {
		s.t.Fatalf("%s succeeded: %s", action, got.body)
	}
	code, _, _ := strings.Cut(got.header.Get("X-Amzn-Query-Error"), ";")
	return code
}

// query sends a request of the Query protocol to a path.
func (s *stack) query(path string, params url.Values) reply {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, s.url+path, strings.NewReader(params.Encode()))
	testcheck.Must(s.t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	got, err := s.send(s.t.Context(), r)
	testcheck.Must(s.t, err)
	return got
}

// create creates a queue and returns its URL.
func (s *stack) create(name string, attributes object) string {
	s.t.Helper()
	u, ok := s.call("CreateQueue", object{"QueueName": name, "Attributes": attributes})["QueueUrl"].(string)
	if !ok {
		s.t.Fatal("CreateQueue answers no URL")
	}
	return u
}

// messages receives up to ten messages, waiting up to 5 s for the first.
func (s *stack) messages(queueURL string, params object) []object {
	s.t.Helper()
	ask := object{"QueueUrl": queueURL, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 5}
	for k, v := range params {
		ask[k] = v
	}
	list, _ := s.call("ReceiveMessage", ask)["Messages"].([]any)
	out := make([]object, len(list))
	for i := range list {
		m, ok := list[i].(object)
		if !ok {
			s.t.Fatalf("message %v", list[i])
		}
		out[i] = m
	}
	return out
}

func text(v any) string {
	s, _ := v.(string)
	return s
}

func member(o object, name string) object {
	m, _ := o[name].(object)
	return m
}

var gzipped = codec.Record{Codec: codec.Gzip, Data: []byte{0x1f, 0x8b, 0}, ProducerID: ""}

// withoutRequests writes a log without the line that each request produces.
type withoutRequests struct{ log io.Writer }

func (w withoutRequests) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("msg=request ")) {
		return len(line), nil
	}

	return w.log.Write(line)
}
