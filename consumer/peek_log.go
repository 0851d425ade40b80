package consumer

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/codec"
	"sqsgate/consumer/internal/bodies"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// These methods read only the topic, so they work at any gateway. Their errors are those of Search.

// Span is the offsets [From, End) of a partition.
type Span struct{ Partition, From, End int64 }

// Span returns the offset range that can contain messages in the given state. State 0 selects all pending messages.
func (o Offsets) Span(state lease.State) Span {
	p := PartitionOverview{Start: o.Start, Committed: o.Committed}
	return Span{o.Partition, p.first(state), o.End}
}

// Spans returns, for each partition in ID order, the offset range that can contain messages in the given state. State 0
// selects all pending messages.
func (c *Consumer) Spans(ctx context.Context, spec Spec, state lease.State) ([]Span, error) {
	partitions, err := c.newTopicClient(&spec).offsets(ctx)
	var spans []Span
	for _, id := range slices.Sorted(maps.Keys(partitions)) {
		spans = append(spans, Span{id, partitions[id].first(state), partitions[id].End})
	}
	return spans, searchError(err)
}

// FirstSince returns the offset and the write time of the first message of a span that was written at or after since. The
// offset is span.End if there is none.
func (c *Consumer) FirstSince(ctx context.Context, spec Spec, span Span, since time.Time) (offset int64, written time.Time, err error) {
	log := c.newTopicClient(&spec).random(span.Partition)
	var m *ydb.Message
	if since.IsZero() {
		m, err = log.At(ctx, span.From)
	} else {
		err = log.Since(ctx, span.From, span.End, since, func(first *ydb.Message) bool {
			m = first
			return false
		})
	}
	if err != nil || m == nil || m.Offset >= span.End {
		return span.End, time.Time{}, searchError(err)
	}
	return m.Offset, millis(m.WriteTime), nil
}

// Reach returns the earliest write time at which a search can still find deleted messages, in ms since the epoch. It
// returns 0 if the topic is empty.
func (c *Consumer) Reach(ctx context.Context, spec Spec) (int64, error) {
	q := c.newStoredQueue(&spec)
	partitions, err := q.client.offsets(ctx)
	if err != nil {
		return 0, searchError(err)
	}
	stored := func(id int64) bool { return partitions[id] != nil && partitions[id].Start < partitions[id].End }
	var mu sync.Mutex // guards times
	var times []int64
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(ConcurrentSearches)
	for id, p := range partitions {
		if !stored(id) || slices.ContainsFunc(p.Parents, stored) { // A parent's messages are older.
			continue
		}
		reads.Go(func() error {
			m, err := q.client.random(id).At(ctx, p.Start)
			if m != nil {
				mu.Lock()
				defer mu.Unlock()
				times = append(times, m.WriteTime)
			}
			return err
		})
	}
	if err := reads.Wait(); err != nil || len(times) == 0 {
		return 0, searchError(err)
	}
	return max(slices.Min(times), q.liveSince(q.now())), nil
}

// Records calls visit for the records at the ascending offsets of a partition that the topic still has.
func (c *Consumer) Records(ctx context.Context, spec Spec, partition int64, offsets []int64, visit func(offset int64, r codec.Record)) error {
	return searchError(c.newTopicClient(&spec).random(partition).Each(ctx, offsets, func(m *ydb.Message) bool {
		own := bodies.Detach(m)
		visit(m.Offset, spec.record(&own))
		return true
	}))
}
