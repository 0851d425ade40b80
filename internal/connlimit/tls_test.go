package connlimit

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/certs/testca"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

const testHandshakeTimeout = 10 * time.Second

// secured is an HTTPS server on an in-memory listener, for use in a bubble.
type secured struct {
	t      *testing.T
	ca     *testca.CA
	lis    *bufconn.Listener
	table  *Table
	server *http.Server
}

// socketListener gives connections the timeout error of a real socket. crypto/tls treats the one of
// bufconn as permanent.
type socketListener struct{ net.Listener }

func (l socketListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &socket{Conn: c}, err
}

type socket struct {
	net.Conn
	mu       sync.Mutex
	deadline time.Time // for reads
}

func (s *socket) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}

func (s *socket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadline = t
	return s.Conn.SetReadDeadline(t)
}

// Read also ignores the timeout of a deadline that was cleared: bufconn's timer can fire after that.
func (s *socket) Read(p []byte) (int, error) {
	for {
		n, err := s.Conn.Read(p)
		if timeout, ok := errors.AsType[net.Error](err); !ok || !timeout.Timeout() {
			return n, err
		}
		s.mu.Lock()
		expired := !s.deadline.IsZero() && !time.Now().Before(s.deadline)
		if !expired {
			_ = s.Conn.SetReadDeadline(s.deadline) // it cannot fail
		}
		s.mu.Unlock()
		if expired {
			return n, os.ErrDeadlineExceeded
		}
	}
}

func serveTLS(t *testing.T, o Options, handler http.HandlerFunc) *secured {
	testsize.LimitVirtualTime(t)

	s := &secured{t: t, ca: testca.New(), lis: bufconn.Listen(16 << 10), table: New(o)}
	s.server = &http.Server{Handler: handler, ConnContext: ConnContext, ConnState: ConnState}
	config := &tls.Config{Certificates: []tls.Certificate{s.ca.Issue("server").TLS()}}
	go func() {
		_ = s.server.Serve(s.table.TLSListener(socketListener{s.lis}, TLS{Config: config, HandshakeTimeout: testHandshakeTimeout}))
	}()
	t.Cleanup(func() { _ = s.server.Close() })
	return s
}

func (s *secured) dial() net.Conn {
	c, err := s.lis.Dial()
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = c.Close() })
	synctest.Wait()
	return &socket{Conn: c}
}

func (s *secured) send(c net.Conn, path string) {
	s.t.Helper()
	if _, err := io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
		s.t.Fatal(err)
	}
	synctest.Wait()
}

func (s *secured) status(c net.Conn) int {
	s.t.Helper()
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	_ = res.Body.Close()
	return res.StatusCode
}

// isClosed reports whether the server has closed a connection.
func isClosed(c net.Conn) bool {
	_ = c.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := c.Read(make([]byte, 1))
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

func TestTLSDisconnectCancelsTheRequest(t *testing.T) {
	for name, disconnect := range map[string]func(*tls.Conn) error{
		"close_notify":  (*tls.Conn).Close,
		"socket closed": func(c *tls.Conn) error { return c.NetConn().Close() },
	} {
		synctest.Test(t, func(t *testing.T) {
			polls := make(chan context.Context, 1)
			s := serveTLS(t, Options{}, func(_ http.ResponseWriter, r *http.Request) {
				if r.TLS == nil || !r.TLS.HandshakeComplete || Of(r.Context()) == nil {
					t.Error("the request has no TLS state or no peer")
				}
				if r.URL.Path == "/send" {
					Unwatched(r.Context())
					return
				}
				polls <- r.Context()
				<-r.Context().Done()
			})
			c := tls.Client(s.dial(), s.ca.Client())
			s.send(c, "/send")
			s.status(c)
			s.send(c, "/poll")
			poll := <-polls
			testcheck.Sleep(2 * testHandshakeTimeout)
			if poll.Err() != nil {
				t.Fatal("the deadline of the handshake ended a request")
			}
			if err := disconnect(c); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if poll.Err() == nil || !s.table.empty() {
				t.Errorf("%s: context error %v, connection released %t", name, poll.Err(), s.table.empty())
			}
		})
	}
}

// The commands show the hint only if it is plain text, and sqsload reads only a response that has a length.
func TestPlainRequestGetsAHint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serveTLS(t, Options{}, func(http.ResponseWriter, *http.Request) {})
		c := s.dial()
		s.send(c, "/")

		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		testcheck.Must(t, err)
		body, err := io.ReadAll(res.Body)
		testcheck.Must(t, errors.Join(err, res.Body.Close()))

		const want = "This port requires TLS: use https://.\n"
		if res.StatusCode != http.StatusBadRequest || string(body) != want {
			t.Errorf("got status %d and %q, want 400 and %q", res.StatusCode, body, want)
		}
		if res.Header.Get("Content-Type") != "text/plain" || res.ContentLength != int64(len(want)) {
			t.Errorf("got the headers %v, want plain text of %d bytes", res.Header, len(want))
		}
	})
}

func TestTLSSlowHandshakeIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serveTLS(t, Options{}, func(http.ResponseWriter, *http.Request) {})
		c, begin := s.dial(), time.Now()
		// The header of a handshake record, followed by one byte per second.
		_, err := c.Write([]byte{22, 3, 1, 2, 0})
		for i := 0; err == nil && i < 100; i++ {
			testcheck.Elapse(time.Second)
			_, err = c.Write([]byte{1})
		}
		if took := time.Since(begin); took != testHandshakeTimeout || !s.table.empty() {
			t.Errorf("cut off after %s, connection released %t", took, s.table.empty())
		}
	})
}

func TestTLSHandshakesCountAgainstLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serveTLS(t, Options{Connections: 2, EvictAnonymous: true}, func(_ http.ResponseWriter, r *http.Request) { MarkAuthenticated(r.Context()) })
		authenticated := tls.Client(s.dial(), s.ca.Client())
		s.send(authenticated, "/")
		s.status(authenticated)
		silent := s.dial()
		next := tls.Client(s.dial(), s.ca.Client())
		s.send(next, "/")
		s.status(next)
		if excess := s.dial(); !isClosed(silent) || !isClosed(excess) || isClosed(authenticated) {
			t.Errorf("closed: silent %t, excess %t, known %t", isClosed(silent), isClosed(excess), isClosed(authenticated))
		}
	})
}

func TestTLSClientThatDoesNotReadIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serveTLS(t, Options{}, func(w http.ResponseWriter, _ *http.Request) {
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Second))
			if _, err := w.Write(make([]byte, 1<<20)); err == nil {
				t.Error("a response that nobody read was written")
			}
		})
		c := tls.Client(s.dial(), s.ca.Client())
		s.send(c, "/")
		testcheck.Elapse(time.Second + closeNotifyTimeout)
		if _, err := c.NetConn().Write([]byte{0}); err == nil || !s.table.empty() {
			t.Error("the connection is still open")
		}
	})
}

func TestTLSRejectsPlainHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serveTLS(t, Options{}, func(http.ResponseWriter, *http.Request) { t.Error("a plain request was served") })
		c := s.dial()
		s.send(c, "/")
		if status := s.status(c); status != http.StatusBadRequest {
			t.Errorf("status %d", status)
		}
	})
}
