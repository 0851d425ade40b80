package broker

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

const (
	// unknownPartition is recorded as the partition of a message published to a FIFO SNS topic. Only the gateway that owns
	// the topic knows the real partition.
	unknownPartition = -1
	// deliveriesTimeout limits a short poll's total wait for pending SNS deliveries.
	deliveriesTimeout = 500 * time.Millisecond
	// Operations other than receives wait up to publicationsTimeout for pending SNS messages to reach the queue. They wait
	// for at most awaitedTopics SNS topics concurrently.
	publicationsTimeout = time.Second
	awaitedTopics       = 64
	// owedTimeout limits the time for finding out what one subscription owes. If that fails, it counts as owedIfUnchecked.
	owedTimeout     = 2 * time.Second
	owedIfUnchecked = 1
	// reportWait limits how long one opReport request waits for SNS deliveries.
	reportWait = 200 * time.Millisecond
)

// snsTopic identifies an SNS topic. The offsets of an earlier topic with the same name do not apply to it.
type snsTopic struct {
	name        string // in the catalog
	incarnation uint64
}

func (q *Queue) asSNSTopic() snsTopic { return snsTopic{q.Name, q.Incarnation} }

// awaitDeliveries lets a short poll that follows Publish find the message, as a poll that follows SendMessage would.
// It waits briefly until the SNS messages published through this gateway have reached q. The result is true if
// a subscription reports that it has written to q.
func (b *Broker) awaitDeliveries(ctx context.Context, q *Queue) (delivered bool) {
	ctx, cancel := context.WithTimeout(ctx, deliveriesTimeout)
	defer cancel()
	for _, published := range b.published.topics() {
		topic, _ := topics.NameOf(published.name)
		subscription, ok := b.Topics.CursorOf(topic, q.Name)
		if !ok {
			continue
		}
		o := b.report(ctx, topic, &operation{kind: opReport, target: subscription})
		delivered = b.noteDeliveries(q, &o) || delivered // After an error, the poll just misses the pending deliveries.
	}
	return delivered
}

// noteDeliveries records the offsets that an SNS subscription has written to a queue, and reports
// whether there are any.
func (b *Broker) noteDeliveries(q *Queue, o *outcome) bool {
	if o.err != nil {
		return false
	}
	for id, offset := range o.report.Wrote {
		b.wrote(q, &partition.Result{Partition: id, Offset: offset})
	}
	return len(o.report.Wrote) > 0
}

// Owed estimates how many SNS messages a queue's healthy subscriptions have yet to process. Their filters may reject some.
type Owed int64

// AddTo returns a queue's counts, with the owed messages as delayed ones if the queue is empty. Clients would otherwise
// conclude that it is drained. The queue must have been counted after o, so that no message is missing from both.
func (o Owed) AddTo(counts consumer.Counts) consumer.Counts {
	if counts == (consumer.Counts{}) {
		counts.Delayed = int64(o)
	}
	return counts
}

// AwaitPublications waits until the SNS messages published through any gateway have reached a queue, so
// that the caller's next operation finds them. It does not wait for a subscription that is failing, or
// for longer than publicationsTimeout.
func (b *Broker) AwaitPublications(ctx context.Context, q *Queue) {
	ctx, cancel := context.WithTimeout(ctx, publicationsTimeout)
	defer cancel()
	b.awaitTopics(ctx, q, b.unfinishedPublications)
}

// OwedTo is like AwaitPublications, and returns what is still to come. The result can be 0 only if every subscription
// has been checked, so it may use half of the caller's time for that.
func (b *Broker) OwedTo(ctx context.Context, q *Queue) Owed {
	available := b.opts.RequestTimeout
	if deadline, ok := ctx.Deadline(); ok {
		available = time.Until(deadline)
	}
	ctx, cancel := context.WithTimeout(ctx, available/2)
	defer cancel()
	return b.awaitTopics(ctx, q, b.unfinishedPublications)
}

// awaitOwnPublications waits until the SNS messages recently published through this gateway have
// reached a queue. It needs no DescribeTopic call.
func (b *Broker) awaitOwnPublications(ctx context.Context, q *Queue) {
	ctx, cancel := context.WithTimeout(ctx, publicationsTimeout)
	defer cancel()
	b.awaitTopics(ctx, q, func(_ context.Context, source *Queue) ([]forward.Written, error) {
		return b.published.of(source.asSNSTopic()), nil
	})
}

// listPublications returns, for each partition of an SNS topic, the offset of the last message whose delivery to wait for.
type listPublications func(ctx context.Context, source *Queue) ([]forward.Written, error)

