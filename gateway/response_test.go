package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/request"
	"sqsgate/gateway/wire"
	"sqsgate/internal/testing/testsize"
)

// piped is a listener of pipes: they have no buffers, so a client that does not read
// stops the server at once, and time is virtual.
type piped struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (p *piped) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *piped) Close() error {
	close(p.closed)
	return nil
}

func (p *piped) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// serveLarge serves ListQueues with responses of a given size over pipes, and runs a test in
// virtual time. dial opens a connection and sends the request; returned counts the
// responses whose messages were released.
func serveLarge(t *testing.T, size int, limit int64, test func(t *testing.T, s *Server, dial func() net.Conn, returned *atomic.Int32)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newTestServer(t, func(o *Options) { o.MaxResponseBytes = limit })
		var returned atomic.Int32
		s.routes["ListQueues"] = route{run: func(_ context.Context, c *request.Call, _ *wire.Input, out *wire.Encoder) error {
			c.Undelivered = func([]byte) { returned.Add(1) }
			out.QueueURL(&api.QueueURLResult{QueueURL: strings.Repeat("x", size)})
			return nil
		}}
		lis := &piped{conns: make(chan net.Conn), closed: make(chan struct{})}
		server := &http.Server{Handler: s.Handler(), ReadHeaderTimeout: time.Minute, WriteTimeout: 90 * time.Second}
		served := make(chan error, 1)
		go func() { served <- server.Serve(lis) }()
		var clients []net.Conn
		test(t, s, func() net.Conn {
			near, far := net.Pipe()
			lis.conns <- far
			clients = append(clients, near)
			if _, err := io.WriteString(near, "POST / HTTP/1.1\r\nHost: h\r\nConnection: close\r\nX-Amz-Target: AmazonSQS.ListQueues\r\nContent-Length: 2\r\n\r\n{}"); err != nil {
				t.Error(err)
			}
			synctest.Wait()
			return near
		}, &returned)
		for _, c := range clients {
			_ = c.Close() // ends any remaining write
		}
		if err := server.Close(); err != nil {
			t.Error(err)
		}
		if err := <-served; !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
		synctest.Wait()
		if used := s.responses.used.Load(); used != 0 || len(s.responses.addresses) != 0 {
			t.Errorf("%d bytes of %d addresses are still taken", used, len(s.responses.addresses))
		}
	})
}

// A client that does not read is disconnected after a while, and its messages are released.
// A client that reads slowly but steadily gets its response.
func TestSlowReaders(t *testing.T) {
	t.Parallel()
	const size = 4 << 20
	for name, tt := range map[string]struct {
		rate int // bytes per second
		want bool
		ends time.Duration
	}{
		"not reading": {0, false, responseGrace},
		"too slow":    {16 << 10, false, 20 * time.Second},
		"steady":      {128 << 10, true, 40 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			serveLarge(t, size, 0, func(t *testing.T, s *Server, dial func() net.Conn, returned *atomic.Int32) {
				begin := time.Now()
				conn := dial()
				got := 0
				for tt.rate > 0 {
					n, err := io.CopyN(io.Discard, conn, int64(tt.rate))
					got += int(n)
					if err != nil {
						break
					}
					timer := time.NewTimer(time.Second)
					<-timer.C
				}
				for s.responses.used.Load() != 0 && time.Since(begin) < time.Hour {
					timer := time.NewTimer(time.Second)
					<-timer.C
				}
				if took := time.Since(begin); took > tt.ends+2*time.Second {
					t.Errorf("the answer was held for %v, want %v", took, tt.ends)
				}
				if all := got >= size; all != tt.want || (returned.Load() == 0) != tt.want {
					t.Errorf("got %d bytes, %d answers were given back", got, returned.Load())
				}
			})
		})
	}
}

// Responses to clients that do not read never exceed the memory limit. Further large responses are
// rejected and their messages released, while small responses are still written.
func TestResponsesAreBounded(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	const limit = 64 << 20
	serveLarge(t, 10<<20, limit, func(t *testing.T, s *Server, dial func() net.Conn, returned *atomic.Int32) {
		rejected := 0
		for range 50 {
			conn := dial()
			if used := s.responses.used.Load(); used > limit {
				t.Fatalf("%d bytes are held", used)
			}
			status := make([]byte, len("HTTP/1.1 200"))
			if _, err := io.ReadFull(conn, status); err != nil {
				t.Fatal(err)
			}
			if string(status) == "HTTP/1.1 503" {
				rejected++
			}
		}
		if rejected < 40 || int(returned.Load()) != rejected {
			t.Errorf("%d of 50 were refused, %d given back", rejected, returned.Load())
		}
		if got := do(s, jsonRequest(t.Context(), "FooBar", "{}")); got.status != 400 {
			t.Errorf("a small answer: %d", got.status)
		}
	})
}

func TestResponsesAreFull(t *testing.T) {
	t.Parallel()
	a := responses{newBudget(100 << 20)}
	r := jsonRequest(t.Context(), "FooBar", "")
	var ends []func()
	for i := range 4 {
		r.RemoteAddr = fmt.Sprintf("10.0.0.%d:1", i)
		done, ok := a.hold(r, 20<<20)
		if !ok || a.full() != (i == 3) {
			t.Errorf("answer %d: %v, full %v", i, ok, a.full())
		}
		ends = append(ends, done)
	}
	if _, ok := a.hold(r, 20<<20); ok {
		t.Error("one address has more than its part")
	}
	for _, done := range ends {
		done()
	}
	if a.full() || a.used.Load() != 0 {
		t.Errorf("%d bytes are still held", a.used.Load())
	}
}
