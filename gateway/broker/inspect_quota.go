package broker

import (
	"context"
	"slices"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
)

// All queues of a topic share one read quota, and even a small backlog read costs a whole storage blob of it. While one of
// them may be in use, monitoring therefore counts without reading messages, unless they are few and small.

// smallReadBytes is what the counts of all queues of a topic may still read of a partition. It is half a second of the read
// quota at a write speed of 128 KiB/s.
const smallReadBytes = 128 << 10

// sparesReads reports whether a count that reads the topic of q could delay the messages of a queue. spec selects a shard.
func sparesReads(b *Broker, q *catalog.Queue, spec *consumer.Spec) bool {
	if !b.ReadQuota || snsentry.Is(q.Name) { // A subscription has no YDB consumer whose description gives an age.
		return false
	}

	path, _ := api.SplitName(q.Name)
	return b.Consumer.Open(*spec) || slices.ContainsFunc(b.Catalog.SNS().Sharing(path), func(other catalog.Queue) bool {
		return other.Name != q.Name && (b.IsOpen(&other) || len(b.OtherOwners(&other)) > 0)
	})
}

// spareReads limits a count of q to its share of smallReadBytes.
func spareReads(b *Broker, q *catalog.Queue, spec *consumer.Spec) {
	path, _ := api.SplitName(q.Name)
	spec.SparesReads = true
	spec.SmallReadBytes = smallReadBytes / int64(max(1, len(b.Catalog.SNS().Sharing(path))))
}

// specForMonitoring returns the settings for a count that must delay no message.
func specForMonitoring(b *Broker, q *catalog.Queue, spec consumer.Spec) consumer.Spec {
	if sparesReads(b, q, &spec) {
		spareReads(b, q, &spec)
	}
	return spec
}

// depthHere counts the messages of a shard or a subscription at this gateway. If the oldest message may not have been read,
// its age is the lag of the queue's YDB consumer.
func depthHere(ctx context.Context, b *Broker, q *catalog.Queue, spec consumer.Spec) (consumer.Depth, error) {
	spec = specForMonitoring(b, q, spec)
	d, err := b.Consumer.Depth(ctx, spec)
	if err != nil || !spec.SparesReads || d.Counts == (consumer.Counts{}) {
		return d, err
	}
	if !d.Oldest.IsZero() && !d.MayBeOlder {
		return d, nil
	}

	lag, err := b.Catalog.Lag(ctx, q, q.Consumer)
	oldest := b.Clock.Server().Add(-min(ageOfQueue(q, &lag, b.Clock.Server()), spec.Settings.Retention))
	if d.Oldest.IsZero() || oldest.Before(d.Oldest) {
		d.Oldest = oldest
	}
	return d, err
}

// ageOfQueue returns the age of a queue's backlog. Its consumer's lag also covers what a deleted queue of that name has left.
func ageOfQueue(q *catalog.Queue, lag *catalog.Lag, now time.Time) (age time.Duration) {
	for _, p := range lag.Partitions {
		switch start := q.Start[p.ID]; {
		case start <= p.Next:
			age = max(age, p.Age)
		case start < p.End:
			age = max(age, min(p.Age, now.Sub(time.Unix(q.Created, 0))))
		}
	}
	return age
}
