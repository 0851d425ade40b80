package peers_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/cluster/peers"
	"sqsgate/internal/connlimit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testport"
	"sqsgate/internal/testing/testsize"
)

const secret = "a secret of gateways"

func options() peers.Options {
	return peers.Options{Database: "/local", StateRoot: "sqsgate", Name: "a", Min: 1, Max: 2, Secrets: [][]byte{[]byte(secret)}}
}

// listening serves h, or an echo, on the loopback.
func listening(t *testing.T, o peers.Options, h peers.Handler) string {
	t.Helper()
	if h == nil {
		h = func(_ context.Context, name string, request []byte) ([]byte, error) {
			return append([]byte(name+" "), request...), nil
		}
	}
	s, err := peers.NewServer(o, h)
	if err != nil {
		t.Fatal(err)
	}
	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := s.Serve(lis); err != nil {
			t.Errorf("serving: %v", err)
		}
	}()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		s.Stop(ctx)
		<-done
	})
	return lis.Addr().String()
}

func dial(t *testing.T, o peers.Options) *peers.Conns {
	t.Helper()
	testsize.LimitVirtualTime(t)

	c, err := peers.NewConns(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestRequestsAndResponses(t *testing.T) {
	t.Parallel()
	to := listening(t, options(), nil)
	c := dial(t, options())
	large := bytes.Repeat([]byte("x"), 12<<20)
	for _, request := range [][]byte{nil, []byte("hello"), large} {
		response, err := c.Do(t.Context(), to, request, nil)
		if err != nil || !bytes.Equal(response, append([]byte("a "), request...)) {
			t.Errorf("request of %d bytes: answer of %d, %v", len(request), len(response), err)
		}
	}
	if err := c.LastError(to); err != nil {
		t.Errorf("trouble %v", err)
	}
}

// An incompatible gateway is rejected, and both sides learn the reason.
func TestUnauthenticatedPeersAreRejected(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*peers.Options)
		reason string
	}{
		"no secret":      {func(o *peers.Options) { o.Secrets = nil }, "secret"},
		"wrong secret":   {func(o *peers.Options) { o.Secrets = [][]byte{[]byte("another secret of gateways")} }, "secret"},
		"other database": {func(o *peers.Options) { o.Database = "/other" }, "database"},
		"other state":    {func(o *peers.Options) { o.StateRoot = "other" }, "database"},
		"too new":        {func(o *peers.Options) { o.Min, o.Max = 3, 4 }, "protocol"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			reg := prometheus.NewRegistry()
			served := options()
			served.Registerer = reg
			to := listening(t, served, func(context.Context, string, []byte) ([]byte, error) {
				t.Error("a request of a stranger was served")
				return nil, nil
			})
			o := options()
			test.change(&o)
			_, err := dial(t, o).Do(t.Context(), to, []byte("x"), nil)
			var rejected *peers.RejectedError
			if !errors.Is(err, peers.ErrNotSent) || !errors.As(err, &rejected) || rejected.Reason != test.reason {
				t.Errorf("answer %v, want a refusal for %s", err, test.reason)
			}
			// The server counts the rejection after it has responded.
			testcheck.Eventually(t, time.Minute, "a rejection for "+test.reason, func() bool { return counted(t, reg, test.reason) > 0 })
		})
	}
}

func counted(t *testing.T, reg *prometheus.Registry, reason string) float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if m.GetLabel()[0].GetValue() == reason {
				return m.GetCounter().GetValue()
			}
		}
	}
	return 0
}

// Secrets can be rotated one gateway at a time.
func TestSecretsAreChanged(t *testing.T) {
	t.Parallel()
	before, both, after := options(), options(), options()
	next := []byte("the next secret of gateways")
	both.Secrets = [][]byte{[]byte(secret), next}
	after.Secrets = [][]byte{next}
	for i, pair := range [][2]peers.Options{{before, both}, {both, before}, {both, both}, {both, after}, {after, both}} {
		if _, err := dial(t, pair[0]).Do(t.Context(), listening(t, pair[1], nil), nil, nil); err != nil {
			t.Errorf("pair %d: %v", i, err)
		}
	}
}

// recorder keeps what a client has sent.
type recorder struct {
	mu   sync.Mutex
	sent []byte
}

// through passes connections on to a server, and records.
func (r *recorder) through(t *testing.T, server string) string {
	t.Helper()
	return relay(t, server, func(to, from net.Conn) {
		out := io.Writer(to)
		if to.RemoteAddr().String() == server {
			out = io.MultiWriter(to, r)
		}
		_, _ = io.Copy(out, from)
		_ = to.Close()
	})
}

// relay accepts connections and has pass called for each direction of one to a server.
func relay(t *testing.T, server string, pass func(to, from net.Conn)) (address string) {
	t.Helper()
	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lis.Close() })
	go func() {
		for {
			client, err := lis.Accept()
			if err != nil {
				return
			}
			conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", server)
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(client, conn)
			go pass(conn, client)
		}
	}()
	return lis.Addr().String()
}

// Write implements io.Writer.
func (r *recorder) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent = append(r.sent, b...)
	return len(b), nil
}

