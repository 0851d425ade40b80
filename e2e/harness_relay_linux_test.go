//go:build e2e

package e2e

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"sqsgate/internal/testcheck"
)

// relay passes TCP connections on to a target, and can drop their packets as a firewall does.
type relay struct {
	t       *testing.T
	address string
	target  string
	running sync.WaitGroup

	mu      sync.Mutex
	clients map[*net.TCPConn][]byte // the first bytes that each client has sent
	servers []net.Conn
	refused []byte // see dropCallsOf
	closed  bool
}

// greetingBytes is how much of a connection is searched for the name of the calling gateway.
const greetingBytes = 4096

func newRelay(t *testing.T, target string) *relay {
	t.Helper()
	return newRelayAt(t, "127.0.0.1:0", target)
}

func newRelayAt(t *testing.T, address, target string) *relay {
	t.Helper()
	lis, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address)))
	testcheck.Must(t, err)
	r := &relay{t: t, address: lis.Addr().String(), target: target, clients: make(map[*net.TCPConn][]byte)}
	r.running.Go(func() {
		for {
			client, err := lis.AcceptTCP()
			if err != nil {
				return
			}
			r.running.Go(func() { r.pass(client) })
		}
	})
	t.Cleanup(func() {
		_ = lis.Close() // nothing was written
		r.closeConnections()
		r.running.Wait()
	})
	return r
}

func (r *relay) closeConnections() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for client := range r.clients {
		_ = client.Close() // it may be closed already
	}
	for _, server := range r.servers {
		_ = server.Close() // likewise
	}
}

func (r *relay) pass(client *net.TCPConn) {
	defer func() { _ = client.Close() }() // the test judges by the gateways' responses
	server, err := new(net.Dialer).DialContext(r.t.Context(), "tcp", r.target)
	if err != nil {
		return
	}
	defer func() { _ = server.Close() }() // likewise
	if !r.add(client, server) {
		return
	}
	r.running.Go(func() {
		_, _ = io.Copy(client, server) // either end may close
		_ = client.Close()
	})
	buf := make([]byte, 64<<10)
	for {
		n, err := client.Read(buf)
		if err != nil {
			return
		}
		if !r.admit(client, buf[:n]) {
			continue
		}
		if _, err := server.Write(buf[:n]); err != nil {
			return
		}
	}
}

func (r *relay) add(client *net.TCPConn, server net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clients[client] = nil
	r.servers = append(r.servers, server)
	return !r.closed
}

// admit reports whether bytes of a client are passed on.
func (r *relay) admit(client *net.TCPConn, data []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.clients[client]) < greetingBytes {
		r.clients[client] = append(r.clients[client], data...)
	}
	return r.refused == nil || !bytes.Contains(r.clients[client], r.refused)
}

// dropCallsOf discards all that a gateway sends on the connections that it has opened, and will open. nil ends that,
// and closes all connections, because some have lost bytes.
func (r *relay) dropCallsOf(name []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refused = name
	if name != nil {
		return
	}
	for client := range r.clients {
		_ = client.Close() // it may be closed already
	}
}

// forget drops all further packets of the open connections, without an acknowledgement or a reset. New connections work.
// A socket filter does that without privileges.
func (r *relay) forget() {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	dropAll := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: 0}
	for client := range r.clients {
		raw, err := client.SyscallConn()
		testcheck.Must(r.t, err)
		err = raw.Control(func(fd uintptr) {
			testcheck.Must(r.t, unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &dropAll}))
		})
		if !errors.Is(err, net.ErrClosed) {
			testcheck.Must(r.t, err)
		}
	}
}
