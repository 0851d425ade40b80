package teststack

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
	"testing/synctest"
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

// Direct is an HTTP transport without a network, for virtual time.
type Direct struct{ Handler http.Handler }

func (d Direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.Handler.ServeHTTP(w, r)
	return w.Result(), nil
}

// InBubble runs a test against a stack in virtual time.
func InBubble(t *testing.T, p Parts, test func(t *testing.T, s *Stack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := p.Assemble(t)
		s.URL, s.Client = "http://127.0.0.1:9324", &http.Client{Transport: Direct{s.Handler}}
		test(t, s)
	})
}

// Stack is a gateway over an embedded topic server in memory, behind a real
// HTTP server.
type Stack struct {
	T        testing.TB
	Handler  http.Handler
	URL      string
	Client   *http.Client
	Pool     *partition.Pool
	Server   *gateway.Server
	Control  *topicd.Control
	Conn     *ydb.Conn
	Catalog  *catalog.Catalog
	Consumer *consumer.Consumer
	// StopCatalog stops the catalog, as a gateway shutdown does.
	StopCatalog context.CancelFunc
	Metrics     prometheus.Registerer // of the front end; nil unless an option set it
}

func NewStack(t testing.TB, change func(*gateway.Options)) *Stack {
	t.Helper()
	return Parts{Gateway: change}.Serve(t)
}

// Parts configures how a stack differs from the default.
type Parts struct {
	Gateway  func(*gateway.Options)
	Consumer func(*consumer.Options)
	Catalog  func(*catalog.Options)
	Pool     func(*partition.Options)
	Server   func(*topicd.Options)
	Control  func(*topicd.Control) // called before the first request
	Profile  topicd.Profile
	// Remote puts gRPC between the gateway and the topic server.
	Remote bool
	Log    *testcheck.Log // nil for the test's own output
	// Between intercepts the gateway's calls to the topic server; nil means no interception.
	Between func(grpc.ServiceRegistrar) grpc.ServiceRegistrar
	// On is a shared topic server that outlives this stack; nil means that the stack has its own.
	On *testserver.Server
	// Join puts the gateway into cluster mode; nil means standalone.
	Join func(conn *ydb.Conn) *homes.Homes
}

func (p Parts) Serve(t testing.TB) *Stack {
	t.Helper()
	s := p.Assemble(t)
	web := httptest.NewServer(s.Handler)
	t.Cleanup(web.Close)
	s.URL, s.Client = web.URL, web.Client()
	return s
}

// connect opens the connection to the topic server.
func (p Parts) connect(t testing.TB, server *testserver.Server) *ydb.Conn {
	t.Helper()
	if !p.Remote {
		return ydb.InProcess("/local", func(r grpc.ServiceRegistrar) {
			if p.Between != nil {
				r = p.Between(r)
			}
			server.Register(r)
		})
	}
	conn, err := ydb.Dial(t.Context(), ydb.Options{DSN: "grpc://" + server.Listen() + "/local"})
	testcheck.Must(t, err)
	return conn
}

// Assemble builds a stack that has no HTTP server.
func Assemble(t testing.TB, change func(*gateway.Options)) *Stack {
	t.Helper()
	return Parts{Gateway: change}.Assemble(t)
}

func (p Parts) Assemble(t testing.TB) *Stack {
	t.Helper()
	out := t.Output()
	if p.Log != nil {
		out = WithoutRequests{p.Log}
	}
	log := slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelWarn}))
	control := topicd.NewControl()
	if p.Control != nil {
		p.Control(control)
	}
	to := topicd.Options{Control: control, Profile: p.Profile}
	if p.Server != nil {
		p.Server(&to)
	}
	server := p.On
	if server == nil {
		server = testserver.Start(t, to)
	}
	conn := p.connect(t, server)
	backend := gateway.BackendOptions{Conn: conn}
	if p.Join != nil {
		backend.Join = func(*catalog.Catalog) (*homes.Homes, error) { return p.Join(conn), nil }
	}
	if p.Catalog != nil {
		p.Catalog(&backend.Catalog)
	}
	if p.Consumer != nil {
		p.Consumer(&backend.Consumer)
	}
	if p.Pool != nil {
		p.Pool(&backend.Pool)
	}
	o := gateway.Options{Logger: log}
	testcheck.Must(t, o.Connect(backend))
	queues := o.Catalog
	pool := o.Pool
	shared := o.Consumer
	if p.Gateway != nil {
		p.Gateway(&o)
	}
	front, err := gateway.New(o)
	testcheck.Must(t, err)
	running, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- queues.Run(running) }()
	s := &Stack{T: t, Handler: front.Handler(), Pool: pool, Server: front, Control: control, Conn: conn, Catalog: queues, Consumer: shared, StopCatalog: stop, Metrics: o.Registerer}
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

