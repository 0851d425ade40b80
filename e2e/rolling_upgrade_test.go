//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
)

// needsNewer is in the error of a gateway of protocol 3 or 4 that finds a higher format level.
const needsNewer = "NEEDS-A-NEWER-SQSGATE"

// TestRollingUpgrade replaces three gateways of the latest release one at a time, while cursors deliver to
// sharded queues and one subscription lags. Before each replacement, FIFO queues split with a message of every
// group in flight. Every queue must get each message once, and every FIFO group must stay in order. Deduplication
// IDs must last across a replacement, unless a purge has cleared them.
func TestRollingUpgrade(t *testing.T) {
	testRollingUpgrade(t, latestRelease, "format level")
}

// TestRollingUpgradeFromRelease017 tests a rolling upgrade from release 0.17.
func TestRollingUpgradeFromRelease017(t *testing.T) {
	testRollingUpgrade(t, release017, "format level")
}

// TestRollingUpgradeFromRelease016 tests a rolling upgrade from release 0.16.
func TestRollingUpgradeFromRelease016(t *testing.T) {
	testRollingUpgrade(t, release016, "format level")
}

// TestRollingUpgradeFromRelease015 tests a rolling upgrade from release 0.15.
func TestRollingUpgradeFromRelease015(t *testing.T) {
	testRollingUpgrade(t, release015, "format level")
}

// TestRollingUpgradeFromRelease014 tests a rolling upgrade from release 0.14.
func TestRollingUpgradeFromRelease014(t *testing.T) {
	testRollingUpgrade(t, release014, "format level")
}

// TestRollingUpgradeFromRelease013 tests a rolling upgrade from release 0.13.
func TestRollingUpgradeFromRelease013(t *testing.T) {
	testRollingUpgrade(t, release013, "format level")
}

// TestRollingUpgradeFromRelease012 tests a rolling upgrade from release 0.12.
func TestRollingUpgradeFromRelease012(t *testing.T) {
	testRollingUpgrade(t, release012, "format level")
}

// TestRollingUpgradeFromRelease011 tests a rolling upgrade from release 0.11.
func TestRollingUpgradeFromRelease011(t *testing.T) {
	testRollingUpgrade(t, release011, "format level")
}

// TestRollingUpgradeFromRelease010 tests a rolling upgrade from release 0.10.
func TestRollingUpgradeFromRelease010(t *testing.T) {
	testRollingUpgrade(t, release010, "format level")
}

// TestRollingUpgradeFromRelease09 tests a rolling upgrade from release 0.9.
func TestRollingUpgradeFromRelease09(t *testing.T) {
	testRollingUpgrade(t, release09, "format level")
}

// TestRollingUpgradeFromProtocol8 tests a rolling upgrade from the first release that speaks peer protocol 8.
func TestRollingUpgradeFromProtocol8(t *testing.T) {
	testRollingUpgrade(t, protocol8Release, "format level")
}

// TestRollingUpgradeFromProtocol7 tests a rolling upgrade of gateways that speak peer protocol 7.
func TestRollingUpgradeFromProtocol7(t *testing.T) {
	testRollingUpgrade(t, protocol7Release, "format level")
}

// TestRollingUpgradeFromProtocol6 tests a rolling upgrade of gateways that speak peer protocol 6.
func TestRollingUpgradeFromProtocol6(t *testing.T) {
	testRollingUpgrade(t, protocol6Release, "format level")
}

// TestRollingUpgradeFromProtocol5 tests a rolling upgrade of gateways that speak peer protocol 5.
func TestRollingUpgradeFromProtocol5(t *testing.T) {
	testRollingUpgrade(t, protocol5Release, "format level")
}

// TestRollingUpgradeFromProtocol4 tests a rolling upgrade of gateways that speak peer protocol 4.
func TestRollingUpgradeFromProtocol4(t *testing.T) {
	testRollingUpgrade(t, protocol4Release, needsNewer)
}

