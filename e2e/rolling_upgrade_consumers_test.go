//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicclient"
)

// TestRollingUpgradeBesideConsumers replaces three gateways of the latest release one at a time. Before each replacement,
// one of them puts new consumers of another application's topic into each state, and so does a replaced one.
func TestRollingUpgradeBesideConsumers(t *testing.T) {
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own")
	}
	released := releasedBinary(t, latestRelease)
	t.Parallel()
	d := newGatewaysOf(t, released, 3)
	feed := newUpgradedFeed(t, d)

	for i := range 3 {
		old := d.member(2)
		feed.leaveStates(old, i)
		if i > 0 {
			feed.leaveStates(d.member(0), 10+i)
			feed.claim(d.member(0), old, i)
		}
		if i == 1 { // A gateway scans all queues when it starts.
			d.replaceMember(t, 2, released)
		}
		d.replaceMember(t, i, binary)
	}
	feed.check(d)
}

// TestRollingUpgradeAcrossACatalogSnapshot lets the latest release serve the queues that this version has created, and
// write a snapshot of the catalog. That lacks the fields which the release does not know.
func TestRollingUpgradeAcrossACatalogSnapshot(t *testing.T) {
	if cluster() != "" {
		t.Skip("the test needs a topic server of its own")
	}
	released := releasedBinary(t, latestRelease)
	t.Parallel()
	d := newGatewaysOf(t, binary, 1)
	feed := newUpgradedFeed(t, d)
	feed.leaveStates(d.member(0), 0)

	d.replaceMember(t, 0, released)
	const recordsPerSnapshot, writers = 1000, 20
	var tagging sync.WaitGroup
	for writer := range writers {
		tagging.Go(func() {
			for n := range recordsPerSnapshot / writers {
				tags := map[string]string{fmt.Sprint("writer-", writer): fmt.Sprint(n)}
				request := &sqs.TagQueueInput{QueueUrl: new("feed"), Tags: tags}
				_, err := feed.client.TagQueue(t.Context(), request, atGateway(d.member(0)))
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	tagging.Wait()
	testcheck.Eventually(t, time.Minute, "a snapshot of the catalog", func() bool {
		return describePartitions(t.Context(), t, feed.db, "sqsgate/catalog", "catalog")[0].Committed > 0
	})

	d.replaceMember(t, 0, binary)
	feed.check(d)
}

// check verifies the queues and the other consumers once all gateways are replaced, and then deletes the queues.
func (f *upgradedFeed) check(d *Deployment) {
	t := f.t
	t.Helper()
	a := d.Actions(t, jsonProtocol)
	list := succeed(whileUnavailable(t.Context(), a.ListQueues, &sqs.ListQueuesInput{QueueNamePrefix: new("feed@")}))(t)
	wantEqual(t, "the number of queues", len(list.QueueUrls), len(f.queues))

	for consumer, want := range f.queues {
		wantEqual(t, "whether OpenReader refuses "+consumer, f.isRefused(consumer), true)
		q := existingQueue(t, d, "feed@"+consumer)
		var bodies []string
		for _, m := range q.ReceiveAll(len(want)) {
			bodies = append(bodies, *m.Body)
		}
		slices.Sort(bodies)
		wantEqual(t, "the messages of "+consumer, bodies, want)
		q.WantNone(0)

		callAt(t, d.member(0), f.client.DeleteQueue, &sqs.DeleteQueueInput{QueueUrl: new("feed@" + consumer)})
		left := succeed(f.db.Topic().Describe(t.Context(), "feed"))(t).Consumers
		stays := slices.ContainsFunc(left, func(c topictypes.Consumer) bool { return c.Name == consumer })
		wantEqual(t, "whether DeleteQueue keeps "+consumer, stays, !strings.HasPrefix(consumer, "added"))
		wantEqual(t, "whether OpenReader still refuses "+consumer, stays && f.isRefused(consumer), false)
	}
	for _, consumer := range f.others {
		wantEqual(t, "whether OpenReader refuses "+consumer, f.isRefused(consumer), false)
		partitions := describePartitions(t.Context(), t, f.db, "feed", consumer)
		wantEqual(t, "the offset of "+consumer, partitions[0].Committed, 1)
	}
}

// upgradedFeed is another application's topic with the messages 0, 1 and 2. Each consumer has committed the first.
type upgradedFeed struct {
	t      *testing.T
	db     *sdk.Driver
	client *sqs.Client
	start  time.Time // lies between the last two messages

	queues map[string][]string // the visible messages, by consumer
	others []string            // the consumers that must not be queues
}

func newUpgradedFeed(t *testing.T, d *Deployment) *upgradedFeed {
	t.Helper()
	f := &upgradedFeed{t: t, db: d.YDB(t), client: d.SQS(t), queues: map[string][]string{}}
	testcheck.Must(t, f.db.Topic().Create(t.Context(), "feed"))
	q := d.Actions(t, jsonProtocol).Create(t, "feed")
	q.Send("0")
	q.Send("1")
	f.start = time.Now().Add(2 * time.Second).Truncate(time.Second)
	pass(t, time.Until(f.start))
	q.Send("2")
	return f
}

// add adds a consumer for one round, and returns its name and that of its queue.
func (f *upgradedFeed) add(c topictypes.Consumer, round int) (consumer string, queue *string) {
	f.t.Helper()
	c.Name = fmt.Sprint(c.Name, "-", round)
	testcheck.Must(f.t, f.db.Topic().Alter(f.t.Context(), "feed", topicoptions.AlterWithAddConsumers(c)))
	testcheck.Must(f.t, f.db.Topic().CommitOffset(f.t.Context(), "feed", 0, c.Name, 1))
	return c.Name, new("feed@" + c.Name)
}

// callAt makes a request at one gateway, and repeats it while the gateways change.
func callAt[In, Out any](
	t *testing.T, gateway *proc, action func(context.Context, In, ...func(*sqs.Options)) (Out, error), in In,
) Out {
	t.Helper()
	request := func(ctx context.Context, in In) (Out, error) { return action(ctx, in, atGateway(gateway)) }
	return succeed(whileUnavailable(t.Context(), request, in))(t)
}

// leaveStates has a gateway add, claim and use consumers.
func (f *upgradedFeed) leaveStates(at *proc, round int) {
	t := f.t
	t.Helper()
	added := fmt.Sprint("added-", round)
	callAt(t, at, f.client.CreateQueue, &sqs.CreateQueueInput{QueueName: new("feed@" + added)})
	f.queues[added] = []string{"0", "1", "2"}

	consumer, queue := f.add(topictypes.Consumer{Name: "claimed"}, round)
	callAt(t, at, f.client.CreateQueue, &sqs.CreateQueueInput{QueueName: queue})
	f.queues[consumer] = []string{"1", "2"}

	consumer, queue = f.add(topictypes.Consumer{Name: "late-claimed", ReadFrom: f.start}, round)
	callAt(t, at, f.client.CreateQueue, &sqs.CreateQueueInput{QueueName: queue})
	f.queues[consumer] = []string{"2"}

	consumer, queue = f.add(topictypes.Consumer{Name: "used"}, round)
	callAt(t, at, f.client.CreateQueue, &sqs.CreateQueueInput{QueueName: queue})
	receive := &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 20, VisibilityTimeout: 600}
	held := callAt(t, at, f.client.ReceiveMessage, receive)
	isHeld := func(body string) bool { return body == *held.Messages[0].Body }
	f.queues[consumer] = slices.DeleteFunc([]string{"1", "2"}, isHeld)
}

// claim has a replaced gateway make queues of consumers with a start time, which a gateway of the release then serves.
func (f *upgradedFeed) claim(replaced, old *proc, round int) {
	t := f.t
	t.Helper()
	consumer, queue := f.add(topictypes.Consumer{Name: "late-created", ReadFrom: f.start}, round)
	callAt(t, replaced, f.client.CreateQueue, &sqs.CreateQueueInput{QueueName: queue})
	wantEqual(t, "whether OpenReader refuses "+consumer, f.isRefused(consumer), true)
	counts := callAt(t, old, f.client.GetQueueAttributes, &sqs.GetQueueAttributesInput{
		QueueUrl: queue, AttributeNames: []types.QueueAttributeName{"ApproximateNumberOfMessages"},
	})
	wantEqual(t, "the count of "+consumer, counts.Attributes["ApproximateNumberOfMessages"], "1")
	f.queues[consumer] = []string{"2"}

	consumer, queue = f.add(topictypes.Consumer{Name: "undone"}, round)
	callAt(t, replaced, f.client.CreateQueue, &sqs.CreateQueueInput{QueueName: queue})
	callAt(t, old, f.client.DeleteQueue, &sqs.DeleteQueueInput{QueueUrl: queue})
	f.others = append(f.others, consumer)
}

// isRefused reports whether OpenReader refuses a consumer as a queue's. The reader commits nothing.
func (f *upgradedFeed) isRefused(consumer string) bool {
	f.t.Helper()
	options := topicclient.ReaderOptions{Driver: f.db, Topic: "feed", Consumer: consumer}
	reader, err := topicclient.OpenReader(f.t.Context(), options)
	if strings.Contains(fmt.Sprint(err), "a queue's own consumer") {
		return true
	}
	testcheck.Must(f.t, err)
	testcheck.Must(f.t, reader.Close(f.t.Context()))
	return false
}
