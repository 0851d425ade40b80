package main

import (
	"bufio"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/config"
)

// pipes is a listener whose connections are pipes, so that time can be virtual.
type pipes struct {
	accepted chan net.Conn
	closed   chan struct{}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.accepted:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	close(p.closed)
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// A slow client holds its connection for a bounded time: 10 s for the headers, a minute for a
// request, and two minutes between requests.
func TestSlowClients(t *testing.T) {
	const head = "POST / HTTP/1.1\r\nHost: h\r\nX-Amz-Target: AmazonSQS.FooBar\r\nContent-Length: 1000\r\n\r\n"
	tests := []struct {
		name  string
		first string        // sent at once
		then  string        // sent at one byte per second
		ends  time.Duration // when the server closes the connection
		want  string        // prefix of the response
	}{
		{"nothing at all", "", "", headerTimeout, ""},
		{"headers by the byte", "", head, headerTimeout, "HTTP/1.1 400 Bad Request\r\n"},
		{"body by the byte", head, strings.Repeat(" ", 1000), time.Minute, "HTTP/1.1 400 Bad Request\r\n"},
		{"body that never comes", head, "", time.Minute, "HTTP/1.1 400 Bad Request\r\n"},
		{"nothing more", strings.Replace(head, "1000", "2", 1) + "{}", "", idleTimeout, "HTTP/1.1 400 Bad Request\r\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := gatewayProcess{log: slog.New(slog.DiscardHandler), cfg: config.Config{Gateway: config.Gateway{RequestTimeout: 10 * time.Second}}}
				front := idleServer(t)
				server := p.httpServer(front.Handler())
				lis := &pipes{accepted: make(chan net.Conn), closed: make(chan struct{})}
				served := make(chan error, 1)
				go func() { served <- server.Serve(lis) }()
				near, far := net.Pipe()
				lis.accepted <- far
				begin := time.Now()
				written := make(chan struct{})
				go func() {
					defer close(written)
					// Writes fail once the server has closed the connection.
					_, err := io.WriteString(near, tt.first)
					for i := 0; err == nil && i < len(tt.then); i++ {
						timer := time.NewTimer(time.Second)
						<-timer.C
						_, err = io.WriteString(near, tt.then[i:i+1])
					}
				}()
				said, err := io.ReadAll(bufio.NewReader(near))
				if err != nil || !strings.HasPrefix(string(said), tt.want) || tt.want == "" && len(said) > 0 {
					t.Errorf("the server said %q, %v; want %q", said, err, tt.want)
				}
				if took := time.Since(begin); took < tt.ends || took > tt.ends+2*time.Second {
					t.Errorf("the connection was closed after %v, want %v", took, tt.ends)
				}
				if err := errors.Join(near.Close(), server.Close()); err != nil {
					t.Error(err)
				}
				<-written
				if err := <-served; !errors.Is(err, http.ErrServerClosed) {
					t.Error(err)
				}
			})
		})
	}
}
