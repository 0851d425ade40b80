package config

import (
	"net"
	"os"
	"strings"
	"time"
)

// Peer configures the connections between the gateways of a database.
type Peer struct {
	Listen     string `name:"listen" form:"address" placeholder:"HOST:PORT" help:"Listen address for other gateways (gRPC), not for clients. Enables multi-gateway mode. Requires --ydb. Default: standalone."`
	Advertise  string `name:"advertise" placeholder:"HOST:PORT" help:"Address that other gateways connect to. Default: --peer-listen, with the host name in place of a wildcard address."`
	Name       string `name:"name" placeholder:"NAME" help:"Unique name of this gateway. Keep it across restarts, so that the gateway gets its queues back. Default: the advertised address."`
	Secret     Secret `name:"secret" placeholder:"SECRET" help:"Shared secret for peer authentication (at least 16 bytes). Unless --peer-tls-ca is set, it is required on a non-loopback address, and if the SQS port requires access keys or client certificates."`
	SecretFile string `name:"secret-file" placeholder:"FILE" help:"File that contains the shared secret. During rotation, a second line holds another accepted secret."`
	TLSCert    string `name:"tls-cert" placeholder:"FILE" help:"PEM certificate chain for peer connections, as both server and client. Default: no TLS."`
	TLSKey     string `name:"tls-key" placeholder:"FILE" help:"PEM private key of --peer-tls-cert."`
	TLSCA      string `name:"tls-ca" placeholder:"FILE" help:"PEM CA certificates that verify other gateways (mutual TLS)."`

	SessionTimeout time.Duration `name:"session-timeout" default:"2.5s" help:"Timeout of the coordination session that keeps this gateway a member. Must exceed three round trips to the database. Also applies without --peer-listen."`
}

const (
	minPeerSecret   = 16
	maxPeerName     = 255
	maxPeerSecrets  = 2
	peerSecretBytes = 4096

	minSessionTimeout, maxSessionTimeout = 100 * time.Millisecond, 10 * time.Minute
)

// ClusterMode reports whether the gateway runs in multi-gateway mode.
func (g Gateway) ClusterMode() bool { return g.Peer.Listen != "" }

// Secrets returns the secrets of a resolved configuration, the current one first.
func (p Peer) Secrets() [][]byte {
	var list [][]byte
	for s := range strings.SplitSeq(string(p.Secret), "\n") {
		s = strings.TrimRight(s, "\r")
		if s != "" {
			list = append(list, []byte(s))
		}
	}
	return list
}

// resolved validates the settings and reads the secret file.
func (p Peer) resolved(embedded, needsCredential bool) (_ Peer, err error) {
	if d := p.SessionTimeout; d != 0 && (d < minSessionTimeout || d > maxSessionTimeout) {
		return p, invalid("peer-session-timeout", d.String(), "want %v to %v", minSessionTimeout, maxSessionTimeout)
	}
	if p.Listen == "" {
		return p, p.validateStandalone()
	}
	if err := listenAddress("peer-listen", p.Listen); err != nil {
		return p, err
	}
	if embedded {
		return p, invalid("peer-listen", p.Listen, "needs --ydb: multiple gateways need a shared topic server, such as sqsgate topicd")
	}
	if p.Advertise != "" && !dialable(p.Advertise) {
		return p, invalid("peer-advertise", p.Advertise, "want host:port")
	}
	if len(p.Name) > maxPeerName || strings.ContainsFunc(p.Name, func(r rune) bool { return r <= ' ' || r == 0x7f }) {
		return p, invalid("peer-name", p.Name, "want 1 to %d characters without spaces", maxPeerName)
	}
	if p.Secret != "" && p.SecretFile != "" {
		return p, invalid("peer-secret", "", "cannot be combined with --peer-secret-file")
	}
	if p.SecretFile != "" {
		if p.Secret, err = readSecret("peer-secret-file", p.SecretFile); err != nil {
			return p, err
		}
	}
	if err := p.secrets(); err != nil {
		return p, err
	}
	anonymous := p.Secret == "" && p.TLSCA == ""
	if anonymous && needsCredential {
		return p, invalid("peer-listen", p.Listen, "needs --peer-secret-file or --peer-tls-ca, because the SQS port requires access keys or client certificates")
	}
	if anonymous && !loopback(p.Listen) {
		return p, invalid("peer-listen", p.Listen, "needs --peer-secret-file or --peer-tls-ca, because it is not a loopback address")
	}
	return p, p.tls()
}

func (p Peer) secrets() error {
	list := p.Secrets()
	if len(list) > maxPeerSecrets {
		return invalid("peer-secret-file", p.SecretFile, "has %d secrets; at most %d are allowed", len(list), maxPeerSecrets)
	}
	for _, s := range list {
		switch {
		case string(s) == mask:
			return invalid("peer-secret", "", "the secret is the mask that sqsgate check prints")
		case len(s) < minPeerSecret || len(s) > peerSecretBytes:
			return invalid("peer-secret", "", "want %d to %d bytes", minPeerSecret, peerSecretBytes)
		}
	}
	return nil
}

func (p Peer) tls() error {
	for _, pair := range []struct{ key, value, needs, other string }{
		{"peer-tls-key", p.TLSKey, "--peer-tls-cert", p.TLSCert},
		{"peer-tls-cert", p.TLSCert, "--peer-tls-key", p.TLSKey},
		{"peer-tls-cert", p.TLSCert, "--peer-tls-ca", p.TLSCA},
		{"peer-tls-ca", p.TLSCA, "--peer-tls-cert", p.TLSCert},
	} {
		if pair.value != "" && pair.other == "" {
			return invalid(pair.key, pair.value, "needs %s", pair.needs)
		}
	}
	return nil
}

// validateStandalone rejects the settings that require --peer-listen.
func (p Peer) validateStandalone() error {
	for _, s := range []struct{ key, value string }{
		{"peer-advertise", p.Advertise},
		{"peer-name", p.Name},
		{"peer-secret", string(p.Secret)},
		{"peer-secret-file", p.SecretFile},
		{"peer-tls-cert", p.TLSCert},
		{"peer-tls-key", p.TLSKey},
		{"peer-tls-ca", p.TLSCA},
	} {
		if s.value != "" {
			return invalid(s.key, "", "needs --peer-listen")
		}
	}
	return nil
}

// dialable reports whether an address has a host and a port other than 0.
func dialable(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return false
	}
	return portNumber(port) && port != "0"
}

// AdvertisedAt returns the address that other gateways use to reach a listener at address, which
// may be a wildcard address.
func (p Peer) AdvertisedAt(address string) string {
	if p.Advertise != "" {
		return p.Advertise
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		if name, err := os.Hostname(); err == nil {
			host = name
		}
	}
	return net.JoinHostPort(host, port)
}
