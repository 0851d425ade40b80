package connlimit

import (
	"container/list"
	"net"
	"sync/atomic"
)

// Listener wraps lis so that it enforces the Table's limits.
func (t *Table) Listener(lis net.Listener) net.Listener { return &listener{Listener: lis, table: t} }

type listener struct {
	net.Listener
	table *Table
}

// Accept closes connections over the limits and continues. A rejected client thus fails
// immediately instead of waiting in the listen backlog.
func (l *listener) Accept() (net.Conn, error) {
	c, err := l.accept()
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (l *listener) accept() (*conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if own := (&conn{Conn: c, socket: c, table: l.table}); l.table.add(own) {
			return own, nil
		}
		_ = c.Close() // nothing was written
	}
}

type conn struct {
	net.Conn      // socket, or the TLS session on it
	socket        net.Conn
	table         *Table
	peer          *Peer
	authenticated atomic.Bool
	active        atomic.Bool   // a request is in flight
	unwatched     atomic.Bool   // see Unwatched
	place         *list.Element // entry in the list of evictable connections, or nil; guarded by Table.mu
	gone          bool          // guarded by Table.mu
}

// MarkAuthenticated marks the connection as belonging to an accepted client, which protects it from eviction.
func (c *conn) MarkAuthenticated() {
	if c.authenticated.Load() || c.authenticated.Swap(true) {
		return
	}
	c.table.mu.Lock()
	defer c.table.mu.Unlock()
	c.table.protect(c)
}

// Close frees the connection's slot and closes it.
func (c *conn) Close() error {
	c.table.remove(c)
	return c.Conn.Close()
}

// CloseWrite half-closes the connection, which net/http does before it closes a connection
// whose client is still sending.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
