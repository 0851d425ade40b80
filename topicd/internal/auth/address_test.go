package auth

import (
	"net"
	"net/netip"
	"testing"

	"google.golang.org/grpc/peer"
)

// wrappedAddr is an address as package ingress passes it on.
type wrappedAddr struct{ net.Addr }

// If all clients had one address, the failed logins of one would lock out the others.
func TestWrappedAddressesAreDistinguished(t *testing.T) {
	for remote, want := range map[string]string{"127.0.0.2:80": "127.0.0.2", "[2001:db8::1:2]:80": "2001:db8::"} {
		addr := wrappedAddr{net.TCPAddrFromAddrPort(netip.MustParseAddrPort(remote))}
		if got := remoteAddress(peer.NewContext(t.Context(), &peer.Peer{Addr: addr})); got.String() != want {
			t.Errorf("%s counts as %v, want %s", remote, got, want)
		}
	}
}
