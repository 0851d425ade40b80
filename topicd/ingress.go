package topicd

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/tap"
)

const (
	// ingressWait is how long reading from a connection may pause for lack of memory. The connection is closed
	// if none of its own bytes are freed in that time.
	ingressWait = 10 * time.Second
	// writeTimeout is how long a write may block on a client that does not read.
	writeTimeout = 20 * time.Second
)

// ingress bounds the memory of partially received network requests and of writes that wait for the store.
// Without it, gRPC would buffer up to maxRecvBytes for each of a connection's thousands of streams.
//
// It sits between the transport security and HTTP/2 and counts the bytes of each stream as they are read. It
// frees them when the request reaches its handler, which it learns as a stats.Handler, or when the call ends.
// Reading pauses on a connection that holds half of the limit, and, once the limit is reached, on every
// connection that holds any bytes.
type ingress struct {
	credentials.TransportCredentials
	limit int64 // bytes

	used atomic.Int64

	mu   sync.Mutex
	room chan struct{} // closed when bytes are freed; nil while no read waits
}

func newIngress(creds credentials.TransportCredentials, limit int64) *ingress {
	return &ingress{TransportCredentials: creds, limit: limit}
}

// ServerHandshake is called for every connection.
func (in *ingress) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, info, err := in.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		return nil, nil, err
	}
	return newIngressConn(c, in), info, nil
}

// Clone is part of credentials.TransportCredentials.
func (in *ingress) Clone() credentials.TransportCredentials {
	return newIngress(in.TransportCredentials.Clone(), in.limit)
}

// take charges n bytes to a connection. A negative n frees bytes.
func (in *ingress) take(c *ingressConn, n int64) {
	in.used.Add(n)
	c.used.Add(n)
	if n >= 0 {
		return
	}
	c.freed.Add(-n)
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.room != nil {
		close(in.room)
		in.room = nil
	}
}

// full reports whether reading from the connection must pause.
func (in *ingress) full(c *ingressConn) bool {
	used := c.used.Load()
	if used > in.limit/2 {
		return true
	}
	return used > 0 && in.used.Load() > in.limit
}

var errIngress = errors.New("the client's requests in flight exceed the server's memory limit")

// await blocks until the connection may be read. It returns errIngress if the connection must be closed.
func (in *ingress) await(c *ingressConn) error {
	if !in.full(c) {
		return nil
	}
	timer := time.NewTimer(ingressWait)
	defer timer.Stop()
	freed := c.freed.Load()
	for in.full(c) {
		in.mu.Lock()
		if in.room == nil {
			in.room = make(chan struct{})
		}
		room := in.room
		in.mu.Unlock()
		if !in.full(c) {
			return nil
		}
		select {
		case <-room:
		case <-c.closed:
			return net.ErrClosed
		case <-timer.C:
			if c.freed.Load() == freed {
				return errIngress
			}
			freed = c.freed.Load()
			timer.Reset(ingressWait)
		}
	}
	return nil
}

// inbound is one call of a connection.
type inbound struct {
	conn   *ingressConn
	stream uint32

	mu    sync.Mutex
	held  int64 // bytes read that the handler has not received yet
	ended bool
}

type (
	connKey struct{}
	callKey struct{}
)

// TagConn puts the connection into the contexts of its calls.
func (in *ingress) TagConn(ctx context.Context, info *stats.ConnTagInfo) context.Context {
	if a, ok := info.RemoteAddr.(ingressAddr); ok {
		return context.WithValue(ctx, connKey{}, a.conn)
	}
	return ctx
}

// HandleConn frees the remaining bytes of a connection that has ended.
func (in *ingress) HandleConn(ctx context.Context, s stats.ConnStats) {
	if _, ok := s.(*stats.ConnEnd); !ok {
		return
	}
	if c, ok := ctx.Value(connKey{}).(*ingressConn); ok {
		c.end()
	}
}

// begin is called for each new call by the goroutine that reads the connection, before it reads past the call's
// headers. ctx ends with the call.
func (in *ingress) begin(ctx context.Context, _ *tap.Info) (context.Context, error) {
	conn, ok := ctx.Value(connKey{}).(*ingressConn)
	if !ok {
		return ctx, nil
	}
	c := conn.begin()
	context.AfterFunc(ctx, c.end)
	return context.WithValue(ctx, callKey{}, c), nil
}

// TagRPC is part of stats.Handler.
func (in *ingress) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context { return ctx }

// HandleRPC frees the bytes of a request that has reached its handler.
func (in *ingress) HandleRPC(ctx context.Context, s stats.RPCStats) {
	if got, ok := s.(*stats.InPayload); ok {
		if c, ok := ctx.Value(callKey{}).(*inbound); ok {
			c.count(-int64(got.WireLength))
		}
	}
}

// count adds bytes that were read. A negative n frees bytes that the handler has received.
func (c *inbound) count(n int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	n = max(n, -c.held)
	c.held += n
	c.conn.in.take(c.conn, n)
}

func (c *inbound) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	c.ended = true
	c.conn.in.take(c.conn, -c.held)
	c.conn.forget(c.stream)
}

// hold charges n bytes that a handler retains to the connection of ctx, until free is called.
func (in *ingress) hold(ctx context.Context, n int64) (free func()) {
	c, ok := ctx.Value(callKey{}).(*inbound)
	if !ok {
		return func() {}
	}
	in.take(c.conn, n)
	return func() { in.take(c.conn, -n) }
}
