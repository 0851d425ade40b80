package peers_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"sqsgate/cluster/peers"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// hole is a proxy connection that can discard its traffic, like a network partition.
type hole struct {
	net.Conn
	open *atomic.Bool
}

// Write implements io.Writer.
func (h *hole) Write(b []byte) (int, error) {
	if h.open.Load() {
		return len(b), nil
	}
	return h.Conn.Write(b)
}

// behindHole proxies connections to a server until swallows is set. After that it still accepts
// connections, but forwards nothing.
func behindHole(t *testing.T, to string) (address string, swallows *atomic.Bool) {
	t.Helper()
	swallows = new(atomic.Bool)
	return relay(t, to, func(to, from net.Conn) { passUnless(swallows, to, from) }), swallows
}

// passUnless forwards the data and the end of a connection, except while swallows is set.
func passUnless(swallows *atomic.Bool, to, from net.Conn) {
	_, _ = io.Copy(&hole{to, swallows}, from)
	if !swallows.Load() {
		_ = to.Close()
	}
}

// listeningInMemory serves h in memory, so that it can run in virtual time.
func listeningInMemory(t *testing.T, h peers.Handler) *bufconn.Listener {
	t.Helper()
	testsize.LimitVirtualTime(t)

	server, err := peers.NewServer(options(), h)
	testcheck.Must(t, err)

	lis := bufconn.Listen(64 << 10)
	served := make(chan error, 1)
	go func() { served <- server.Serve(lis) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		server.Stop(ctx)
		testcheck.Must(t, <-served)
	})
	return lis
}

// inMemoryBehindHole serves h in memory, so that it runs in virtual time. It returns a client that reaches h at any
// address, and whose traffic is discarded while swallows is set.
func inMemoryBehindHole(t *testing.T, h peers.Handler) (c *peers.Conns, swallows *atomic.Bool) {
	t.Helper()
	lis := listeningInMemory(t, h)

	swallows = new(atomic.Bool)
	o := options()
	o.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
		conn, err := lis.DialContext(ctx)
		if err != nil {
			return nil, err
		}
		client, proxy := net.Pipe()
		go passUnless(swallows, conn, proxy)
		go passUnless(swallows, proxy, conn)
		return client, nil
	}
	return dial(t, o), swallows
}

// Both sides abandon a silent connection long before gRPC would, and the client reconnects without
// waiting for a request.
func TestSilentConnection(t *testing.T) {
	const (
		pingInterval = 300 * time.Millisecond
		// The interval in which the silence begins has had traffic, so it adds one to each side's limit.
		clientLimit = (4 + 1) * pingInterval // clientSilenceLimit
		serverLimit = (7 + 1) * pingInterval // serverSilenceLimit
		// A handshake that began in the silence lasts for handshakeTimeout. The longest backoff, with its jitter, may follow.
		reconnectLimit = 5*time.Second + 1200*time.Millisecond
		address        = "peer"
	)
	synctest.Test(t, func(t *testing.T) {
		left := make(chan time.Time, 1)
		c, swallows := inMemoryBehindHole(t, func(ctx context.Context, _ string, request []byte) ([]byte, error) {
			if string(request) == "wait" {
				<-ctx.Done()
				left <- time.Now()
			}
			return request, nil
		})
		_, err := c.Do(t.Context(), address, []byte("x"), nil)
		testcheck.Must(t, err)

		failed := make(chan error, 1)
		go func() {
			_, err := c.Do(t.Context(), address, []byte("wait"), nil)
			failed <- err
		}()
		testcheck.Sleep(serverLimit + pingInterval/2)
		if len(failed) > 0 || len(left) > 0 {
			t.Fatal("the request was abandoned although its pings were answered")
		}

		swallows.Store(true)
		silent := time.Now()
		err = <-failed
		if took := time.Since(silent); !errors.Is(err, peers.ErrNoResponse) || took > clientLimit {
			t.Errorf("%v after %v", err, took)
		}
		if c.LastError(address) == nil {
			t.Error("there is no trouble")
		}
		if took := (<-left).Sub(silent); took > serverLimit {
			t.Errorf("the other side worked on for %v", took)
		}

		swallows.Store(false)
		testcheck.EventuallySucceeds(t, reconnectLimit, "the client connects again", func() error { return c.LastError(address) })
		if _, err := c.Do(t.Context(), address, []byte("x"), nil); err != nil {
			t.Errorf("after the mend: %v", err)
		}
	})
}

