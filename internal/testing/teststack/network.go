package teststack

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"google.golang.org/grpc/test/bufconn"
)

// Network connects the gateways. Each direction between two of them has a link.
type Network struct {
	mu    sync.Mutex
	ports map[string]*port
	ways  map[[2]string]*Link
	// rejects: a firewall refuses connections between two gateways.
	rejects  map[[2]string]bool
	Rejected atomic.Int64 // connections that it has refused
}

func newNetwork() *Network {
	return &Network{ports: make(map[string]*port), ways: make(map[[2]string]*Link), rejects: make(map[[2]string]bool)}
}

// Link returns the link that carries the data from one gateway to another.
func (n *Network) Link(from, to string) *Link {
	n.mu.Lock()
	defer n.mu.Unlock()
	w := n.ways[[2]string{from, to}]
	if w == nil {
		w = NewLink()
		n.ways[[2]string{from, to}] = w
	}
	return w
}

// Reject sets whether new connections between two gateways fail, as they do behind a firewall.
func (n *Network) Reject(a, b string, rejects bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rejects[[2]string{a, b}], n.rejects[[2]string{b, a}] = rejects, rejects
}

// Unplug makes all new connections to a gateway fail.
func (n *Network) Unplug(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.ports, name)
}

// port is the listener of one gateway process.
type port struct {
	*bufconn.Listener
	closed atomic.Bool
}

// Close implements io.Closer.
func (p *port) Close() error {
	p.closed.Store(true)
	return p.Listener.Close()
}

// clearPort returns the port that a new connection would reach without any fault or delay, or else nil.
func (n *Network) clearPort(from, to string) *port {
	for _, l := range []*Link{n.Link(from, to), n.Link(to, from)} {
		if !l.isClear(l.now()) {
			return nil
		}
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.ports[to]
	if p == nil || p.closed.Load() || n.rejects[[2]string{from, to}] {
		return nil
	}
	return p
}

func (n *Network) listen(name string) net.Listener {
	lis := &port{Listener: bufconn.Listen(64 << 10)}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports[name] = lis
	return lis
}

func (n *Network) dial(ctx context.Context, from, to string) (net.Conn, error) {
	there, back := n.Link(from, to), n.Link(to, from)
	for _, w := range []*Link{there, back} {
		if err := w.pass(ctx, w.now()); err != nil {
			return nil, err
		}
	}

	n.mu.Lock()
	lis, rejects := n.ports[to], n.rejects[[2]string{from, to}]
	n.mu.Unlock()
	if rejects {
		n.Rejected.Add(1)
	}

	if lis == nil || rejects {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}

	conn, err := lis.DialContext(ctx)
	if err != nil {
		return nil, err
	}

	w := &linkedConn{Conn: conn, there: there, back: back}
	w.open, w.end = context.WithCancel(context.Background())
	detach := context.AfterFunc(there.now(), func() { _ = w.Close() })
	context.AfterFunc(w.open, func() { detach() }) // frees the buffers of a closed connection
	return w, nil
}

// linkedConn is the client's end of a connection. A delayed message is not lost, because TCP
// would retransmit it.
type linkedConn struct {
	net.Conn
	there, back *Link
	open        context.Context
	end         context.CancelFunc
}

// Write implements io.Writer.
func (w *linkedConn) Write(b []byte) (int, error) {
	if err := w.there.pass(w.open, w.open); err != nil {
		return 0, err
	}
	return w.Conn.Write(b)
}

// Read implements io.Reader.
func (w *linkedConn) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	if held := w.back.pass(w.open, w.open); held != nil {
		return 0, held
	}
	return n, err
}

// Close implements io.Closer.
func (w *linkedConn) Close() error {
	w.end()
	return w.Conn.Close()
}
