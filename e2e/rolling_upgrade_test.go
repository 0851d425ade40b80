//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// TestRollingUpgrade replaces three gateways of the latest release one at a time, while cursors deliver to
// sharded queues and one subscription lags. Before each replacement, FIFO queues split with a message of every
// group in flight. Every queue must get each message once, and every FIFO group must stay in order. Deduplication
// IDs must last across a replacement, unless a purge has cleared them. All gateways must report the same sequence numbers.
func TestRollingUpgrade(t *testing.T) {
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own")
	}
	released := releasedBinary(t, latestRelease)
	t.Parallel()
	d := newGatewaysOf(t, released, 3)
	db := d.YDB(t)
	a := d.Actions(t, jsonProtocol)
	hidden := attributes{"VisibilityTimeout": "600"}
	raw := attributes{"RawMessageDelivery": "true"}
	shards := attributes{"YdbShards": "3"} // one at each gateway
	groupScope := attributes{"DeduplicationScope": "messageGroup"}

	// Standard queues do not deduplicate, so they would show a repeated delivery.
	ledger := createSNSTopic(t, d.SNS(t), "ledger.fifo", nil)
	ordered := a.Create(t, "ordered.fifo", hidden, shards, groupScope)
	all := a.Create(t, "all", hidden, shards)
	ledger.subscribe(ordered, raw)
	ledger.subscribe(all, raw)

	events := createSNSTopic(t, d.SNS(t), "events", nil)
	fast := a.Create(t, "fast", hidden, shards)
	slow := a.Create(t, "slow", hidden, lagging)
	events.subscribe(fast, raw)
	events.subscribe(slow, raw)
	wantEqual(t, "consumers of topics with cursors", consumersOf(t, d, "ledger.fifo")+consumersOf(t, d, "events"), 2)

	stopLedger := publishGroups(ledger, 2)
	stopEvents := publishEvents(events)
	retried := a.Create(t, "retried.fifo", hidden, shards, groupScope, splittable)
	stopRetries := sendTwice(t, retried)
	stopPurges := purgeAndReuse(t, a.Create(t, "reused.fifo", attributes{"VisibilityTimeout": "1"}, shards, groupScope))
	numbered := a.Create(t, "numbered.fifo", hidden, shards, groupScope)
	newSplitQueues := func(prefix string) []*splitQueue {
		return []*splitQueue{
			newSplitQueue(t, db, a, prefix+".fifo"),
			newSplitQueue(t, db, a, prefix+"-sharded.fifo", shards, groupScope),
		}
	}

	purged := newSplitQueues("purged")
	emptied := &splitQueue{Queue: a.Create(t, "emptied.fifo", hidden, shards, groupScope), t: t, db: db, topic: "emptied.fifo"}
	receiveOnly := &sqs.CreateQueueInput{QueueName: aws.String("log@reader.fifo"), Attributes: attributes{"FifoQueue": "true"}}
	var drained []*splitQueue
	for i := range 3 {
		queues := newSplitQueues(fmt.Sprint("split-", i))
		if i == 0 {
			splitAll(t, slices.Concat(queues, purged))
			for _, q := range purged {
				q.purge()
			}
		} else {
			splitAll(t, queues)
		}
		for _, q := range queues {
			q.wantBlocked()
		}
		emptied.sendAndDelete()
		d.replaceMember(t, i, binary)
		wantSameSequenceNumbers(t, d, numbered, fmt.Sprint("replaced-", i))
		emptied.wantDeduplicated()
		emptied.WantNone(0)
		for _, q := range queues {
			q.wantBlocked()
			q.wantDeduplicated()
			q.drain()
		}
		for _, q := range purged {
			q.wantDeduplicated()
			q.wantCleared(i)
		}
		if i == 0 {
			splitEarly(t, db, "retried.fifo")
		}
		if i == 1 {
			succeed(emptied.json.CreateQueue(t.Context(), receiveOnly, atGateway(d.member(i))))(t)
			sharded := queues[1] // Two of its shards have new owners.
			sharded.purge()
			sharded.wantCleared(0)
		}
		drained = append(drained, queues...)
	}

	for _, q := range slices.Concat(purged, drained[len(drained)-2:], []*splitQueue{emptied}) {
		q.wantDeduplicated()
		q.purge()
		q.wantCleared(2) // the quarter that was reused last
		q.wantDeduplicated()
	}
	emptied.wantRaisedGeneration()
	succeed(a.CreateQueue(t.Context(), receiveOnly))(t)

	stopPurges()
	sent := stopRetries()
	published := stopLedger()
	acknowledged := stopEvents()
	t.Logf("published %v to the FIFO topic and %d to the standard topic", published, len(acknowledged))
	wantLagging(t, slow, acknowledged)
	succeed(a.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl: slow.URL, Attributes: attributes{"YdbPartitionWriteSpeedBytes": "4194304"},
	}))(t)
	for _, q := range []*Queue{ordered, all} {
		wantPublished(t, q, published, 1)
		q.WantNone(0)
	}
	wantPublished(t, retried, sent, 1)
	retried.WantNone(0)
	if got := partitions(t.Context(), t, db, "retried.fifo"); got <= 3 {
		t.Errorf("retried.fifo has %d partitions, want more than its first 3", got)
	}
	wantEvents(t, fast, acknowledged)
	wantEvents(t, slow, acknowledged)

	// An owner can be replaced before it has committed a drained queue. The next owner finishes the commits once a
	// request has loaded the queue.
	for _, q := range drained {
		q.WantNone(0)
	}
	for _, q := range drained {
		testcheck.Eventually(t, time.Minute, "the commits of all partitions of "+q.topic, q.isCommitted)
	}

	// A gateway of the release can restart late, and take over journals that this version has written.
	emptied.purge()
	emptied.wantCleared(2) // The earlier IDs can have expired while the queues were drained.
	d.setMember(3, succeed(d.launchMember(released, 3))(t))
	emptied.wantDeduplicated()
}

