package gateway

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/request"
	"sqsgate/gateway/wire"
	"sqsgate/internal/testing/testcheck"
)

// listening serves the front end on a real listener and returns its address.
func listening(t *testing.T, s *Server) string {
	t.Helper()
	web := httptest.NewServer(s.Handler())
	t.Cleanup(web.Close)
	return strings.TrimPrefix(web.URL, "http://")
}

// announce opens connections that each announce a body and send none of it.
func announce(t *testing.T, address string, n, size int, header string) []net.Conn {
	t.Helper()
	conns := make([]net.Conn, n)
	for i := range conns {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		if _, err := fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n%s\r\n", size, header); err != nil {
			t.Fatal(err)
		}
		conns[i] = conn
	}
	return conns
}

// A body that is announced but never sent blocks no other client and uses little memory.
// The announced sizes here far exceed the budget.
func TestAnnouncedBodiesCostNothing(t *testing.T) {
	t.Parallel()
	const limit = 32 << 20
	s := newTestServer(t, func(o *Options) { o.MaxInFlightBytes = limit })
	s.routes["ListQueues"] = route{run: func(context.Context, *request.Call, *wire.Input, *wire.Encoder) error { return nil }}
	address := listening(t, s)
	announce(t, address, 100, maxBody, "")
	testcheck.Eventually(t, 10*time.Second, "the announced bodies are waited for", func() bool {
		used := s.bodies.used.Load()
		return used > limit/4-maxBody && used < limit/2
	})
	r := jsonRequest(t.Context(), "ListQueues", "{"+strings.Repeat(" ", 100<<10)+"}")
	r.URL.Host, r.RequestURI = address, ""
	response, err := http.DefaultClient.Do(r)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("beside them: %v %v", response, err)
	}
	if err := response.Body.Close(); err != nil {
		t.Error(err)
	}
	http.DefaultClient.CloseIdleConnections()
}

// A request with an unknown access key is rejected without waiting for its body.
func TestUnauthenticatedBodiesAreNotRead(t *testing.T) {
	t.Parallel()
	auth, err := sigv4.New(sigv4.Options{Keys: []sigv4.Key{{AccessKeyID: "AKID", Secret: "secret"}}})
	if err != nil {
		t.Fatal(err)
	}
	s := newTestServer(t, func(o *Options) { o.Auth = auth })
	conn := announce(t, listening(t, s), 1, maxBody, "")[0]
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		t.Fatal(err)
	}
	response, err := io.ReadAll(conn) // to the end of the connection
	if err != nil || !bytes.HasPrefix(response, []byte("HTTP/1.1 403")) {
		t.Errorf("%.200q, %v", response, err)
	}
	if used := s.bodies.used.Load(); used != 0 {
		t.Errorf("%d bytes are taken", used)
	}
}

// A waiting request holds only the actual size of its body, even without a Content-Length.
func TestChunkedBodiesCountAsTheyAre(t *testing.T) {
	t.Parallel()
	const limit, waiting = 32 << 20, 200
	s := newTestServer(t, func(o *Options) { o.MaxInFlightBytes = limit })
	leave, entered := make(chan struct{}), make(chan struct{}, waiting)
	s.routes["ListQueues"] = route{run: func(context.Context, *request.Call, *wire.Input, *wire.Encoder) error {
		entered <- struct{}{}
		<-leave
		return nil
	}}
	done := make(chan int, waiting)
	for range waiting {
		go func() {
			r := jsonRequest(t.Context(), "ListQueues", "")
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(`{"Prefix":"x"}`)), -1
			done <- do(s, r).status
		}()
	}
	for range waiting {
		<-entered
	}
	if used := s.bodies.used.Load(); used > waiting*firstPiece {
		t.Errorf("%d requests hold %d bytes", waiting, used)
	}
	close(leave)
	for range waiting {
		if status := <-done; status != http.StatusOK {
			t.Fatalf("status %d", status)
		}
	}
	if used := s.bodies.used.Load(); used != 0 || len(s.bodies.addresses) != 0 {
		t.Errorf("%d bytes of %d addresses are still taken", used, len(s.bodies.addresses))
	}
}

// When memory is short, a body is buffered as it arrives, and one address cannot take the
// whole budget.
func TestBodiesInPieces(t *testing.T) {
	t.Parallel()
	body := bytes.Repeat([]byte("0123456789"), 70_000)
	for _, length := range []int64{int64(len(body)), -1} {
		b := bodies{newBudget(8 << 20)}
		b.used.Store(3 << 20) // more than a quarter
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", io.NopCloser(bytes.NewReader(body)))
		r.ContentLength = length
		got, err := b.read(httptest.NewRecorder(), r)
		if err != nil || !bytes.Equal(got, body) {
			t.Errorf("length %d: %d bytes, %v", length, len(got), err)
		}
		b.free(got)
		if b.used.Load() != 3<<20 || len(b.addresses) != 0 {
			t.Errorf("length %d: %d bytes taken, %v", length, b.used.Load(), b.addresses)
		}
		b.addresses["192.0.2.1"] = 2<<20 - 100 // the request's source address
		r.Body = io.NopCloser(bytes.NewReader(body))
		if _, err := b.read(httptest.NewRecorder(), r); err != errOverload { //nolint:errorlint // it is this one
			t.Errorf("length %d, of an address that has its share: %v", length, err)
		}
	}
}

// The largest message in its largest legal escape is a legal request.
func TestLargestEscapedBody(t *testing.T) {
	t.Parallel()
	if maxBytes := 6<<20 + 1000; maxBytes > maxBody {
		t.Errorf("a message of a MiB, each byte escaped, has %d bytes; %d are taken", maxBytes, maxBody)
	}
}

// Overload rejections are logged once per second, with their count.
func TestOverloadIsLoggedOnce(t *testing.T) {
	t.Parallel()
	var o overload
	now := time.Unix(1000, 0)
	var lines []int64
	for i := range 3000 {
		if n := o.count(now.Add(time.Duration(i) * time.Millisecond)); n > 0 {
			lines = append(lines, n)
		}
	}
	if fmt.Sprint(lines) != "[1 1000 1000]" {
		t.Errorf("lines for %v refusals", lines)
	}
}

// The released body of a waiting long poll does not count against the key either.
func TestKeyBytesOfLongPolls(t *testing.T) {
	t.Parallel()
	v, err := sigv4.New(sigv4.Options{Keys: []sigv4.Key{{AccessKeyID: "a", Secret: "s"}}})
	if err != nil {
		t.Fatal(err)
	}
	s := newTestServer(t, nil)
	s.SetAuth(v, map[string]auth.KeyLimits{"a": {RequestBytes: 100}})
	c := &request.Call{Body: make([]byte, 60)}
	c.Use = s.guard.Callers().UseOf("a")
	now := time.Unix(1000, 0)
	if err := c.Use.Admit(60, now); err != nil {
		t.Fatal(err)
	}

	s.freeBody(c, &api.ReceiveMessageRequest{})
	if err := c.Use.Admit(100, now); err != nil {
		t.Errorf("bytes are still counted: %v", err)
	}
	if c.Use.Admit(1, now) == nil {
		t.Error("more bytes were freed than were counted")
	}
}
