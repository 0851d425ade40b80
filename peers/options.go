package peers

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// minSecret is how many bytes a secret has at least.
	minSecret = 16
	// maxSecrets is how many are in use at a time: two while they are changed.
	maxSecrets = 2
	// maxInstance bounds Options.Instance, in bytes.
	maxInstance = 64
)

// Options of a Server and of Conns.
type Options struct {
	// Database and StateRoot tell the gateways of one database from those of others.
	Database, StateRoot string
	// Name of this gateway, for the logs of others.
	Name string
	// Instance identifies this process to [Probe]. It has at most 64 bytes.
	Instance []byte
	// Min and Max are the protocols that this gateway speaks, both ends included.
	Min, Max uint32
	// Secrets that the gateways share: the first one is in use, a second one is being
	// introduced or withdrawn. Without any, every connection is accepted.
	Secrets [][]byte
	// TLS is nil for plain connections. A server asks for client certificates where it says so.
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
		return errors.New("peers: no protocol given")
	case len(o.Database)+len(o.StateRoot)+len(o.Name) > maxGreeting/2:
		return errors.New("peers: database, state root and name are too long")
	}
	return checkSecrets(o.Secrets)
}

// checkSecrets reports whether secrets can be used.
func checkSecrets(secrets [][]byte) error {
	if len(secrets) > maxSecrets {
		return fmt.Errorf("%d secrets are given, %d can be in use", len(secrets), maxSecrets)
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
	if o.Logger == nil {
		return slog.New(slog.DiscardHandler)
	}
	return o.Logger
}
