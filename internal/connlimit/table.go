package connlimit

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

// Options configures a Table. The zero value has no limits.
type Options struct {
	// Port names the listener in its metric names.
	Port string
	// Connections bounds the open connections; 0 = no limit.
	Connections int
	// ConnectionsPerAddress bounds the open connections of one remote address;
	// 0 = no limit.
	ConnectionsPerAddress int
	// Proxies are addresses that forward the requests of many clients. They are exempt from
	// ConnectionsPerAddress.
	Proxies []netip.Prefix
	// EvictAnonymous makes a new connection at the total limit evict the oldest connection whose client has not been accepted
	// yet (see MarkAuthenticated). Idle connections then cannot lock clients out, however many addresses they come from.
	EvictAnonymous bool
	// AtLimit, unless nil, is called for each connection that a limit rejects or evicts, with that connection's
	// address and the limit's value. The Table is locked meanwhile, so the function must not block or use it.
	AtLimit func(client netip.Addr, limit int, perAddress bool)
	// Registerer registers the metrics; nil leaves them unregistered.
	Registerer prometheus.Registerer
}

// Table tracks the open connections of each remote address. It is safe for concurrent
// use.
type Table struct {
	opts     Options
	open     prometheus.Gauge
	rejected prometheus.Counter
	// begun and completed count the requests of all connections.
	begun, completed atomic.Int64

	mu          sync.Mutex
	all, own    int // connection limits, in total and per address; 0 = none
	connections int
	peers       map[netip.Addr]*Peer
	unknown     list.List // evictable *conn values, oldest first; used only with EvictAnonymous
}

// Peer is one remote address.
type Peer struct {
	address     netip.Addr
	proxy       bool
	connections int // guarded by Table.mu
}

// New returns a Table.
func New(o Options) *Table {
	f := promauto.With(o.Registerer) // a nil Registerer leaves the metrics unregistered
	return &Table{
		opts: o,
		open: f.NewGauge(prometheus.GaugeOpts{
			Name: "sqsgate_" + o.Port + "_connections", Help: "Open connections.",
		}),
		rejected: f.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_" + o.Port + "_refused_connections_total", Help: "Connections rejected or evicted because of the total or per-address connection limit.",
		}),
		peers: make(map[netip.Addr]*Peer),
		all:   o.Connections, own: o.ConnectionsPerAddress,
	}
}

// SetLimits replaces Options.Connections and ConnectionsPerAddress. Lowering a limit does not
// close existing connections.
func (t *Table) SetLimits(connections, perAddress int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = connections
	t.own = perAddress
}

func (o *Options) isProxy(a netip.Addr) bool {
	return slices.ContainsFunc(o.Proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// add registers a connection. It returns false if a limit is reached.
func (t *Table) add(c *conn) bool {
	exact := addressOf(c.RemoteAddr())
	key := subscriber(exact)
	proxy := t.opts.isProxy(exact)
	if proxy {
		key = exact // other addresses in its /64 need not be proxies
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[key]
	if p == nil {
		p = &Peer{address: key, proxy: proxy}
	}

	addressFull := t.own > 0 && !p.proxy && p.connections >= t.own
	tableFull := t.all > 0 && t.connections >= t.all
	if addressFull || (tableFull && !t.evictOldest()) {
		t.noteRejected(c, addressFull)
		return false
	}

	t.connections++
	t.open.Inc()
	p.connections++
	t.peers[key] = p
	c.peer = p
	if t.opts.EvictAnonymous {
		c.place = t.unknown.PushBack(c)
	}
	return true
}

// evictOldest closes the oldest connection that is not marked MarkAuthenticated. It returns false if there is none.
func (t *Table) evictOldest() bool {
	oldest := t.unknown.Front()
	if oldest == nil {
		return false
	}
	c, _ := oldest.Value.(*conn) // the list holds no other type
	t.noteRejected(c, false)
	t.removeLocked(c)
	_ = c.socket.Close() // the server notices on its next read or write
	return true
}

// noteRejected reports a connection that the total or the per-address limit closes. The caller holds t.mu.
func (t *Table) noteRejected(c *conn, perAddress bool) {
	t.rejected.Inc()
	if t.opts.AtLimit == nil {
		return
	}

	limit := t.all
	if perAddress {
		limit = t.own
	}
	t.opts.AtLimit(addressOf(c.socket.RemoteAddr()), limit, perAddress)
}

func (t *Table) remove(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.removeLocked(c)
}

// removeLocked stops counting a connection against the limits. It is idempotent, and the caller holds t.mu.
func (t *Table) removeLocked(c *conn) {
	if c.gone {
		return
	}
	c.gone = true
	t.protect(c)
	t.connections--
	t.open.Dec()
	c.peer.connections--
	if c.peer.connections == 0 {
		delete(t.peers, c.peer.address)
	}
}

// protect exempts a connection from eviction. t.mu is held.
func (t *Table) protect(c *conn) {
	if c.place != nil {
		t.unknown.Remove(c.place)
		c.place = nil
	}
}

// addressOf returns the IP address of a. All non-TCP addresses map to the zero Addr and share one limit.
func addressOf(a net.Addr) netip.Addr {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	return tcp.AddrPort().Addr().Unmap().WithZone("")
}

// subscriber returns the address, or for IPv6 the start of its /64.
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

// String returns the address, or for IPv6 the start of its /64.
func (p *Peer) String() string { return p.address.String() }

// Proxy reports whether the peer is one of Options.Proxies.
func (p *Peer) Proxy() bool { return p != nil && p.proxy }

type contextKey struct{}

// ConnContext is the http.Server.ConnContext hook for a Table's listener.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if own, ok := unwrap(c); ok {
		return context.WithValue(ctx, contextKey{}, own)
	}
	return ctx
}

// Of returns the Peer of a request's context, or nil if it has none.
func Of(ctx context.Context) *Peer {
	if c, ok := ctx.Value(contextKey{}).(*conn); ok {
		return c.peer
	}
	return nil
}

// MarkAuthenticated marks the request's connection as belonging to an accepted client; see Options.EvictAnonymous.
func MarkAuthenticated(ctx context.Context) {
	if c, ok := ctx.Value(contextKey{}).(*conn); ok {
		c.MarkAuthenticated()
	}
}
