package testport

import (
	"net"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// Reserve returns a loopback address that refuses connections until the test listens on it. Until the test ends,
// the system assigns its port to no other socket.
//
// An accepted connection outlives its listener and keeps the port in use. A new listener can still name the port,
// because Go sets SO_REUSEADDR.
func Reserve(t testing.TB) string {
	t.Helper()
	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	testcheck.Must(t, err)
	defer func() { testcheck.Must(t, lis.Close()) }()
	address := lis.Addr().String()

	dialed, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, dialed.Close()) })

	accepted, err := lis.Accept()
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, accepted.Close()) })

	return address
}
