//go:build e2e

package e2e

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// serve starts a gateway with the given flags and no others.
func (f *fleet) serve(name string, flags ...string) (*proc, error) {
	f.t.Helper()
	p, err := tryLaunch(f.t, name, &f.log, append([]string{"serve", "--ydb", f.dsn, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, flags...)...)
	if err == nil {
		f.t.Cleanup(p.kill)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.procs[name] = p
	}
	return p, err
}

// notReady returns why the gateway is not a member, or "" if it is one.
func (f *fleet) notReady(name string) string {
	f.t.Helper()
	var status struct {
		NotReady map[string]string `json:"not_ready"`
	}
	if err := f.api(name, "/readyz", &status); err != nil {
		f.t.Fatal(err)
	}
	return status.NotReady["gateways"]
}

// A gateway with a wrong address or secret, or without a peer port, takes no queue from a group.
func TestMisconfiguredGatewaysStayOut(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	// A listener of this test that never completes a handshake.
	mute, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = mute.Close() })
	const secret = "--peer-secret=a secret of gateways"
	cases := map[string]struct {
		flags  []string
		reason string
	}{
		"mute":     {[]string{secret, "--peer-advertise", mute.Addr().String()}, "its own advertised address"},
		"borrowed": {[]string{secret, "--peer-advertise", f.proc("a").addr.Peer}, `belongs to another process, gateway "a"`},
		"secret":   {[]string{"--peer-secret=another secret of gateways"}, "secret"},
	}
	done := make(chan error, len(cases))
	for name, c := range cases {
		go func() {
			_, err := f.serve(name, append(c.flags, "--peer-listen=127.0.0.1:0", "--peer-name=x"+name[:1])...)
			done <- err
		}()
	}
	if _, err := f.serve("standalone"); err == nil || !strings.Contains(err.Error(), "exit status 2") || !strings.Contains(f.log.String(), "--peer-listen: is required") {
		t.Errorf("a standalone gateway beside a group: %v", err)
	}
	for range cases {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	for name, c := range cases {
		testcheck.Eventually(t, 10*time.Second, fmt.Sprintf("%s reports %q", name, c.reason), func() bool { return strings.Contains(f.notReady(name), c.reason) })
	}
	f.agree(3)
}
