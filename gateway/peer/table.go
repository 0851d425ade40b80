package peer

import (
	"container/list"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Options of a Table. The zero value has no limits.
type Options struct {
	// Port is the word for the listener in the names of its metrics.
	Port string
	// Connections at a time; 0 = no limit.
	Connections int
	// ConnectionsPerAddress is the part of them that one remote address may hold;
	// 0 = no limit.
	ConnectionsPerAddress int
	// Proxies are the addresses whose connections carry the requests of many
	// clients: no limit per address holds for them.
	Proxies []netip.Prefix
	// GiveWay: when there are as many connections as may be, the oldest of those that are
	// not Known gives its place to a new one. So connections that are only held open keep
	// no client out, from however many addresses they come.
	GiveWay bool
	// Registerer of the metrics; nil keeps them unregistered.
	Registerer prometheus.Registerer
}

// Table knows the remote addresses that have connections. It is safe for concurrent
// use.
type Table struct {
	opts    Options
	open    prometheus.Gauge
	refused prometheus.Counter
	// begun and answered count the requests of all connections.
	begun, answered atomic.Int64

	mu          sync.Mutex
	all, own    int // limits of connections, in all and of an address; 0 = none
	connections int
	peers       map[netip.Addr]*Peer
	unknown     list.List // of *conn, the oldest first; where they give way
}

// Peer is one remote address.
type Peer struct {
	address     netip.Addr
	proxy       bool
	connections int // guarded by Table.mu
}

// New makes a Table.
func New(o Options) *Table {
	f := promauto.With(o.Registerer) // a nil Registerer leaves them unregistered
	return &Table{
		opts: o,
		open: f.NewGauge(prometheus.GaugeOpts{
			Name: "sqsgate_" + o.Port + "_connections", Help: "Open connections.",
		}),
		refused: f.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_" + o.Port + "_refused_connections_total", Help: "Connections closed at once because of a limit in all or per address.",
		}),
		peers: make(map[netip.Addr]*Peer),
		all:   o.Connections, own: o.ConnectionsPerAddress,
	}
}

// SetLimits replaces Options.Connections and ConnectionsPerAddress. Connections above a
// limit that is lowered stay.
func (t *Table) SetLimits(connections, perAddress int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all, t.own = connections, perAddress
}

// IsProxy reports whether an address is one of Options.Proxies.
func (o *Options) isProxy(a netip.Addr) bool {
	return slices.ContainsFunc(o.Proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// add counts a connection; false = there may be no more.
func (t *Table) add(c *conn) bool {
	exact := addressOf(c.RemoteAddr())
	key := subscriber(exact)
	proxy := t.opts.isProxy(exact)
	if proxy {
		key = exact // its neighbours are no proxies
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[key]
	if p == nil {
		p = &Peer{address: key, proxy: proxy}
	}
	if t.own > 0 && !p.proxy && p.connections >= t.own || t.all > 0 && t.connections >= t.all && !t.makeRoom() {
		t.refused.Inc()
		return false
	}
	t.connections++
	t.open.Inc()
	p.connections++
	t.peers[key] = p
	c.peer = p
	if t.opts.GiveWay {
		c.place = t.unknown.PushBack(c)
	}
	return true
}

// makeRoom closes the oldest connection that is not known. False: there is none.
func (t *Table) makeRoom() bool {
	oldest := t.unknown.Front()
	if oldest == nil {
		return false
	}
	c, _ := oldest.Value.(*conn) // the list has no others
	t.refused.Inc()
	t.forget(c)
	_ = c.socket.Close() // its server sees that
	return true
}

// remove takes a connection back.
func (t *Table) remove(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forget(c)
}

// forget counts a connection no longer. t.mu is held.
func (t *Table) forget(c *conn) {
	if c.gone {
		return
	}
	c.gone = true
	t.know(c)
	t.connections--
	t.open.Dec()
	if c.peer.connections--; c.peer.connections == 0 {
		delete(t.peers, c.peer.address)
	}
}

// know lets a connection stay. t.mu is held.
func (t *Table) know(c *conn) {
	if c.place != nil {
		t.unknown.Remove(c.place)
		c.place = nil
	}
}

// addressOf is the zero Addr for what is no IP: all of these count as one.
func addressOf(a net.Addr) netip.Addr {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	return tcp.AddrPort().Addr().Unmap().WithZone("")
}

// subscriber is the address, or for IPv6 the start of its /64.
func subscriber(a netip.Addr) netip.Addr {
	if !a.Is6() {
		return a
	}
	p, err := a.Prefix(64)
	if err != nil {
		return a
	}
	return p.Addr()
}

// String is the address, for IPv6 the start of its /64.
func (p *Peer) String() string { return p.address.String() }

// Proxy reports whether the peer is one of Options.Proxies.
func (p *Peer) Proxy() bool { return p != nil && p.proxy }

type contextKey struct{}

// ConnContext is that of an http.Server on a Listener of a Table.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if own, ok := unwrap(c); ok {
		return context.WithValue(ctx, contextKey{}, own)
	}
	return ctx
}

// Of is the peer of a request's context; nil when there is none.
func Of(ctx context.Context) *Peer {
	if c, ok := ctx.Value(contextKey{}).(*conn); ok {
		return c.peer
	}
	return nil
}

// Known marks the connection of a request's context as one of a client that is served.
func Known(ctx context.Context) {
	if c, ok := ctx.Value(contextKey{}).(*conn); ok {
		c.Known()
	}
}
