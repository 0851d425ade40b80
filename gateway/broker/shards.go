package broker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/internal/shard"
	"sqsgate/partition"
)

// A queue can be divided into shards, which different gateways own (ADR 46). This file routes batch entries to their
// shards, and combines the results.

type sharding struct {
	shards []*Queue
	polls  *shardPolls
	moving atomic.Int64 // the shard with which the next batch of a move task begins
}

// The build fails if the API accepts more shards than the consumer supports.
const _ = uint(shard.Max - api.MaxShards)

// divide makes q the first shard of its queue, and creates the others.
func (q *Queue) divide() {
	if q.spec.Shards <= 1 {
		return
	}
	q.sharding = &sharding{shards: []*Queue{q}, polls: newShardPolls(q.spec.Shards)}
	for i := 1; i < q.spec.Shards; i++ {
		other := *q
		other.spec.Shard = i
		other.key = other.spec.Key()
		q.sharding.shards = append(q.sharding.shards, &other)
	}
}

// Shards returns a Queue for each shard. The first is the one that Lookup returns. The caller must not modify the slice.
func (q *Queue) Shards() []*Queue {
	if q.sharding == nil {
		return []*Queue{q}
	}
	return q.sharding.shards
}

// wholeSpec describes the queue as if it had one shard. Use the result only for calls that read the topic.
func (q *Queue) wholeSpec() consumer.Spec {
	spec := q.spec
	spec.Shard = 0
	spec.Shards = 1
	return spec
}

// eachShard calls f for all shards of a queue concurrently, and returns the results in order.
func (q *Queue) eachShard[T any](f func(shard *Queue) T) []T {
	shards := q.Shards()
	results := make([]T, len(shards))
	var wg sync.WaitGroup
	for i := 1; i < len(shards); i++ {
		wg.Go(func() { results[i] = f(shards[i]) })
	}
	results[0] = f(shards[0])
	wg.Wait()
	return results
}

// total adds up the message counts of all shards. It fails if a shard has failed. A shard that fails with
// ErrBroken contributes an estimate instead, unless all shards fail.
func total(outcomes []outcome) (sum consumer.Depth, err error) {
	someServed := slices.ContainsFunc(outcomes, func(o outcome) bool { return o.err == nil })
	for i := range outcomes {
		d := &outcomes[i].depth
		err := outcomes[i].err
		estimated := someServed && errors.Is(err, consumer.ErrBroken)
		if err != nil && !estimated {
			return consumer.Depth{}, err
		}
		sum.Visible += d.Visible
		sum.InFlight += d.InFlight
		sum.Delayed += d.Delayed
		sum.Written += d.Written
		if sum.Oldest.IsZero() || !d.Oldest.IsZero() && d.Oldest.Before(sum.Oldest) {
			sum.Oldest = d.Oldest
		}
	}
	return sum, nil
}

// dispatchBatch splits a batch by shard, and runs the parts concurrently. Each part keeps the order of its entries.
func (b *Broker) dispatchBatch(ctx context.Context, q *Queue, op *operation) outcome {
	if q.sharding == nil {
		return b.dispatch(ctx, q, op)
	}
	shards := q.sharding.shards
	entries := make([][]int, len(shards))
	count := len(op.handles) + len(op.changes) + len(op.messages)
	last := 0
	for i := range count {
		last = op.shardOf(i, len(shards))
		entries[last] = append(entries[last], i)
	}
	if len(entries[last]) == count {
		return b.dispatch(ctx, shards[last], op)
	}
	all := outcome{errs: make([]error, len(op.handles)+len(op.changes)), sent: make([]Sent, len(op.messages))}
	var wg sync.WaitGroup
	for s, which := range entries {
		if len(which) == 0 {
			continue
		}
		part := *op
		part.handles = pick(op.handles, which)
		part.changes = pick(op.changes, which)
		part.messages = pick(op.messages, which)
		part.writeOptions.Part = op.writeOptions.Whole
		wg.Go(func() {
			o := b.dispatch(ctx, shards[s], &part)
			for n, i := range which {
				if part.sends() {
					all.sent[i] = o.sent[n]
				} else {
					all.errs[i] = o.errs[n]
				}
			}
		})
	}
	wg.Wait()
	return all
}

// shardOf returns which of n shards an entry belongs to. Any shard can reject an invalid handle.
func (op *operation) shardOf(entry, n int) int {
	switch op.kind.describe().arguments {
	case messageBatch:
		return shard.OfKey(partition.GroupHash(op.messages[entry].GroupID), n)
	case changeBatch:
		return consumer.ShardOf(op.changes[entry].Handle) % n
	case handleBatch:
		return consumer.ShardOf(op.handles[entry]) % n
	case plainArguments, receiveRequest:
	}
	panic("broker: the operation " + op.kind.String() + " has no entries")
}

// mergeOverviews combines the overviews of a queue's shards. The result is Open if any shard is.
func mergeOverviews(shards []consumer.Overview) consumer.Overview {
	all := consumer.Overview{AllServed: true, Complete: true}
	for i := range shards {
		s := &shards[i]
		all.Open = all.Open || s.Open
		all.AllServed = all.AllServed && (s.AllServed || !s.Open)
		all.Complete = all.Complete && s.Complete
		all.Counts.Visible += s.Counts.Visible
		all.Counts.InFlight += s.Counts.InFlight
		all.Counts.Delayed += s.Counts.Delayed
		all.Partitions = append(all.Partitions, s.Partitions...)
		for _, err := range s.Errors {
			if !slices.ContainsFunc(all.Errors, func(known error) bool { return known.Error() == err.Error() }) {
				all.Errors = append(all.Errors, err)
			}
		}
	}
	all.AllServed = all.AllServed && all.Open
	slices.SortFunc(all.Partitions, func(a, b consumer.PartitionOverview) int { return cmp.Compare(a.ID, b.ID) })
	return all
}
