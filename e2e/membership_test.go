//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/internal/testcheck"
	"sqsgate/members"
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

// A gateway creates no queue and is not ready while one of the previous version writes heartbeats.
func TestUpgradeWaitsForEarlierGateways(t *testing.T) {
	t.Parallel()
	f, _ := newEmptyFleet(t)
	leave := writeHeartbeats(t, f.dsn)

	if _, err := f.serve("new", "--request-timeout=1s"); err != nil {
		t.Fatal(err)
	}
	if why := f.notReady("new"); !strings.Contains(why, `earlier version have stopped: ["old"]`) {
		t.Errorf("not ready because of %q", why)
	}
	create := func() error {
		_, err := f.at("new").CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: aws.String("q")})
		return err
	}
	if err := create(); err == nil || !strings.Contains(err.Error(), "ServiceUnavailable") {
		t.Errorf("CreateQueue beside an earlier version: %v", err)
	}
	leave()
	testcheck.Eventually(t, 20*time.Second, "the gateway serves", func() bool { return f.notReady("new") == "" && create() == nil })
}

// writeHeartbeats imitates a gateway of the previous version, until leave is called.
func writeHeartbeats(t *testing.T, dsn string) (leave func()) {
	t.Helper()
	const log = "/local/sqsgate/gateways"
	driver, err := sdk.Open(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = driver.Close(context.Background()) })
	if err := driver.Scheme().MakeDirectory(t.Context(), "/local/sqsgate"); err != nil {
		t.Fatal(err)
	}
	if err := driver.Topic().Create(t.Context(), log); err != nil {
		t.Fatal(err)
	}
	writer, err := driver.Topic().StartWriter(log, topicoptions.WithWriterWaitServerAck(true), topicoptions.WithWriterCodec(topictypes.CodecRaw))
	if err != nil {
		t.Fatal(err)
	}
	write := func(kind members.Kind) {
		data, err := members.Record{Kind: kind, Member: members.ID{1}, Name: "old", Peer: "old:1", Protocols: members.Protocols{Min: 2, Max: 2}}.Append(nil)
		if err == nil {
			err = writer.Write(context.Background(), topicwriter.Message{Data: strings.NewReader(string(data))})
		}
		if err != nil {
			t.Error(err)
		}
	}
	write(members.Join)
	ctx, cancel := context.WithCancel(t.Context())
	left := make(chan struct{})
	go func() {
		defer close(left)
		tick := time.NewTicker(200 * time.Millisecond)
		defer tick.Stop()
		for ; ctx.Err() == nil; <-tick.C {
			write(members.Beat)
		}
		write(members.Leave)
	}()
	leave = func() {
		cancel()
		<-left
	}
	t.Cleanup(leave)
	return leave
}
