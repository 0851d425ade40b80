package peers

import (
	"bytes"
	"context"
	"fmt"
	"net"
)

// Probe opens a new connection to address, completes the handshake and closes the connection. It
// returns an error unless the process there has the given [Options.Instance]. It takes at most 6 s.
func Probe(ctx context.Context, o Options, address string, instance []byte) error {
	if err := o.validate(); err != nil {
		return err
	}
	raw, err := o.dial(ctx, address)
	if err != nil {
		return err
	}
	defer raw.Close() //nolint:errcheck // nothing was written that matters
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	_, info, err := newHandshaker(&o, func(net.Addr, error) {}).ClientHandshake(ctx, address, raw)
	if err != nil {
		return err
	}
	if other, _ := info.(caller); !bytes.Equal(other.instance, instance) {
		return fmt.Errorf("the address belongs to another process, gateway %.64q", other.name)
	}
	return nil
}
