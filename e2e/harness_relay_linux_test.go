//go:build e2e

package e2e

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"sqsgate/internal/testing/testcheck"
)

// relay passes TCP connections on to a target, and can drop their packets as a firewall does.
type relay struct {
	t        *testing.T
	address  string
	listener *net.TCPListener
	running  sync.WaitGroup
	paused   sync.RWMutex // locked while no bytes are passed on

	mu      sync.Mutex
	target  string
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

// listenFilterable opens a listener whose sockets accept a filter.
func listenFilterable(t *testing.T, address string) *net.TCPListener {
	t.Helper()
	var config net.ListenConfig
	config.SetMultipathTCP(false) // Such a socket accepts no filter.
	opened, err := config.Listen(t.Context(), "tcp", address)
	testcheck.Must(t, err)
	lis, _ := opened.(*net.TCPListener)
	return lis
}

func newRelayAt(t *testing.T, address, target string) *relay {
	t.Helper()
	lis := listenFilterable(t, address)

	r := &relay{t: t, address: lis.Addr().String(), target: target, listener: lis, clients: make(map[*net.TCPConn][]byte)}
	r.running.Go(func() {
		for {
			client, err := lis.AcceptTCP()
			if err != nil {
				return
			}
			r.running.Go(func() { r.pass(client) })
		}
	})
	t.Cleanup(r.kill)
	return r
}

// kill closes the port and all connections. It is idempotent.
func (r *relay) kill() {
	_ = r.listener.Close() // nothing was written
	r.closeConnections()
	r.running.Wait()
}

// redirect passes new connections to another target, as a changed DNS name does.
func (r *relay) redirect(target string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.target = target
}

// pause holds all bytes until resume is called. As for a stopped process, the kernel still acknowledges them.
func (r *relay) pause() (resume func()) {
	r.paused.Lock()
	resume = sync.OnceFunc(r.paused.Unlock)
	r.t.Cleanup(resume)
	return resume
}

// pausable is a connection whose writes wait while its relay is paused.
type pausable struct {
	relay *relay
	conn  net.Conn
}

func (p pausable) Write(data []byte) (int, error) {
	p.relay.paused.RLock()
	defer p.relay.paused.RUnlock()
	return p.conn.Write(data)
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
	r.mu.Lock()
	target := r.target
	r.mu.Unlock()
	server, err := new(net.Dialer).DialContext(r.t.Context(), "tcp", target)
	if err != nil {
		return
	}
	defer func() { _ = server.Close() }() // likewise
	if !r.add(client, server) {
		return
	}
	r.running.Go(func() {
		_, _ = io.Copy(pausable{r, client}, server) // either end may close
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
		if _, err := (pausable{r, server}).Write(buf[:n]); err != nil {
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
func (r *relay) forget() {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for client := range r.clients {
		r.dropPackets(client)
	}
}

// powerOff silently drops all further packets, of open connections and of new ones.
func (r *relay) powerOff() {
	r.t.Helper()
	r.dropPackets(r.listener)
	r.forget()
}

// dropPackets discards all that a socket receives. The test must begin with requireSocketFilters.
func (r *relay) dropPackets(socket syscall.Conn) {
	r.t.Helper()
	if err := attachDropFilter(socket); !errors.Is(err, net.ErrClosed) {
		testcheck.Must(r.t, err)
	}
}

// requireSocketFilters skips the test if the process may not filter the packets of a TCP socket.
func requireSocketFilters(t *testing.T) {
	t.Helper()
	listener := listenFilterable(t, "127.0.0.1:0")
	err := attachDropFilter(listener)
	testcheck.Must(t, listener.Close())
	if errors.Is(err, unix.EPERM) {
		t.Skip("the test drops TCP packets, for which this kernel requires CAP_NET_ADMIN; see TESTING.md#privileges")
	}
	testcheck.Must(t, err)
}

func attachDropFilter(socket syscall.Conn) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}

	dropAll := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: 0}
	var attachErr error
	err = raw.Control(func(fd uintptr) {
		attachErr = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &dropAll})
	})
	return errors.Join(err, attachErr)
}
