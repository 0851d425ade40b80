package peers

import (
	"context"
	"errors"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"sqsgate/internal/connlimit"
)

// handshaker implements the peer handshake as gRPC transport credentials, on top of TLS if configured.
type handshaker struct {
	opts  *Options
	inner credentials.TransportCredentials
	// ended is called with the result of each handshake, including TLS failures.
	ended func(net.Addr, error)
	// connected is called with each client connection that has completed the handshake.
	connected func(*countingConn)
}

func newHandshaker(o *Options, ended func(net.Addr, error)) *handshaker {
	g := &handshaker{opts: o, inner: insecure.NewCredentials(), ended: ended}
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
	conn     *countingConn
}

// AuthType implements credentials.AuthInfo.
func (caller) AuthType() string { return "sqsgate-peer" }

// ClientHandshake performs the client side of the handshake.
func (g *handshaker) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, _, err := g.inner.ClientHandshake(ctx, authority, raw)
	if err != nil {
		g.ended(raw.RemoteAddr(), err)
		return nil, nil, err
	}
	return g.handshake(ctx, conn, true)
}

// ServerHandshake performs the server side of the handshake.
func (g *handshaker) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, _, err := g.inner.ServerHandshake(raw)
	if err != nil {
		g.ended(raw.RemoteAddr(), reject("tls", "TLS: %v", err))
		return nil, nil, err
	}
	accepted, info, err := g.handshake(context.Background(), conn, false)
	if err == nil {
		connlimit.MarkAuthenticated(connlimit.ConnContext(context.Background(), raw))
	}
	return accepted, info, err
}

func (g *handshaker) handshake(ctx context.Context, conn net.Conn, client bool) (net.Conn, credentials.AuthInfo, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	other, err := handshake(conn, g.opts, client)
	g.ended(conn.RemoteAddr(), err)
	if err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	counted := &countingConn{Conn: conn}
	if client && g.connected != nil {
		g.connected(counted)
	}
	return counted, caller{credentials.CommonAuthInfo{SecurityLevel: g.level()}, other.Name, other.Instance, counted}, nil
}

func (g *handshaker) level() credentials.SecurityLevel {
	if g.opts.TLS != nil {
		return credentials.PrivacyAndIntegrity
	}
	return credentials.NoSecurity
}

// Info returns the protocol information of the underlying transport.
func (g *handshaker) Info() credentials.ProtocolInfo { return g.inner.Info() }

// Clone implements credentials.TransportCredentials.
func (g *handshaker) Clone() credentials.TransportCredentials {
	c := *g
	c.inner = g.inner.Clone()
	return &c
}

// OverrideServerName implements credentials.TransportCredentials. gRPC no longer calls it.
func (g *handshaker) OverrideServerName(string) error {
	return errors.New("peers: overriding the server name is not supported")
}