// wantSameSequenceNumbers sends a message to each group of an empty FIFO queue, repeats each send at the other gateways,
// and receives at all of them. Every response must have the message's one sequence number, and no two messages the same.
func wantSameSequenceNumbers(t *testing.T, d *Deployment, q *Queue, label string) {
	t.Helper()
	sent := map[string]string{} // the sequence numbers by deduplication ID
	unique := map[string]bool{}
	for group := range splitQueueGroups {
		id := fmt.Sprint(group, "/", label)
		for turn := range 3 {
			gateway := (group + turn) % 3
			send := func(ctx context.Context, in *sqs.SendMessageInput) (*sqs.SendMessageOutput, error) {
				return q.json.SendMessage(ctx, in, atGateway(d.member(gateway)))
			}
			number := *succeed(whileUnavailable(t.Context(), send, sendRequest(q, id)))(t).SequenceNumber
			if turn == 0 {
				sent[id] = number
				unique[number] = true
			}
			wantEqual(t, fmt.Sprintf("SequenceNumber of %s at gateway %d", id, gateway), number, sent[id])
		}
	}
	wantEqual(t, "distinct sequence numbers", len(unique), len(sent))

	received := map[string]string{}
	deadline := time.Now().Add(time.Minute)
	for turn := 0; len(received) < len(sent) && time.Now().Before(deadline); turn++ {
		receive := func(ctx context.Context, in *sqs.ReceiveMessageInput) (*sqs.ReceiveMessageOutput, error) {
			return q.json.ReceiveMessage(ctx, in, atGateway(d.member(turn%3)))
		}
		for _, m := range succeed(whileUnavailable(t.Context(), receive, q.receiving(1, 1)))(t).Messages {
			received[m.Attributes["MessageDeduplicationId"]] = m.Attributes["SequenceNumber"]
			q.Delete(m)
		}
	}
	wantEqual(t, "received sequence numbers", received, sent)
}

// newGatewaysOf starts a topic server, and gateways of the given binary. The topic server has no profile,
// because released gateways take a partition's parents from DescribeConsumer, where YDB omits them.
func newGatewaysOf(t *testing.T, binary string, count int) *Deployment {
	t.Helper()
	d := &Deployment{t: t, split: true, dataDir: filepath.Join(t.TempDir(), "data")}
	t.Cleanup(func() {
		d.Kill()
		if t.Failed() {
			t.Logf("gateway logs:\n%s\ntopicd log:\n%s", &d.gatewayLog, &d.topicdLog)
		}
	})
	d.set(&d.topicd, launch(t, "topicd", &d.topicdLog, "topicd", "--data-dir", d.dataDir, "--topic-listen", "127.0.0.1:0"))
	for i := range count {
		d.setMember(i, succeed(d.launchMember(binary, i))(t))
	}
	return d
}

// replaceMember replaces a gateway with one of the given binary. The second gateway is killed, and the others stop gracefully.
func (d *Deployment) replaceMember(t *testing.T, i int, binary string) {
	t.Helper()
	old := d.member(i)
	if i == 1 {
		old.kill()
	} else if err := old.stopWithin(handOffTimeout); err != nil {
		t.Fatal(err)
	}
	d.setMember(i, succeed(d.launchMember(binary, i))(t))
}

func (d *Deployment) launchMember(binary string, i int) (*proc, error) {
	name := fmt.Sprint("gateway-", i)
	return launchCommand(d.t, name, &d.gatewayLog, binary, "serve", "--ydb", d.TopicDSN(), "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
		"--peer-listen", "127.0.0.1:0", "--peer-name", name, "--peer-secret", "a secret of gateways")
}

func (d *Deployment) member(i int) *proc {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]*proc{d.gateway}, d.others...)[i]
}

func (d *Deployment) setMember(i int, p *proc) {
	if i == 0 {
		d.set(&d.gateway, p)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if i > len(d.others) {
		d.others = append(d.others, nil)
	}
	d.others[i-1] = p
}

// consumersOf counts the YDB consumers of an SNS topic.
func consumersOf(t *testing.T, d *Deployment, topic string) int {
	t.Helper()
	db := d.YDB(t)
	defer func() { _ = db.Close(t.Context()) }() // this function is polled
	return len(succeed(db.Topic().Describe(t.Context(), "sqsgate/sns/"+topic))(t).Consumers)
}