// slowReader is a connection whose reads take 50 ms.
type slowReader struct{ net.Conn }

// Read implements io.Reader.
func (c slowReader) Read(b []byte) (int, error) {
	testcheck.Sleep(50 * time.Millisecond)
	return c.Conn.Read(b)
}

// A request succeeds as soon as LastError is nil again, although gRPC is not ready until it has read more.
func TestRequestRightAfterReconnecting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const to = "peer"
		lis := listeningInMemory(t, func(_ context.Context, _ string, request []byte) ([]byte, error) { return request, nil })
		var reachable atomic.Bool
		o := options()
		o.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			if !reachable.Load() {
				return nil, errors.New("unreachable")
			}
			conn, err := lis.DialContext(ctx)
			return slowReader{conn}, err
		}
		c := dial(t, o)
		if _, err := c.Do(t.Context(), to, []byte("x"), nil); !errors.Is(err, peers.ErrNotSent) {
			t.Fatalf("while it is unreachable: %v", err)
		}
		reachable.Store(true)
		testcheck.EventuallySucceeds(t, 10*time.Second, "the client connects again", func() error { return c.LastError(to) })
		if _, err := c.Do(t.Context(), to, []byte("x"), nil); err != nil {
			t.Error(err)
		}
	})
}

// A server that accepts a connection and never starts the handshake blocks no caller past its deadline.
func TestHandshakeThatStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := options()
		o.Dial = func(context.Context, string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, server) }() // It ends when the client closes the connection.
			return client, nil
		}
		c := dial(t, o)
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			began := time.Now()
			_, err := c.Do(ctx, "peer", nil, nil)
			if took := time.Since(began); !errors.Is(err, peers.ErrNotSent) || took > 2*time.Second {
				t.Errorf("%v after %v", err, took)
			}
		}
	})
}

// Closing the connection to a peer that does not read delays no request to another peer.
func TestDroppingOneThatReadsNothing(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	to := listening(t, options(), nil)
	through, swallows := behindHole(t, to)
	var blocked atomic.Bool
	stuck := options()
	stuck.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if address != through || err != nil {
			return conn, err
		}
		open, end := context.WithCancel(context.Background())
		return &full{Conn: conn, full: swallows, blocked: &blocked, open: open, end: end}, nil
	}
	c := dial(t, stuck)
	for _, address := range []string{through, to} {
		if _, err := c.Do(t.Context(), address, []byte("x"), nil); err != nil {
			t.Fatal(err)
		}
	}
	swallows.Store(true)
	go func() { _, _ = c.Do(t.Context(), through, []byte("x"), nil) }()
	testcheck.Eventually(t, 30*time.Second, "a write blocks", blocked.Load)

	began := time.Now()
	c.Keep([]string{to})
	if _, err := c.Do(t.Context(), to, []byte("x"), nil); err != nil || time.Since(began) > time.Second {
		t.Errorf("%v after %v", err, time.Since(began))
	}
}

// full is a connection whose writes can be made to block.
type full struct {
	net.Conn
	full    *atomic.Bool
	blocked *atomic.Bool // set when a write blocks
	open    context.Context
	end     context.CancelFunc
}

// Write implements io.Writer.
func (f *full) Write(b []byte) (int, error) {
	if f.full.Load() {
		f.blocked.Store(true)
		<-f.open.Done()
		return 0, net.ErrClosed
	}
	return f.Conn.Write(b)
}

// Close implements io.Closer.
func (f *full) Close() error {
	f.end()
	return f.Conn.Close()
}

// slow is a connection that transfers 400 KiB per second.
type slow struct{ net.Conn }

// Write implements io.Writer.
func (s slow) Write(b []byte) (int, error) {
	testcheck.Sleep(time.Duration(len(b)) * time.Second / (400 << 10))
	return s.Conn.Write(b)
}

// A request that takes long to send is not mistaken for a dead connection.
func TestSlowConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lis := listeningInMemory(t, func(context.Context, string, []byte) ([]byte, error) { return []byte("taken"), nil })
		o := options()
		o.Dial = func(ctx context.Context, _ string) (net.Conn, error) {
			conn, err := lis.DialContext(ctx)
			return slow{conn}, err
		}
		if response, err := dial(t, o).Do(t.Context(), "peer", make([]byte, 1<<20), nil); err != nil || string(response) != "taken" {
			t.Errorf("%q, %v", response, err)
		}
	})
}