// testRollingUpgrade upgrades from a release. If that raises the format level, the release's gateways must
// afterwards exit with the given reason. Otherwise they must still be able to join.
func testRollingUpgrade(t *testing.T, from release, reason string) {
	if !from.isTested() {
		t.Skip("make e2e GATEWAYS=3 runs the test")
	}
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own")
	}
	released := releasedBinary(t, from.commit)
	t.Parallel()
	awaitUpgradeSlot(t)
	d := newGatewaysOf(t, released)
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
	stopPurges := func() {}
	if from.level >= format.Ranges { // In earlier releases, a purge during a failover can lose a send.
		stopPurges = purgeAndReuse(t, a.Create(t, "reused.fifo", attributes{"VisibilityTimeout": "1"}, shards, groupScope))
	}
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
		if from == protocol4Release {
			for _, q := range append([]*splitQueue{emptied}, queues...) {
				q.forgetUnmarkedSends()
			}
		}
		d.replaceMember(t, i, binary)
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
			_, err := emptied.json.CreateQueue(t.Context(), receiveOnly, atGateway(d.member(i)))
			if from.level >= format.DefaultGroups {
				testcheck.Must(t, err)
			} else if err == nil || !strings.Contains(err.Error(), "every gateway is upgraded") {
				t.Errorf("creating a receive-only queue beside an old gateway: %v", err)
			}

			sharded := queues[1] // Two of its shards have new owners.
			if from.level < format.Generations {
				sharded.wantPurgeRejected(d.member(i))
			} else {
				sharded.purge()
				sharded.wantCleared(0)
			}
		}
		drained = append(drained, queues...)
	}

	if from.level < format.Latest {
		d.awaitLatestLevel(t)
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

	// An owner can be replaced before it has committed a drained queue: release 0.4 takes five seconds for each
	// generation of partitions. The next owner finishes the commits once a request has loaded the queue.
	for _, q := range drained {
		q.WantNone(0)
	}
	for _, q := range drained {
		testcheck.Eventually(t, time.Minute, "the commits of all partitions of "+q.topic, q.isCommitted)
	}

	if from.level < format.Latest {
		d.wantRejected(t, released, reason, "beside the new ones")
		return
	}

	emptied.purge()
	emptied.wantCleared(2) // The earlier IDs can have expired while the queues were drained.
	d.setMember(3, succeed(d.launchMember(released, 3))(t))
	emptied.wantDeduplicated()
}

// TestRollingUpgradeFromProtocol3 replaces three gateways of peer protocol 3 one at a time, while topics fan out,
// one subscription lags, and dead letters move. Every subscription must end as a cursor, and every queue must
// get each publication once. Deduplication IDs must last across a replacement, unless a purge has cleared them.
func TestRollingUpgradeFromProtocol3(t *testing.T) {
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own")
	}
	released := releasedBinary(t, protocol3Release.commit)
	t.Parallel()
	awaitUpgradeSlot(t)
	d := newGatewaysOf(t, released)
	a, hidden, raw := d.Actions(t, jsonProtocol), attributes{"VisibilityTimeout": "600"}, attributes{"RawMessageDelivery": "true"}
	redriveTo := func(q *Queue, more string) string {
		return `{"deadLetterTargetArn":"` + q.Attributes()["QueueArn"] + `"` + more + `}`
	}

	// Standard queues do not deduplicate, so they would show a repeated delivery.
	ledger := createSNSTopic(t, d.SNS(t), "ledger.fifo", nil)
	ordered, all, even := a.Create(t, "ordered.fifo", hidden), a.Create(t, "all", hidden), a.Create(t, "even", hidden)
	unprocessed, undeliverable := a.Create(t, "unprocessed", hidden), a.Create(t, "undeliverable", hidden)
	failing := a.Create(t, "failing", attributes{"VisibilityTimeout": "0", "RedrivePolicy": redriveTo(unprocessed, `,"maxReceiveCount":1`)})
	deleted := a.Create(t, "deleted")
	for _, q := range []*Queue{ordered, all, failing} {
		ledger.subscribe(q, raw)
	}
	ledger.subscribe(even, attributes{"RawMessageDelivery": "true", "FilterPolicy": `{"kind":["0"]}`})
	ledger.subscribe(deleted, attributes{"RawMessageDelivery": "true", "RedrivePolicy": redriveTo(undeliverable, "")})
	succeed(a.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: deleted.URL}))(t)

	events := createSNSTopic(t, d.SNS(t), "events", nil)
	fast := a.Create(t, "fast", hidden)
	slow := a.Create(t, "slow", hidden, lagging)
	events.subscribe(fast, raw)
	events.subscribe(slow, raw)

	stopLedger, stopEvents := publishGroups(ledger, 2), publishEvents(events)
	var receiver sync.WaitGroup
	t.Cleanup(receiver.Wait)
	receiver.Go(func() { // never deletes a message, so each becomes a dead letter
		for t.Context().Err() == nil {
			if _, err := a.ReceiveMessage(t.Context(), failing.receiving(10, 1)); err != nil {
				rest(t.Context(), 20*time.Millisecond)
			}
		}
	})

	purged := newSplitQueue(t, d.YDB(t), a, "purged.fifo")
	splitAll(t, []*splitQueue{purged})
	purged.purge()

	for i := range 3 {
		pass(t, 1500*time.Millisecond)
		purged.wantDeduplicated()
		purged.wantCleared(i)
		wantEqual(t, "consumers while a gateway of the release runs", consumersOf(t, d, "ledger.fifo")+consumersOf(t, d, "events"), 2+7)
		d.replaceMember(t, i, binary)
	}
	testcheck.Eventually(t, time.Minute, "the subscriptions without a backlog are cursors", func() bool {
		return consumersOf(t, d, "ledger.fifo") == 1 && consumersOf(t, d, "events") <= 2
	})
	wantEqual(t, "consumers while the backlog of slow is being delivered", consumersOf(t, d, "events"), 2)
	succeed(a.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl: slow.URL, Attributes: attributes{"YdbPartitionWriteSpeedBytes": "4194304"},
	}))(t)
	testcheck.Eventually(t, time.Minute, "the subscription with a backlog is a cursor", func() bool { return consumersOf(t, d, "events") == 1 })
	pass(t, 500*time.Millisecond)
	purged.wantDeduplicated()
	purged.wantCleared(3)

	published, acknowledged := stopLedger(), stopEvents()
	t.Logf("published %v to the FIFO topic and %d to the standard topic", published, len(acknowledged))
	for _, q := range []*Queue{ordered, all, unprocessed, undeliverable} {
		wantPublished(t, q, published, 1)
	}
	wantPublished(t, even, published, 2)
	wantEvents(t, fast, acknowledged)
	wantEvents(t, slow, acknowledged)
	for _, q := range []*Queue{ordered, all, even, unprocessed, undeliverable} {
		q.WantNone(0)
	}

	d.wantRejected(t, released, needsNewer, "beside the new ones")
	d.KillGateway()
	d.wantRejected(t, released, needsNewer, "alone")
}

