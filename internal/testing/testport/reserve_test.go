package testport_test

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testport"
)

func TestReservedPortRefusesConnectionsAndAcceptsAListener(t *testing.T) {
	address := testport.Reserve(t)
	if _, err := new(net.Dialer).DialContext(t.Context(), "tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("connecting: %v, want a refused connection", err)
	}

	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", address)
	testcheck.Must(t, err)
	testcheck.Must(t, lis.Close())
}

// A dialer does not set SO_REUSEADDR, so it can bind only a port that is free.
func TestReservedPortIsInUse(t *testing.T) {
	reserved, err := net.ResolveTCPAddr("tcp", testport.Reserve(t))
	testcheck.Must(t, err)

	dialer := net.Dialer{LocalAddr: reserved}
	if _, err := dialer.DialContext(t.Context(), "tcp", testport.Reserve(t)); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("binding the port: %v, want an address in use", err)
	}
}
