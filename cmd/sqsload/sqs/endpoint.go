package sqs

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"syscall"
)

// ErrRemote means that the endpoint is not a loopback address and remote endpoints are not allowed.
var ErrRemote = errors.New("not a loopback address; a load against another machine needs --allow-remote")

// Endpoint is where requests go, whatever host a queue's URL names.
type Endpoint struct {
	host    string // value of the Host header
	address string // host:port
	tls     bool
	remote  bool        // other machines are allowed
	config  *tls.Config // nil: the system's roots and no client certificate

	through func(context.Context) (net.Conn, error) // nil: the network
}

// Through returns a copy of the endpoint that connects with dial.
func (e Endpoint) Through(dial func(context.Context) (net.Conn, error)) Endpoint {
	e.through = dial
	return e
}

// WithTLS returns the endpoint with the configuration that is used if its scheme is https.
func (e Endpoint) WithTLS(config *tls.Config) Endpoint {
	e.config = config
	return e
}

// ParseEndpoint parses http[s]://host[:port]. Unless allowRemote is set, the endpoint connects only to
// loopback addresses.
func ParseEndpoint(raw string, allowRemote bool) (Endpoint, error) {
	u, err := url.Parse(raw)
	if err != nil {
		return Endpoint{}, fmt.Errorf("endpoint %q: %w", raw, err)
	}
	if (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" {
		return Endpoint{}, fmt.Errorf("endpoint %q: want http://host:port or https://host:port", raw)
	}
	hasPath := u.Path != "" && u.Path != "/"
	if hasPath || u.RawQuery != "" || u.User != nil {
		return Endpoint{}, fmt.Errorf("endpoint %q: want no path, query or user", raw)
	}
	port := u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	return Endpoint{
		host:    u.Host,
		address: net.JoinHostPort(u.Hostname(), port),
		tls:     u.Scheme == "https",
		remote:  allowRemote,
	}, nil
}

// String is the endpoint as a URL.
func (e Endpoint) String() string {
	if e.tls {
		return "https://" + e.host
	}
	return "http://" + e.host
}

// OnlyLoopback is a net.Dialer Control function that rejects non-loopback addresses. It runs after
// name resolution, because a name may resolve to any address.
func OnlyLoopback(_, address string, _ syscall.RawConn) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil || !at.Addr().Unmap().IsLoopback() {
		return ErrRemote
	}
	return nil
}

// Dial connects to the endpoint, with TLS where its scheme says so. It returns an error
// with ErrRemote for an address that is not allowed.
func (e Endpoint) Dial(ctx context.Context) (net.Conn, error) {
	if e.through != nil {
		return e.through(ctx)
	}
	dialer := net.Dialer{}
	if !e.remote {
		dialer.Control = OnlyLoopback
	}
	if e.tls {
		config := cmp.Or(e.config.Clone(), new(tls.Config))
		config.NextProtos = []string{"http/1.1"}
		secure := tls.Dialer{NetDialer: &dialer, Config: config}
		return secure.DialContext(ctx, "tcp", e.address)
	}
	return dialer.DialContext(ctx, "tcp", e.address)
}
