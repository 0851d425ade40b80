package gateway

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"sqsgate/gateway/request"
	"sqsgate/gateway/wire"
	"sqsgate/internal/connlimit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/inprocess"
)

// noDatabase returns a connection whose calls all fail.
func noDatabase(name string) *ydb.Conn {
	return ydb.InProcess(name, inprocess.NewChannel(), func(grpc.ServiceRegistrar) {})
}

// newTestServer returns a Server that has no topic server, and whose catalog does not run.
func newTestServer(t testing.TB, change func(*Options)) *Server {
	t.Helper()
	o := Options{Conn: noDatabase("/local")}
	if change != nil {
		change(&o)
	}
	s, err := New(o)
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, s.Close(context.Background())) })
	return s
}

func TestOptions(t *testing.T) {
	t.Parallel()
	if _, err := New(Options{}); err == nil {
		t.Error("options without a connection are accepted")
	}
	for name, change := range map[string]func(*Options){
		"database":   func(o *Options) { o.Conn = noDatabase("local") },
		"account":    func(o *Options) { o.Account = "12" },
		"public URL": func(o *Options) { o.PublicURL = "sqs.example.org" },
		"timeout":    func(o *Options) { o.RequestTimeout = -1 },
		"bytes":      func(o *Options) { o.MaxInFlightBytes = 1 },
	} {
		o := Options{Conn: noDatabase("/local")}
		change(&o)
		if _, err := New(o); err == nil {
			t.Errorf("a wrong %s is accepted", name)
		}
	}
}

func TestNameOf(t *testing.T) {
	t.Parallel()
	tests := []struct {
		root, public, path, queueURL string
		want                         string // "" means an error
	}{
		{path: "/", queueURL: "http://localhost:9324/000000000000/orders", want: "orders"},
		{path: "/", queueURL: "https://sqs.eu-west-1.amazonaws.com/123456789012/orders.fifo", want: "orders.fifo"},
		{path: "/", queueURL: "/000000000000/dir/orders@c", want: "dir/orders@c"},
		{path: "/", queueURL: "http://h/000000000000/dir%2Forders%40c", want: "dir/orders@c"},
		{path: "/", queueURL: "orders", want: "orders"},
		{path: "/", queueURL: "dir/orders", want: "dir/orders"},
		{path: "/", queueURL: "http://h/orders", want: "orders"},
		{path: "/000000000000/orders", want: "orders"},
		{path: "/000000000000/orders", queueURL: "http://h/000000000000/other", want: "other"},
		{path: "/orders", want: "orders"},
		{path: "/", queueURL: ""},
		{path: "/", queueURL: "http://h"},
		{path: "/", queueURL: "http://h/%zz"},
		{path: "/000000000000/"},
		{path: "/", queueURL: "http://h/v1/6//local/6/orders/16/ydb-sqs-consumer", want: "orders"},
		{path: "/v1/6//local/6/orders/1/c", want: "orders@c"},
		{path: "/v1/6//local/11/orders.fifo/16/ydb-sqs-consumer.fifo", want: "orders.fifo"},
		{path: "/v1/6//local/8/q/orders/16/ydb-sqs-consumer", root: "q", want: "orders"},
		// A malformed native URL is treated as the name of a queue that does not exist.
		{path: "/v1/6//local/6/orders/16/ydb-sqs-consumer", root: "q", want: "v1/6//local/6/orders/16/ydb-sqs-consumer"},
		{path: "/v1/5//Root/6/orders/16/ydb-sqs-consumer", want: "v1/5//Root/6/orders/16/ydb-sqs-consumer"},
		{path: "/v1/6//local/99/orders/1/c", want: "v1/6//local/99/orders/1/c"},
		{path: "/v1/6//local/-1/orders/1/c", want: "v1/6//local/-1/orders/1/c"},
		{public: "https://example.org/sqs", path: "/sqs/000000000000/orders", want: "orders"},
		{public: "https://example.org/sqs", path: "/", queueURL: "https://example.org/sqs/000000000000/orders", want: "orders"},
	}
	for _, tt := range tests {
		s := newTestServer(t, func(o *Options) { o.Catalog.QueueRoot, o.PublicURL = tt.root, tt.public })
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://h"+tt.path, nil)
		got, err := s.nameOf(r, tt.queueURL)
		if got != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("%+v: %q, %v", tt, got, err)
		}
	}
}

