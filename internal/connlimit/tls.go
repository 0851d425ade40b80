package connlimit

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// closeNotifyTimeout bounds the wait to send close_notify. crypto/tls would wait 5 s for a client
// that does not read, and http.Server.Close closes one connection after the other.
const closeNotifyTimeout = 50 * time.Millisecond

// TLS configures a TLSListener.
type TLS struct {
	// Config must not offer HTTP/2, because the limits assume one request per connection at a time.
	Config *tls.Config
	// HandshakeTimeout bounds the whole handshake; 0 = no limit.
	HandshakeTimeout time.Duration
	// Failed, if set, is called for each failed handshake, on the goroutine of the connection.
	Failed func(remote net.Addr, err error)
}

// TLSListener wraps the listener of an http.Server with TLS and with the table's limits. A connection counts against
// the limits from the moment it is accepted, so connections that are still in their handshake count too.
func (t *Table) TLSListener(lis net.Listener, o TLS) net.Listener {
	return &tlsListener{listener{Listener: lis, table: t}, o}
}

type tlsListener struct {
	listener
	opts TLS
}

// Accept returns a connection whose handshake has not started.
func (l *tlsListener) Accept() (net.Conn, error) {
	c, err := l.accept()
	if err != nil {
		return nil, err
	}
	session := tls.Server(c.socket, l.opts.Config)
	c.Conn = session
	return &tlsConn{conn: c, session: session, opts: &l.opts}, nil
}

// tlsConn is a conn whose reads and writes pass through TLS. It wraps the *tls.Conn, rather than
// the reverse, so that conn.Read sees the reads of net/http.
type tlsConn struct {
	*conn
	session *tls.Conn
	opts    *TLS
}

// ConnectionState performs the handshake and returns its result. net/http calls it once, before the
// first read, to fill Request.TLS.
func (c *tlsConn) ConnectionState() tls.ConnectionState {
	if c.opts.HandshakeTimeout > 0 {
		_ = c.SetDeadline(time.Now().Add(c.opts.HandshakeTimeout)) // on a closed socket the handshake fails too
	}
	err := c.session.HandshakeContext(context.Background()) // the deadline bounds the handshake
	if err == nil {
		_ = c.SetDeadline(time.Time{}) // on a closed socket the next read fails
		return c.session.ConnectionState()
	}
	if plain, ok := errors.AsType[tls.RecordHeaderError](err); ok && plain.Conn != nil {
		rejectPlainHTTP(plain.Conn)
	}
	if c.opts.Failed != nil {
		c.opts.Failed(c.RemoteAddr(), err)
	}
	c.linger()
	return tls.ConnectionState{}
}

// rejectPlainHTTP tells a client without TLS what to change. Without the headers, clients do not show the text.
func rejectPlainHTTP(socket net.Conn) {
	const (
		head = "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n"
		hint = "This port requires TLS: use https://.\n"
	)
	_, _ = fmt.Fprintf(socket, head+hint, len(hint)) // best effort
}

// linger closes the socket after a failed handshake. It first discards what the client has already
// sent: closing with unread data resets the connection, and the client would not see the reason.
func (c *tlsConn) linger() {
	if half, ok := c.socket.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = c.socket.SetReadDeadline(time.Now().Add(500 * time.Millisecond)) // if this fails, the read fails too
		_, _ = io.CopyN(io.Discard, c.socket, 64<<10)                        // any outcome ends the wait
	}
	_ = c.socket.Close() // net/http sees the closed socket on its first read
}

// Close frees the connection's slot and closes it.
func (c *tlsConn) Close() error {
	abort := time.AfterFunc(closeNotifyTimeout, func() { _ = c.socket.Close() })
	defer abort.Stop()
	return c.conn.Close()
}

// unwrap returns the conn of a connection that a listener of a Table has accepted.
func unwrap(c net.Conn) (*conn, bool) {
	if secure, ok := c.(*tlsConn); ok {
		return secure.conn, true
	}
	own, ok := c.(*conn)
	return own, ok
}