// Counted returns the value of a counter or gauge of the front end.
func (s *Stack) Counted(name string) int {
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

type Reply struct {
	Status int
	Header http.Header
	Body   []byte
}

// object is a JSON object of a request or response.
type object = map[string]any

func (s *Stack) Send(ctx context.Context, r *http.Request) (Reply, error) {
	res, err := s.Client.Do(r.WithContext(ctx))
	if err != nil {
		return Reply{}, err
	}
	body, err := io.ReadAll(res.Body)
	return Reply{res.StatusCode, res.Header, body}, errors.Join(err, res.Body.Close())
}

func (s *Stack) Request(action string, params object) *http.Request {
	s.T.Helper()
	body, err := json.Marshal(params)
	testcheck.Must(s.T, err)
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, s.URL, bytes.NewReader(body))
	testcheck.Must(s.T, err)
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	return r
}

// Call expects success and returns the response.
func (s *Stack) Call(action string, params object) object {
	s.T.Helper()
	got, err := s.Send(s.T.Context(), s.Request(action, params))
	testcheck.Must(s.T, err)
	if got.Status != http.StatusOK {
		s.T.Fatalf("%s: %d %s", action, got.Status, got.Body)
	}
	var out object
	if len(got.Body) > 0 { // else the action has no result
		testcheck.Must(s.T, json.Unmarshal(got.Body, &out))
	}
	return out
}

// Rejected expects an error and returns its query code.
func (s *Stack) Rejected(action string, params object) string {
	s.T.Helper()
	got, err := s.Send(s.T.Context(), s.Request(action, params))
	testcheck.Must(s.T, err)
	if got.Status < 400 {
		s.T.Fatalf("%s succeeded: %s", action, got.Body)
	}
	code, _, _ := strings.Cut(got.Header.Get("X-Amzn-Query-Error"), ";")
	return code
}

// Query sends a request of the Query protocol to a path.
func (s *Stack) Query(path string, params url.Values) Reply {
	s.T.Helper()
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, s.URL+path, strings.NewReader(params.Encode()))
	testcheck.Must(s.T, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	got, err := s.Send(s.T.Context(), r)
	testcheck.Must(s.T, err)
	return got
}

// Create creates a queue and returns its URL.
func (s *Stack) Create(name string, attributes object) string {
	s.T.Helper()
	u, ok := s.Call("CreateQueue", object{"QueueName": name, "Attributes": attributes})["QueueUrl"].(string)
	if !ok {
		s.T.Fatal("CreateQueue answers no URL")
	}
	return u
}

// Messages receives up to ten messages, waiting up to 5 s for the first.
func (s *Stack) Messages(queueURL string, params object) []object {
	s.T.Helper()
	ask := object{"QueueUrl": queueURL, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 5}
	for k, v := range params {
		ask[k] = v
	}
	list, _ := s.Call("ReceiveMessage", ask)["Messages"].([]any)
	out := make([]object, len(list))
	for i := range list {
		m, ok := list[i].(object)
		if !ok {
			s.T.Fatalf("message %v", list[i])
		}
		out[i] = m
	}
	return out
}

func Text(v any) string {
	s, _ := v.(string)
	return s
}

func Member(o object, name string) object {
	m, _ := o[name].(object)
	return m
}

var Gzipped = codec.Record{Codec: codec.Gzip, Data: []byte{0x1f, 0x8b, 0}, ProducerID: ""}

// WithoutRequests writes a log without the line that each request produces.
type WithoutRequests struct{ Log io.Writer }

func (w WithoutRequests) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("msg=request ")) {
		return len(line), nil
	}

	return w.Log.Write(line)
}

// QueryRequest returns a request of the Query protocol.
func (s *Stack) QueryRequest(path string, params url.Values) *http.Request {
	s.T.Helper()
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, s.URL+path, strings.NewReader(params.Encode()))
	testcheck.Must(s.T, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return r
}
