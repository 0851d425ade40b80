package testpipe

import (
	"context"
	"fmt"
	"net"
	"sync"
)

// Listener is a net.Listener of connections in memory.
type Listener struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

// Listen returns a Listener. In a synctest bubble, it must be called in the bubble.
func Listen() *Listener {
	return &Listener{conns: make(chan net.Conn), done: make(chan struct{})}
}

// Accept waits for the next Dial.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close ends Accept and Dial. Connections stay open.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

// Addr returns an empty address.
func (l *Listener) Addr() net.Addr { return &net.TCPAddr{} }

// Dial returns a connection once Accept has taken its other end.
func (l *Listener) Dial(ctx context.Context) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case l.conns <- server:
		return client, nil
	case <-l.done:
		return nil, fmt.Errorf("%w: the listener is closed", net.ErrClosed)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
