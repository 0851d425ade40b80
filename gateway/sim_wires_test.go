package gateway_test

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
)

// gate is a simulated network link. Shutting it delays messages, and cutting it aborts the calls
// that use it.
type gate struct {
	lag atomic.Int64 // delay of the topic server's stream messages, in ns

	mu   sync.Mutex
	shut chan struct{} // closed when it opens; nil while it is open
	life context.Context
	kill context.CancelFunc
}

func newGate() *gate {
	g := &gate{}
	g.life, g.kill = context.WithCancel(context.Background())
	return g
}

// hold shuts the gate until the returned function is called.
func (g *gate) hold() (open func()) {
	shut := make(chan struct{})
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut != nil {
		return func() {} // already held by another fault
	}
	g.shut = shut
	return sync.OnceFunc(func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.shut = nil
		close(shut)
	})
}

func (g *gate) cut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.kill()
}

func (g *gate) mend() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.life.Err() != nil {
		g.life, g.kill = context.WithCancel(context.Background())
	}
}

func (g *gate) now() context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.life
}

var errGateCut = status.Error(codes.Unavailable, "the wire is cut")

// pass waits until the gate lets through a message that was sent in the given life of the gate.
func (g *gate) pass(ctx, life context.Context) error {
	for {
		g.mu.Lock()
		shut := g.shut
		g.mu.Unlock()
		switch {
		case life.Err() != nil:
			return errGateCut
		case shut == nil:
			return ctx.Err()
		}
		select {
		case <-shut:
		case <-life.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// behindGate registers services whose calls go through a gate. before is called ahead of each.
type behindGate struct {
	grpc.ServiceRegistrar
	g      *gate
	before func()
}

// RegisterService implements grpc.ServiceRegistrar.
func (b behindGate) RegisterService(of *grpc.ServiceDesc, impl any) {
	desc := *of
	desc.Methods, desc.Streams = slices.Clone(of.Methods), slices.Clone(of.Streams)
	for i := range desc.Methods {
		serve := of.Methods[i].Handler
		desc.Methods[i].Handler = func(srv any, ctx context.Context, dec func(any) error, by grpc.UnaryServerInterceptor) (any, error) {
			life := b.g.now()
			b.before()
			if err := b.g.pass(ctx, life); err != nil {
				return nil, err
			}
			answer, err := serve(srv, ctx, dec, by)
			if lost := b.g.pass(ctx, life); lost != nil {
				return nil, lost
			}
			return answer, err
		}
	}
	for i := range desc.Streams {
		serve := of.Streams[i].Handler
		desc.Streams[i].Handler = func(srv any, stream grpc.ServerStream) error {
			life := b.g.now()
			b.before()
			if err := b.g.pass(stream.Context(), life); err != nil {
				return err
			}
			served := make(chan error, 1)
			ctx, cancel := context.WithCancel(stream.Context())
			defer cancel()
			go func() { served <- serve(srv, &gatedStream{stream, b.g, ctx, life}) }()
			select {
			case err := <-served:
				if lost := b.g.pass(ctx, life); lost != nil {
					return lost
				}
				return err
			case <-life.Done():
				return errGateCut
			}
		}
	}
	b.ServiceRegistrar.RegisterService(&desc, impl)
}

type gatedStream struct {
	grpc.ServerStream
	g         *gate
	ctx, life context.Context
}

// Context ends with the life of the gate.
func (s *gatedStream) Context() context.Context { return s.ctx }

// SendMsg implements grpc.ServerStream.
func (s *gatedStream) SendMsg(m any) error {
	if lag := s.g.lag.Load(); lag > 0 {
		rest(s.ctx, time.Duration(lag))
	}
	if err := s.g.pass(s.ctx, s.life); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// RecvMsg implements grpc.ServerStream.
func (s *gatedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	return s.g.pass(s.ctx, s.life)
}

// network connects the gateways. Each direction between two of them has a gate.
type network struct {
	mu    sync.Mutex
	ports map[string]*bufconn.Listener
	ways  map[[2]string]*gate
	// rejects: a firewall refuses connections between two gateways.
	rejects map[[2]string]bool
}

func newNetwork() *network {
	return &network{ports: make(map[string]*bufconn.Listener), ways: make(map[[2]string]*gate), rejects: make(map[[2]string]bool)}
}

func (n *network) way(from, to string) *gate {
	n.mu.Lock()
	defer n.mu.Unlock()
	w := n.ways[[2]string{from, to}]
	if w == nil {
		w = newGate()
		n.ways[[2]string{from, to}] = w
	}
	return w
}

func (n *network) reject(a, b string, rejects bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rejects[[2]string{a, b}], n.rejects[[2]string{b, a}] = rejects, rejects
}

func (n *network) listen(name string) net.Listener {
	lis := bufconn.Listen(1 << 20)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports[name] = lis
	return lis
}

func (n *network) unplug(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.ports, name)
}

func (n *network) dial(ctx context.Context, from, to string) (net.Conn, error) {
	there, back := n.way(from, to), n.way(to, from)
	for _, w := range []*gate{there, back} {
		if err := w.pass(ctx, w.now()); err != nil {
			return nil, err
		}
	}
	n.mu.Lock()
	lis, rejects := n.ports[to], n.rejects[[2]string{from, to}]
	n.mu.Unlock()
	if lis == nil || rejects {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	conn, err := lis.DialContext(ctx)
	if err != nil {
		return nil, err
	}
	w := &wiredConn{Conn: conn, there: there, back: back}
	w.open, w.end = context.WithCancel(context.Background())
	context.AfterFunc(there.now(), func() { _ = w.Close() })
	return w, nil
}

// wiredConn is the client's end of a connection. A delayed message is not lost, because TCP
// would retransmit it.
type wiredConn struct {
	net.Conn
	there, back *gate
	open        context.Context
	end         context.CancelFunc
}

// Write implements io.Writer.
func (w *wiredConn) Write(b []byte) (int, error) {
	if err := w.there.pass(w.open, w.open); err != nil {
		return 0, err
	}
	return w.Conn.Write(b)
}

// Read implements io.Reader.
func (w *wiredConn) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if held := w.back.pass(w.open, w.open); held != nil {
		return 0, held
	}
	return n, err
}

// Close implements io.Closer.
func (w *wiredConn) Close() error {
	w.end()
	return w.Conn.Close()
}

// rest sleeps in virtual time. It returns false if ctx ended first.
func rest(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