// unfinishedPublications returns the last offset of each partition of an SNS topic that has uncommitted messages. It
// asks the topic server, and so covers messages published through any gateway.
func (b *Broker) unfinishedPublications(ctx context.Context, source *Queue) ([]forward.Written, error) {
	described, err := b.describe(ctx, source)
	return lastUncommitted(described), err
}

// lastUncommitted returns the last offset of each partition that has uncommitted messages.
func lastUncommitted(described []forward.Offsets) (last []forward.Written) {
	for _, p := range described {
		if p.End > p.FirstUncommitted() {
			last = append(last, forward.Written{Partition: p.Partition, Offset: p.End - 1})
		}
	}
	return last
}

// isUnreadable reports whether an error means that an SNS topic delivers nothing unless an operator acts.
func isUnreadable(err error) bool {
	return IsGone(err) || errors.Is(err, catalog.ErrNotFound) || ydb.Denied(err)
}

// awaitTopics runs awaitTopic for each subscription of a queue. After publicationsTimeout, it only checks the remaining ones.
func (b *Broker) awaitTopics(ctx context.Context, q *Queue, list listPublications) Owed {
	subscriptions := b.Topics.SubscriptionsOfQueue(q.Name)
	until := time.Now().Add(publicationsTimeout)

	var owed atomic.Int64
	var g errgroup.Group
	g.SetLimit(awaitedTopics)
	for _, name := range subscriptions {
		if ctx.Err() != nil {
			owed.Add(owedIfUnchecked)
			continue
		}
		g.Go(func() error {
			left, err := b.awaitTopic(ctx, q, name, list, until)
			if !isUnreadable(err) {
				owed.Add(left)
			}
			return err
		})
	}
	_ = g.Wait() // After an error, the caller's operation still runs, and misses only undelivered messages.
	return Owed(owed.Load())
}

// awaitTopic waits until a subscription of q, given by its name in the catalog, has processed the listed SNS messages of
// its topic. It does not ask the topic's owner again after the given time. It returns the last known
// topics.Report.Owed, even with an error.
func (b *Broker) awaitTopic(ctx context.Context, q *Queue, name string, list listPublications, until time.Time) (owed int64, err error) {
	topic, queue := entry.Split(name)
	subscription, ok := b.Topics.CursorOf(topic, queue)
	if !ok {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, owedTimeout)
	defer cancel()

	source, err := b.LookupTopic(ctx, topic)
	if err != nil {
		return owedIfUnchecked, err
	}
	published, err := list(ctx, source)
	if err != nil {
		return owedIfUnchecked, err
	}

	owed = int64(len(published)) // Until the owner responds, each partition may have a message for q.
	op := &operation{kind: opReport, target: subscription, published: published}
	for len(op.published) > 0 && ctx.Err() == nil {
		o := b.report(ctx, topic, op)
		if o.err != nil {
			return owed, o.err
		}
		b.noteDeliveries(q, &o)
		owed = o.report.Owed
		if !o.pending || !time.Now().Before(until) {
			break
		}
	}
	return owed, nil
}

// topicReport returns the statuses of an SNS topic's subscriptions.
func (b *Broker) topicReport(ctx context.Context, topic string) (*topics.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, depthTimeout)
	defer cancel()
	o := b.report(ctx, topic, &operation{kind: opReport})
	return o.report, o.err
}

// topicProgress returns how far a subscription has got, or nil if the owner of its SNS topic does not say.
func (b *Broker) topicProgress(ctx context.Context, topic string, subscription uint64) *topics.Progress {
	anyMessage := []forward.Written{{}} // A report includes the progress only if the request names a message.
	o := b.report(ctx, topic, &operation{kind: opReport, published: anyMessage, only: subscription})
	if o.err != nil {
		return nil
	}
	return o.report.Progress
}

// report runs an opReport at the gateway that owns an SNS topic.
func (b *Broker) report(ctx context.Context, topic string, op *operation) outcome {
	q, err := b.LookupTopic(ctx, topic)
	if err != nil {
		return outcome{err: err}
	}
	return b.dispatch(ctx, q, op)
}

// offsets returns the highest offset of each known partition.
func offsets(lists ...[]forward.Written) map[int64]int64 {
	highest := make(map[int64]int64)
	for _, w := range slices.Concat(lists...) {
		if w.Partition != unknownPartition {
			highest[w.Partition] = max(highest[w.Partition], w.Offset)
		}
	}
	return highest
}
