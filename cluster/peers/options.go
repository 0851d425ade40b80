package peers

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// minSecret is the minimum length of a secret, in bytes.
	minSecret = 16
	// maxSecrets is the maximum number of secrets; two are in use during rotation.
	maxSecrets = 2
	// maxInstance bounds Options.Instance, in bytes.
	maxInstance = 64
)

// Options configures a Server or Conns.
type Options struct {
	// Database and StateRoot identify the deployment. Peers with other values are rejected.
	Database, StateRoot string
	// Name identifies this gateway in the logs of its peers.
	Name string
	// Instance identifies this process to [Probe]. It has at most 64 bytes.
	Instance []byte
	// Min and Max are the inclusive range of protocol versions that this gateway supports.
	Min, Max uint32
	// Secrets that the gateways share: the first one is in use, a second one is being
	// introduced or withdrawn. Without any, every connection is accepted.
	Secrets [][]byte
	// TLS is nil for plaintext connections. Its ClientAuth decides whether a server requires client certificates.
	TLS *tls.Config
	// Dial opens the connections to other gateways; nil = over TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Logger; nil discards.
	Logger *slog.Logger
	// Registerer of the metrics; nil keeps them unregistered.
	Registerer prometheus.Registerer
}

func (o *Options) validate() error {
	switch {
	case o.Database == "" || o.StateRoot == "" || o.Name == "":
		return errors.New("peers: no database, state root or name given")
	case len(o.Instance) > maxInstance:
		return fmt.Errorf("peers: the instance has %d bytes, at most %d are allowed", len(o.Instance), maxInstance)
	case o.Min == 0 || o.Min > o.Max:
		return errors.New("peers: invalid protocol range")
	case len(o.Database)+len(o.StateRoot)+len(o.Name) > maxHandshakeMessage/2:
		return errors.New("peers: database, state root and name are too long")
	}
	return checkSecrets(o.Secrets)
}

// checkSecrets checks the number and the lengths of the secrets.
func checkSecrets(secrets [][]byte) error {
	if len(secrets) > maxSecrets {
		return fmt.Errorf("%d secrets are given, at most %d are allowed", len(secrets), maxSecrets)
	}
	for i, s := range secrets {
		if len(s) < minSecret {
			return fmt.Errorf("secret %d has %d bytes, fewer than %d", i+1, len(s), minSecret)
		}
	}
	return nil
}

func (o *Options) dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if o.Dial != nil {
		return o.Dial(ctx, address)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

func (o *Options) logger() *slog.Logger {
	return cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
}