func FuzzNameOf(f *testing.F) {
	s := newTestServer(f, nil)
	for _, u := range []string{"http://h/000000000000/q", "v1/6//local/1/q/1/c", "/v1/", "%", "://", "http://h/%41"} {
		f.Add(u)
	}
	f.Fuzz(func(t *testing.T, queueURL string) {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://h/", nil)
		name, err := s.nameOf(r, queueURL)
		if (name == "") != (err != nil) {
			t.Errorf("%q: %q, %v", queueURL, name, err)
		}
	})
}

func TestQueueURL(t *testing.T) {
	t.Parallel()
	const proxy, stranger = "10.0.0.7:1", "10.1.0.7:1"
	tests := []struct {
		public, from string
		header       http.Header
		want         string
	}{
		{"", proxy, nil, "http://sqs.internal:9324/000000000000/q"},
		{"", proxy, http.Header{"X-Forwarded-Proto": {"https"}, "X-Forwarded-Host": {"sqs.example.org, inner"}}, "https://sqs.example.org/000000000000/q"},
		{"", "[::ffff:10.0.0.7]:1", http.Header{"X-Forwarded-Proto": {"https"}}, "https://sqs.internal:9324/000000000000/q"},
		{"", proxy, http.Header{"X-Forwarded-Proto": {"gopher"}}, "http://sqs.internal:9324/000000000000/q"},
		{"", proxy, http.Header{"X-Forwarded-Host": {"evil.example/steal?"}}, "http://sqs.internal:9324/000000000000/q"},
		{"", stranger, http.Header{"X-Forwarded-Proto": {"https"}, "X-Forwarded-Host": {"evil.example"}}, "http://sqs.internal:9324/000000000000/q"},
		{"https://example.org/sqs/", proxy, http.Header{"X-Forwarded-Host": {"other"}}, "https://example.org/sqs/000000000000/q"},
	}
	for _, tt := range tests {
		s := newTestServer(t, func(o *Options) {
			o.PublicURL, o.Forwarders = tt.public, []netip.Prefix{netip.MustParsePrefix("10.0.0.0/16")}
		})
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://sqs.internal:9324/", nil)
		r.RemoteAddr = tt.from
		for name, values := range tt.header {
			r.Header[name] = values
		}
		if got := s.queueURL(r, "q"); got != tt.want {
			t.Errorf("%+v: %s", tt, got)
		}
	}
	// HTTP/1.0 has no Host header, so the local address is used.
	r := httptest.NewRequestWithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 9324}),
		http.MethodGet, "/", nil)
	r.Host = ""
	if got := newTestServer(t, nil).queueURL(r, "q"); got != "http://10.0.0.1:9324/000000000000/q" {
		t.Errorf("without a host: %s", got)
	}
}

func TestHosts(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]bool{
		"sqs": true, "sqs.example.org": true, "sqs_1:9324": true, "10.0.0.1": true, "[::1]": true, "[fd00::1]:443": true,
		"": false, ":80": false, "h:": false, "h:x": false, "h:70000": false, "h/x": false, "h?": false, "u@h": false, "h ": false, "[::1": false,
		"[x]": false, "[10.0.0.1]": false, "::1": false, "a:b:1": false, "<h>": false, ".h": false, strings.Repeat("h", 300): false,
	} {
		if got := isHost(host); got != want {
			t.Errorf("isHost(%q) = %v", host, got)
		}
	}
}

// Bytes after a chunked request are not parsed as another request, unless a trusted
// proxy sent them.
func TestConnectionsOfChunkedRequests(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		proxies []netip.Prefix
		chunked bool
		closed  bool
	}{
		{nil, true, true},
		{nil, false, false},
		{[]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, true, false},
	} {
		server := httptest.NewUnstartedServer(newTestServer(t, nil).Handler())
		server.Config.ConnContext = connlimit.ConnContext
		server.Listener = connlimit.New(connlimit.Options{Proxies: tt.proxies}).Listener(server.Listener)
		server.Start()
		r := jsonRequest(t.Context(), "Nothing", "{}")
		target, err := url.Parse(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		r.URL, r.RequestURI = target, ""
		if tt.chunked {
			r.ContentLength = -1
		}
		response, err := server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if err := response.Body.Close(); err != nil || response.Close != tt.closed {
			t.Errorf("%+v: the connection is closed: %v (%v)", tt, response.Close, err)
		}
		server.Close()
	}
}

type response struct {
	status int
	header http.Header
	body   string
}