// A recorded handshake cannot be replayed, and nothing else is accepted without the secret.
func TestReplaysAndGarbage(t *testing.T) {
	t.Parallel()
	var served int
	var mu sync.Mutex
	to := listening(t, options(), func(context.Context, string, []byte) ([]byte, error) {
		mu.Lock()
		defer mu.Unlock()
		served++
		return nil, nil
	})
	var r recorder
	if _, err := dial(t, options()).Do(t.Context(), r.through(t, to), []byte("once"), nil); err != nil {
		t.Fatal(err)
	}
	r.mu.Lock()
	sent := bytes.Clone(r.sent)
	r.mu.Unlock()
	for _, bytesSent := range [][]byte{
		sent, sent[:10], nil, []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), bytes.Repeat([]byte{0xff}, 5000),
		append([]byte{0, 0, 0, 200}, bytes.Repeat([]byte{0xdd}, 200)...), []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
	} {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", to)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Write(bytesSent)
		_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.CloseWrite()
		}
		response, _ := io.ReadAll(conn)
		if strings.Contains(string(response), "HTTP/1.1 2") {
			t.Errorf("%.20q is answered: %.100q", bytesSent, response)
		}
		_ = conn.Close()
	}
	mu.Lock()
	defer mu.Unlock()
	if served != 1 {
		t.Errorf("%d requests were served, one was made", served)
	}
}

// watchedListener reports the remote address of the first connection that the server closes.
type watchedListener struct {
	net.Listener
	closed chan string
}

type watchedConn struct {
	net.Conn
	closed chan string
}

func (l watchedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return watchedConn{c, l.closed}, err
}

func (c watchedConn) Close() error {
	select {
	case c.closed <- c.RemoteAddr().String():
	default:
	}
	return c.Conn.Close()
}

// Connections without a handshake fill the port, but must not displace that of a gateway.
func TestStrangersDoNotEvictGateways(t *testing.T) {
	t.Parallel()
	s, err := peers.NewServer(options(), func(context.Context, string, []byte) ([]byte, error) { return nil, nil })
	testcheck.Must(t, err)
	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	testcheck.Must(t, err)
	table := connlimit.New(connlimit.Options{Port: "peers", Connections: 2, EvictAnonymous: true})
	closed := make(chan string, 1)
	go func() { _ = s.Serve(table.Listener(watchedListener{lis, closed})) }()
	defer s.Stop(t.Context())

	_, err = dial(t, options()).Do(t.Context(), lis.Addr().String(), nil, nil)
	testcheck.Must(t, err)

	var strangers [2]net.Conn
	for i := range strangers {
		strangers[i], err = new(net.Dialer).DialContext(t.Context(), "tcp", lis.Addr().String())
		testcheck.Must(t, err)
		defer func() { _ = strangers[i].Close() }() // The server may have closed it.
	}

	if got, want := <-closed, strangers[0].LocalAddr().String(); got != want {
		t.Errorf("the server has closed the connection from %s, want the first stranger's from %s", got, want)
	}
}

func TestClosedPort(t *testing.T) {
	t.Parallel()
	address := testport.Reserve(t)
	c := dial(t, options())
	for range 3 {
		if _, err := c.Do(t.Context(), address, nil, nil); !errors.Is(err, peers.ErrNobodyListens) {
			t.Errorf("answer %v, want ErrNobodyListens", err)
		}
	}
	if c.LastError(address) == nil {
		t.Error("there is no trouble")
	}
}

// A request that is in flight when its peer stops gets no response. The caller may also cancel.
func TestNoResponse(t *testing.T) {
	t.Parallel()
	entered, leave := make(chan struct{}, 2), make(chan struct{})
	s, err := peers.NewServer(options(), func(ctx context.Context, _ string, _ []byte) ([]byte, error) {
		entered <- struct{}{}
		select {
		case <-leave:
		case <-ctx.Done():
		}
		return nil, ctx.Err()
	})
	if err != nil {
		t.Fatal(err)
	}
	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.Serve(lis) }()
	c := dial(t, options())
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-entered
		cancel()
	}()
	if _, err := c.Do(ctx, lis.Addr().String(), nil, nil); !errors.Is(err, peers.ErrNoResponse) || !errors.Is(err, context.Canceled) {
		t.Errorf("given up: %v", err)
	}
	go func() {
		<-entered
		over, cancel := context.WithCancel(context.Background())
		cancel()
		s.Stop(over)
	}()
	if _, err := c.Do(t.Context(), lis.Addr().String(), nil, nil); !errors.Is(err, peers.ErrNoResponse) {
		t.Errorf("the other one went: %v", err)
	}
	close(leave)
}

func TestOptionsAreChecked(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*peers.Options){
		"database":      func(o *peers.Options) { o.Database = "" },
		"short secret":  func(o *peers.Options) { o.Secrets = [][]byte{[]byte("short")} },
		"three secrets": func(o *peers.Options) { o.Secrets = append(o.Secrets, o.Secrets[0], o.Secrets[0]) },
		"protocols":     func(o *peers.Options) { o.Min, o.Max = 2, 1 },
		"long":          func(o *peers.Options) { o.Name = strings.Repeat("x", 5000) },
	} {
		o := options()
		change(&o)
		if _, err := peers.NewConns(o); err == nil {
			t.Errorf("%s: no error for connections", name)
		}
		if _, err := peers.NewServer(o, nil); err == nil {
			t.Errorf("%s: no error for a server", name)
		}
	}
}

func BenchmarkHop(b *testing.B) {
	s, err := peers.NewServer(options(), func(_ context.Context, _ string, request []byte) ([]byte, error) { return request, nil })
	if err != nil {
		b.Fatal(err)
	}
	lis, err := new(net.ListenConfig).Listen(b.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	go func() { _ = s.Serve(lis) }()
	defer s.Stop(b.Context())
	c, err := peers.NewConns(options())
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	request := make([]byte, 1024)
	b.SetParallelism(32)
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			if _, err := c.Do(b.Context(), lis.Addr().String(), request, nil); err != nil {
				b.Error(err)
			}
		}
	})
}
