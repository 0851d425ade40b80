//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
)

// sameLevelRelease returns the binary of the latest release, which Upgrading promises to be interchangeable with this version.
func sameLevelRelease(t *testing.T) string {
	t.Helper()
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own")
	}
	if latestRelease.level != format.Latest {
		t.Fatal("the format level has risen, so docs/upgrading.md must no longer promise a step back without a backup")
	}
	return releasedBinary(t, latestRelease.commit)
}

// TestRollingStepBack replaces three gateways of the latest release one at a time, and then puts them back, under load.
// Every message must arrive once and in order. Leases, deletes and deduplication IDs must outlast each replacement.
func TestRollingStepBack(t *testing.T) {
	released := sameLevelRelease(t)
	t.Parallel()
	d := newGatewaysOf(t, released)
	a := d.Actions(t, jsonProtocol)
	sharded := attributes{"VisibilityTimeout": "600", "YdbShards": "3"} // one at each gateway
	groupScope := attributes{"DeduplicationScope": "messageGroup"}

	ledger := createSNSTopic(t, d.SNS(t), "ledger.fifo", nil)
	subscribed := a.Create(t, "subscribed", sharded) // A standard queue would show a repeated delivery.
	ledger.subscribe(subscribed, attributes{"RawMessageDelivery": "true"})
	retried := a.Create(t, "retried.fifo", sharded, groupScope)
	stopLedger := publishGroups(ledger, 2)
	stopRetries := sendTwice(t, retried)

	var queues []*splitQueue
	for round, next := range []string{binary, released} {
		name := fmt.Sprintf("held-%d.fifo", round) // Each version creates one.
		queues = append(queues, &splitQueue{Queue: a.Create(t, name, sharded, groupScope), t: t, topic: name})

		for i := range 3 {
			for _, q := range queues {
				q.sendAndDelete()
				q.sendToGroups(fmt.Sprint("leased-", q.rounds))
				q.held = q.ReceiveAll(splitQueueGroups)
			}

			d.replaceMember(t, i, next)

			for _, q := range queues {
				q.wantDeduplicated()
				want := [3]string{"0", fmt.Sprint(splitQueueGroups), "0"}
				testcheck.Eventually(t, time.Minute, "only the leases in "+q.topic, func() bool { return q.Counts() == want })
				q.WantNone(0)
				q.Delete(q.held...)
			}
		}
	}

	for q, counts := range map[*Queue][]int{subscribed: stopLedger(), retried: stopRetries()} {
		t.Logf("%s must have %v", *q.URL, counts)
		wantPublished(t, q, counts, 1)
		q.WantNone(0)
	}
}

// TestStepBackOnOneDataDirectory lets the latest release and this version take turns on a data directory, after
// a graceful stop and after a kill.
func TestStepBackOnOneDataDirectory(t *testing.T) {
	released := sameLevelRelease(t)
	t.Parallel()
	d := &Deployment{t: t, dataDir: filepath.Join(t.TempDir(), "data")}
	t.Cleanup(func() {
		d.Kill()
		if t.Failed() {
			t.Logf("gateway log:\n%s", &d.gatewayLog)
		}
	})

	var held types.Message
	for turn, program := range []string{released, binary, released, binary, released} {
		command := append([]string{program}, d.command()...)
		d.set(&d.gateway, succeed(launchCommand(t, "gateway", &d.gatewayLog, command...))(t))
		q := d.Actions(t, jsonProtocol).Create(t, "kept.fifo", attributes{"VisibilityTimeout": "600"})
		send := func(n int) *string { return q.Send(fmt.Sprint(n), inGroup("g", fmt.Sprint(n))).MessageId }

		if turn == 0 {
			send(0)
		} else {
			wantEqual(t, "MessageId of a repeated send", *send(turn - 1), *held.MessageId)
			q.WantNone(0)
			q.Delete(held)
		}

		held = q.ReceiveOne()
		wantEqual(t, "body", *held.Body, fmt.Sprint(turn))
		send(turn + 1)

		if turn < 2 {
			d.Stop()
		} else {
			d.Kill()
		}
	}
}