func do(s *Server, r *http.Request) response {
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, r)
	return response{w.Code, w.Header(), w.Body.String()}
}

func jsonRequest(ctx context.Context, action, body string) *http.Request {
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://localhost:9324/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	return r
}

func TestRequestsWithoutAnAction(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	get := func(target string) *http.Request {
		return httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://h"+target, nil)
	}
	accepting := get("/000000000000/q")
	accepting.Header.Set("Accept", "application/json")
	wrongTarget := jsonRequest(t.Context(), "SendMessage", "{}")
	wrongTarget.Header.Set("X-Amz-Target", "DynamoDB_20120810.SendMessage")
	big := jsonRequest(t.Context(), "SendMessage", strings.Repeat(" ", maxBody+1))
	chunked := jsonRequest(t.Context(), "SendMessage", "")
	chunked.Body, chunked.ContentLength = io.NopCloser(strings.NewReader(strings.Repeat(" ", maxBody+1))), -1
	short := jsonRequest(t.Context(), "SendMessage", "{}")
	short.ContentLength = 10
	tests := []struct {
		name    string
		request *http.Request
		status  int
		body    string // a regular expression
		query   string // x-amzn-query-error
	}{
		{"no action", get("/000000000000/q"), 404, `^<UnknownOperationException/>$`, ""},
		{"no action, JSON accepted", accepting, 404, `^<UnknownOperationException/>$`, ""},
		{"unknown action", get("/?Action=FooBar"), 400, `<Code>InvalidAction</Code><Message>The action FooBar is not valid for this endpoint.</Message>`, ""},
		{"unknown JSON action", jsonRequest(t.Context(), "FooBar", "{}"), 400, `"__type":"com.amazon.coral.service#UnknownOperationException"`, "InvalidAction;Sender"},
		{"another service", wrongTarget, 400, `UnknownOperationException`, "InvalidAction;Sender"},
		{"ListQueues at a queue", get("/000000000000/q?Action=ListQueues"), 400, `<Code>InvalidAction</Code>`, ""},
		{"malformed JSON", jsonRequest(t.Context(), "SendMessage", `{"a"`), 400, `com.amazon.coral.service#SerializationException`, "MalformedInput;Sender"},
		{"NUL byte", jsonRequest(t.Context(), "SendMessage", "{\"MessageBody\":\"\x00\"}"), 400, `SerializationException`, "MalformedInput;Sender"},
		{"malformed query", get("/?Action=%zz"), 400, `<Code>MalformedQueryString</Code>`, ""},
		{"no queue", jsonRequest(t.Context(), "SendMessage", `{"MessageBody":"x"}`), 400, `The request must contain the parameter QueueUrl.`, "MissingParameter;Sender"},
		{"impossible name", jsonRequest(t.Context(), "SendMessage", `{"QueueUrl":"a/../b","MessageBody":"x"}`), 400, `"The specified queue does not exist."`, "AWS.SimpleQueueService.NonExistentQueue;Sender"},
		{"impossible name, Query", get("/?Action=SendMessage&QueueUrl=..&MessageBody=x"), 400, `<Message>The specified queue does not exist for this wsdl version.</Message>`, ""},
		{"other method", httptest.NewRequestWithContext(t.Context(), http.MethodPut, "http://h/", nil), 405, `MethodNotAllowed`, ""},
		{"too large", big, 413, `RequestEntityTooLarge`, "RequestEntityTooLarge;Sender"},
		{"too large in chunks", chunked, 413, `RequestEntityTooLarge`, "RequestEntityTooLarge;Sender"},
		{"cut short", short, 400, `SerializationException`, "MalformedInput;Sender"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			got := do(s, tt.request)
			if got.status != tt.status || !regexp.MustCompile(tt.body).MatchString(got.body) || got.header.Get("X-Amzn-Query-Error") != tt.query {
				t.Errorf("got %d %s %v", got.status, got.body, got.header)
			}
			if id := got.header.Get("X-Amzn-Requestid"); !regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`).MatchString(id) {
				t.Errorf("request id %q", id)
			}
		})
	}
}

// A panic in an action returns a 500 that hides its cause, and the next request succeeds.
func TestPanicIsGuarded(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	s := newTestServer(t, func(o *Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	s.routes["ListQueues"] = route{run: func(context.Context, *request.Call, *wire.Input, *wire.Encoder) error { panic("boom") }}
	got := do(s, jsonRequest(t.Context(), "ListQueues", "{}"))
	if got.status != 500 || !strings.Contains(got.body, "com.amazon.coral.service#InternalFailure") || strings.Contains(got.body, "boom") ||
		got.header.Get("X-Amzn-Query-Error") != "InternalError;Receiver" {
		t.Errorf("got %d %s", got.status, got.body)
	}
	if !strings.Contains(log.String(), "boom") || !strings.Contains(log.String(), "action=ListQueues") {
		t.Errorf("the log says %s", log.String())
	}
	if got := do(s, jsonRequest(t.Context(), "FooBar", "{}")); got.status != 400 {
		t.Errorf("after the panic: %d", got.status)
	}
}

func TestInFlightLimits(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(o *Options) { o.MaxInFlight = 1 })
	entered, leave := make(chan struct{}), make(chan struct{})
	s.routes["ListQueues"] = route{run: func(context.Context, *request.Call, *wire.Input, *wire.Encoder) error {
		close(entered)
		<-leave
		return nil
	}}
	first := make(chan response, 1)
	go func() { first <- do(s, jsonRequest(t.Context(), "ListQueues", "{}")) }()
	<-entered
	if got := do(s, jsonRequest(t.Context(), "FooBar", "{}")); got.status != 503 || got.header.Get("X-Amzn-Query-Error") != "ServiceUnavailable;Receiver" {
		t.Errorf("the second request: %d %s", got.status, got.body)
	}
	close(leave)
	if got := <-first; got.status != 200 {
		t.Errorf("the first request: %d", got.status)
	}
	if n, bytes := s.inFlight.Load(), s.bodies.used.Load(); n != 0 || bytes != 0 {
		t.Errorf("%d requests and %d bytes are still counted", n, bytes)
	}
}

// The server is not ready while it rejects requests because of a limit.
func TestReady(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(o *Options) { o.MaxInFlight = 3 })
	for name, full := range map[string]func(by int64){
		"requests": func(by int64) { s.inFlight.Add(3 * by) },
		"bodies":   func(by int64) { s.bodies.used.Add(s.bodies.limit.Load() * by) },
		"answers":  func(by int64) { s.responses.used.Add(s.responses.limit.Load() * by) },
	} {
		full(1)
		if s.Ready() == nil {
			t.Errorf("ready without room for %s", name)
		}
		full(-1)
		if s.Ready() != nil {
			t.Errorf("with room for %s: %v", name, s.Ready())
		}
	}
}

// Changed limits apply to subsequent requests.
func TestSetLimits(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, func(o *Options) { o.MaxInFlight, o.MaxInFlightBytes, o.MaxResponseBytes = 1, 64<<20, 128<<20 })
	request := func() int { return do(s, jsonRequest(t.Context(), "FooBar", "{}")).status }
	s.inFlight.Add(1)
	if got := request(); got != 503 {
		t.Errorf("beyond the limit: %d", got)
	}
	s.SetLimits(2, 64<<20, 128<<20)
	if got := request(); got != 400 {
		t.Errorf("with a higher limit: %d", got)
	}
	s.bodies.used.Add(64 << 20)
	if got := request(); got != 503 {
		t.Errorf("without room for bodies: %d", got)
	}
	s.SetLimits(2, 128<<20, 128<<20)
	if got := request(); got != 400 {
		t.Errorf("with more room for bodies: %d", got)
	}
	s.responses.used.Add(100 << 20)
	if !s.responses.full() {
		t.Error("there is room for answers")
	}
	s.SetLimits(2, 128<<20, 256<<20)
	if s.responses.full() {
		t.Error("there is no room for answers")
	}
}

// While draining, requests are served and clients are told to close their connections.
func TestDrain(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	if got := do(s, jsonRequest(t.Context(), "FooBar", "{}")); got.header.Get("Connection") != "" {
		t.Errorf("before: %v", got.header)
	}
	begun := jsonRequest(t.Context(), "FooBar", "{}")
	begun.Body = readerFunc(func([]byte) (int, error) {
		s.Drain()
		return 0, io.EOF
	})
	if got := do(s, begun); got.header.Get("Connection") != "close" {
		t.Errorf("of a request that began before: %v", got.header)
	}
	if got := do(s, jsonRequest(t.Context(), "FooBar", "{}")); got.status != 400 || got.header.Get("Connection") != "close" {
		t.Errorf("while draining: %d %v", got.status, got.header)
	}
	if s.Ready() == nil {
		t.Error("ready while draining")
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }
func (f readerFunc) Close() error               { return nil }
