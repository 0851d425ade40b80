package broker

import (
	"context"
	"slices"
	"time"

	"sqsgate/gateway/forward"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/partition"
)

const (
	// unknownPartition marks a publication that the owner of a FIFO topic has written for this gateway.
	unknownPartition = -1
	// deliveriesTimeout bounds the wait of a short poll for all topics together.
	deliveriesTimeout = 500 * time.Millisecond
)

// awaitDeliveries waits briefly until what was published through this gateway has reached a queue, so
// that a short poll finds it like a message that was sent. It reports whether there may be any.
func (b *Broker) awaitDeliveries(ctx context.Context, q *Queue) (delivered bool) {
	ctx, cancel := context.WithTimeout(ctx, deliveriesTimeout)
	defer cancel()
	for _, name := range b.published.topics() {
		topic, _ := topics.NameOf(name)
		subscription, ok := b.Topics.CursorOf(topic, q.Name)
		if !ok {
			continue
		}
		report, err := b.report(ctx, topic, subscription)
		if err != nil {
			continue // the poll is empty, as it would be without the wait
		}
		for id, offset := range report.Wrote {
			b.wrote(q, &partition.Result{Partition: id, Offset: offset})
			delivered = true
		}
	}
	return delivered
}

// topicReport returns the statuses of an SNS topic's subscriptions.
func (b *Broker) topicReport(ctx context.Context, topic string) (*topics.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, depthTimeout)
	defer cancel()
	return b.report(ctx, topic, 0)
}

// report runs topics.Service.Report at the owner of an SNS topic.
func (b *Broker) report(ctx context.Context, topic string, subscription uint64) (*topics.Report, error) {
	q, err := b.LookupTopic(ctx, topic)
	if err != nil {
		return nil, err
	}
	o := b.dispatch(ctx, q, &operation{kind: opReport, target: subscription})
	return o.report, o.err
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
