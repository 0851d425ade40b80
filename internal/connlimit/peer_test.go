package connlimit

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
)

// addresses is a listener that returns one connection from each of these addresses, in order.
type addresses struct {
	net.Listener
	left   []string
	closed []string
}

type from struct {
	net.Conn
	lis    *addresses
	remote string
}

func (f from) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(f.remote), 1))
}

func (f from) Close() error {
	f.lis.closed = append(f.lis.closed, f.remote)
	return nil
}

func (a *addresses) Accept() (net.Conn, error) {
	if len(a.left) == 0 {
		return nil, net.ErrClosed
	}
	next := a.left[0]
	a.left = a.left[1:]
	return from{lis: a, remote: next}, nil
}

func TestConnections(t *testing.T) {
	table := New(Options{Connections: 5, ConnectionsPerAddress: 2, Proxies: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}})
	lis := &addresses{left: []string{
		"10.0.0.1", "::ffff:10.0.0.1", "10.0.0.1", // the third is one too many
		"2001:db8::1", "2001:db8::ffff", "2001:db8:0:0:1::1", // one subscriber
	}}
	accept := func() net.Conn {
		t.Helper()
		c, err := table.Listener(lis).Accept()
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	first := accept()
	for range 3 {
		accept()
	}
	if _, err := table.Listener(lis).Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after the last: %v", err)
	}
	if len(lis.closed) != 2 || lis.closed[0] != "10.0.0.1" || lis.closed[1] != "2001:db8:0:0:1::1" {
		t.Errorf("refused were %v", lis.closed)
	}
	lis.left = []string{"10.1.0.9", "10.1.0.9"} // beyond 5 in all
	accept()
	if _, err := table.Listener(lis).Accept(); !errors.Is(err, net.ErrClosed) || len(lis.closed) != 3 {
		t.Errorf("beyond all: %v, closed %v", err, lis.closed)
	}
	// A slot is freed only once.
	if err := errors.Join(first.Close(), first.Close()); err != nil {
		t.Error(err)
	}
	lis.left = []string{"10.0.0.1", "10.0.0.1"}
	accept()
	if _, err := table.Listener(lis).Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after one was closed twice: %v", err)
	}
	if table.connections != 5 || len(table.peers) != 3 {
		t.Errorf("%d connections of %d peers are counted", table.connections, len(table.peers))
	}
}

// New connections evict those that are not marked MarkAuthenticated, oldest first.
func TestUnauthenticatedConnectionsAreEvicted(t *testing.T) {
	table := New(Options{Connections: 3, ConnectionsPerAddress: 2, EvictAnonymous: true})
	lis := &addresses{left: []string{"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.4", "10.0.0.4", "10.0.0.5"}}
	next := func() net.Conn {
		t.Helper()
		c, err := table.Listener(lis).Accept()
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	MarkAuthenticated(ConnContext(t.Context(), next()))
	second := next()
	next() // the third
	next() // in place of the second
	next() // in place of the third
	if want := []string{"10.0.0.2", "10.0.0.3"}; !slices.Equal(lis.closed, want) {
		t.Fatalf("closed were %v, want %v", lis.closed, want)
	}
	// A connection over its per-address limit evicts no other.
	MarkAuthenticated(ConnContext(t.Context(), next()))
	if want := []string{"10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.4"}; !slices.Equal(lis.closed, want) {
		t.Fatalf("closed were %v, want %v", lis.closed, want)
	}
	if err := second.Close(); err != nil || table.connections != 3 {
		t.Errorf("after a late close: %v, %d connections", err, table.connections)
	}
}

// A proxy has no limit per address.
func TestProxy(t *testing.T) {
	table := New(Options{ConnectionsPerAddress: 1, Proxies: []netip.Prefix{netip.MustParsePrefix("fd00::1/128")}})
	lis := &addresses{left: []string{"fd00::1", "fd00::1", "fd00::2", "fd00::3"}}
	for range 3 {
		if _, err := table.Listener(lis).Accept(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := table.Listener(lis).Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the neighbour of the proxy's neighbour: %v", err)
	}
}

func TestOf(t *testing.T) {
	table := New(Options{Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/32")}})
	for remote, proxy := range map[string]bool{"10.0.0.1": true, "10.0.0.2": false} {
		c, err := table.Listener(&addresses{left: []string{remote}}).Accept()
		if err != nil {
			t.Fatal(err)
		}
		if p := Of(ConnContext(t.Context(), c)); p == nil || p.Proxy() != proxy {
			t.Errorf("the peer of %s is %+v", remote, p)
		}
	}
	if Of(t.Context()).Proxy() {
		t.Error("nobody is a proxy")
	}
}

func TestSetLimits(t *testing.T) {
	table := New(Options{Connections: 1, ConnectionsPerAddress: 1})
	add := func(address string) bool { return table.add(&conn{Conn: from{remote: address}}) }
	if !add("10.0.0.1") || add("10.0.0.2") {
		t.Error("want one connection")
	}
	table.SetLimits(3, 2)
	if !add("10.0.0.1") || add("10.0.0.1") || !add("10.0.0.2") || add("10.0.0.3") {
		t.Error("want three connections, two of one address")
	}
	table.SetLimits(0, 0)
	if !add("10.0.0.1") {
		t.Error("want no limit")
	}
}