// upgradeSlots limits the rolling upgrades that run at once. Unlike most tests, each keeps a CPU busy.
var upgradeSlots = make(chan struct{}, runtime.GOMAXPROCS(0))

// awaitUpgradeSlot takes one of upgradeSlots until the test has ended.
func awaitUpgradeSlot(t *testing.T) {
	upgradeSlots <- struct{}{}
	t.Cleanup(func() { <-upgradeSlots })
}

// awaitLatestLevel waits until the deployment has reached the format level of the binary under test.
func (d *Deployment) awaitLatestLevel(t *testing.T) {
	t.Helper()
	upgraded := regexp.MustCompile(fmt.Sprintf(`deployment upgraded.* peer_protocol=%d\b`, format.Latest))
	testcheck.Eventually(t, time.Minute, "the latest format level", func() bool { return upgraded.MatchString(d.GatewayLog()) })
}

// wantRejected checks that a released gateway does not start, and logs the reason.
func (d *Deployment) wantRejected(t *testing.T, released, reason, when string) {
	t.Helper()
	before := strings.Count(d.GatewayLog(), reason)
	if p, err := d.launchMember(released, 0); err == nil {
		p.kill()
		t.Errorf("a gateway of the release has started %s", when)
	} else if strings.Count(d.GatewayLog(), reason) == before {
		t.Errorf("a gateway of the release has failed %s without naming the upgrade: %v", when, err)
	}
}

// newGatewaysOf starts a topic server, and three gateways of the given binary. The topic server has no profile,
// because released gateways take a partition's parents from DescribeConsumer, where YDB omits them.
func newGatewaysOf(t *testing.T, binary string) *Deployment {
	t.Helper()
	d := &Deployment{t: t, split: true, dataDir: filepath.Join(t.TempDir(), "data")}
	t.Cleanup(func() {
		d.Kill()
		if t.Failed() {
			t.Logf("gateway logs:\n%s\ntopicd log:\n%s", &d.gatewayLog, &d.topicdLog)
		}
	})
	d.set(&d.topicd, launch(t, "topicd", &d.topicdLog, "topicd", "--data-dir", d.dataDir, "--topic-listen", "127.0.0.1:0"))
	for i := range 3 {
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
	} else if err := old.stopWithin(handOffTimeout); err != nil { // A purge that has to wait for the upgrade takes 10 s.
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
