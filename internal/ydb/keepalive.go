package ydb

import (
	"context"
	"fmt"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
)

// A NAT or firewall can forget a connection without telling either end. Replacing a session does not help then,
// because the new session uses the same connection. So the connection itself has to end, and sooner than a session
// gives up. The operating system does that: it probes an idle connection, and closes any connection whose packets go
// unacknowledged. All dead connections therefore end at the same time, whether they are in use or not.
// TIMEOUTS.md has the resulting times.

const (
	// deadAfter is how long a connection may go without a TCP acknowledgement. It allows for three TCP probes, and is
	// below ResponseTimeout.
	deadAfter = 4 * time.Second
	// tcpProbeInterval is the idle time before each TCP probe.
	tcpProbeInterval = time.Second
	// pingInterval is the idle time before an HTTP/2 ping, which also tests the far side of a TCP proxy. YDB
	// permits any interval, but the gRPC client permits no shorter one.
	pingInterval = 10 * time.Second
)

// keepaliveOption makes gRPC ping idle connections. On Linux, gRPC also applies the timeout to unacknowledged
// data, as TCP_USER_TIMEOUT.
func keepaliveOption() grpc.DialOption {
	return grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingInterval, Timeout: deadAfter, PermitWithoutStream: true})
}

// withTCPProbes is transport credentials that turn on TCP keepalive probes. A dialer could do that too,
// but with a custom dialer, gRPC would ignore HTTPS_PROXY.
type withTCPProbes struct {
	credentials.TransportCredentials
}

func (c withTCPProbes) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if tcp, ok := raw.(*net.TCPConn); ok {
		err := tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable:   true,
			Idle:     tcpProbeInterval,
			Interval: tcpProbeInterval,
			Count:    int(deadAfter/tcpProbeInterval) - 1,
		})
		if err != nil {
			return nil, nil, fmt.Errorf("enabling TCP keepalive: %w", err)
		}
	}
	return c.TransportCredentials.ClientHandshake(ctx, authority, raw)
}

func (c withTCPProbes) Clone() credentials.TransportCredentials {
	return withTCPProbes{c.TransportCredentials.Clone()}
}
