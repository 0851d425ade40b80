package peers

import (
	"context"
	"errors"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// greeter is the greeting as gRPC's transport credentials, within those of TLS if there is any.
type greeter struct {
	opts  *Options
	inner credentials.TransportCredentials
	// ended is told how each greeting has ended, that of TLS included.
	ended func(net.Addr, error)
	// met is given the connections of a client that have been greeted.
	met func(*heardConn)
}

func newGreeter(o *Options, ended func(net.Addr, error)) *greeter {
	g := &greeter{opts: o, inner: insecure.NewCredentials(), ended: ended}
	if o.TLS != nil {
		g.inner = credentials.NewTLS(o.TLS)
	}
	return g
}

// caller is the other side of a connection.
type caller struct {
	credentials.CommonAuthInfo
	name     string
	instance []byte
	conn     *heardConn
}

// AuthType is that of gRPC.
func (caller) AuthType() string { return "sqsgate-peer" }

// ClientHandshake greets a server.
func (g *greeter) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, _, err := g.inner.ClientHandshake(ctx, authority, raw)
	if err != nil {
		g.ended(raw.RemoteAddr(), err)
		return nil, nil, err
	}
	return g.greet(ctx, conn, true)
}

// knowable is a connection of a listener that tells strangers from others.
type knowable interface{ Known() }

// ServerHandshake greets a client.
func (g *greeter) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, _, err := g.inner.ServerHandshake(raw)
	if err != nil {
		g.ended(raw.RemoteAddr(), refuse("tls", "TLS: %v", err))
		return nil, nil, err
	}
	greeted, info, err := g.greet(context.Background(), conn, false)
	if c, ok := raw.(knowable); ok && err == nil {
		c.Known()
	}
	return greeted, info, err
}

func (g *greeter) greet(ctx context.Context, conn net.Conn, client bool) (net.Conn, credentials.AuthInfo, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	other, err := greet(conn, g.opts, client)
	g.ended(conn.RemoteAddr(), err)
	if err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	heard := &heardConn{Conn: conn}
	if client && g.met != nil {
		g.met(heard)
	}
	return heard, caller{credentials.CommonAuthInfo{SecurityLevel: g.level()}, other.Name, other.Instance, heard}, nil
}

func (g *greeter) level() credentials.SecurityLevel {
	if g.opts.TLS != nil {
		return credentials.PrivacyAndIntegrity
	}
	return credentials.NoSecurity
}

// Info is that of the transport below.
func (g *greeter) Info() credentials.ProtocolInfo { return g.inner.Info() }

// Clone is that of gRPC.
func (g *greeter) Clone() credentials.TransportCredentials {
	c := *g
	c.inner = g.inner.Clone()
	return &c
}

// OverrideServerName is that of gRPC, which does not use it any more.
func (g *greeter) OverrideServerName(string) error {
	return errors.New("peers: the server's name is not to be overridden")
}
