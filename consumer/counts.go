package consumer

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"sqsgate/internal/retry"
)

const (
	// countOpeningWait is how long after a partition has opened a count still waits for its first messages to be read. The
	// read can wait arbitrarily long for other backlog reads, or for an ancestor partition.
	countOpeningWait = time.Second
	// countOpeningInterval is the polling interval of that wait.
	countOpeningInterval = 20 * time.Millisecond
)

func (q *Queue) countsAt(ctx context.Context, described []Offsets) (Counts, error) {
	s, err := q.summarize(ctx, described)
	return s.counts, err
}

// summarize counts the messages of all partitions. If the caller passes no offsets, it fetches them from the server. With
// ErrBroken, it returns an estimate.
func (q *Queue) summarize(ctx context.Context, described []Offsets) (summary, error) {
	owners, unserved := q.assignment.ready(ctx)
	if unserved != nil && !errors.Is(unserved, ErrBroken) {
		return summary{}, unserved
	}
	q.awaitMoves(ctx, owners)
	awaitCountable(ctx, owners)
	partitions, err := q.client.offsetsOr(ctx, described)
	if isGone(err) {
		return summary{}, ErrQueueGone
	}
	if err != nil {
		return summary{}, ErrUnavailable
	}
	// The server's offsets may be older than what this process knows.
	for _, o := range owners {
		if partitions[o.partition] == nil {
			partitions[o.partition] = &PartitionOverview{ID: o.partition}
		}
	}
	for id, p := range partitions {
		placed, o, _ := q.assignment.lookup(id)
		p.Committed = max(p.Committed, placed.Committed)
		if o != nil {
			p.End = max(p.End, o.status().written)
		}
	}
	s, err := q.sum(ctx, owners, partitions)
	return s, cmp.Or(err, unserved)
}

// awaitCountable waits briefly for the partitions to read their messages, because unread messages count as visible even
// if they are expired or delayed.
func awaitCountable(ctx context.Context, owners []*owner) {
	// A FIFO child partition loads nothing until it has its ancestors' deduplication keys, so awaitLoad would not wait for
	// that partition.
	awaitOpening(ctx, owners, func(s status) bool { return s.awaitsAncestors })
	awaitLoad(ctx, owners)

	// While the message size is unknown, even a short backlog can take extra round trips, to sample the size or to reserve
	// memory for the read.
	awaitOpening(ctx, owners, func(s status) bool { return s.wantsMore })
}

// awaitOpening waits for each partition that has just opened, while it has unloaded messages and pending(status) is true.
func awaitOpening(ctx context.Context, owners []*owner, pending func(status) bool) {
	for _, o := range owners {
		for {
			s := o.status()
			waiting := pending(s) && s.behind() && time.Since(s.opened) < countOpeningWait
			if !waiting || !retry.Wait(ctx, countOpeningInterval, nil) {
				break
			}
		}
	}
}

func newSummary(r *rules) summary {
	return summary{
		incarnation: r.Incarnation,
		shards:      r.Shards,
		settings:    *r.settings.Load(),
		taken:       time.Now(),
		until:       math.MaxInt64,
		extents:     make(map[int64]extent),
	}
}

// sum adds up the message counts of the partitions. It estimates those that are not served here.
func (q *Queue) sum(ctx context.Context, owners []*owner, partitions map[int64]*PartitionOverview) (summary, error) {
	s := newSummary(q.rules)
	partitionCounts := make(map[int64]*partitionCount, len(owners))
	for _, o := range owners {
		p := partitions[o.partition]
		partitionCounts[o.partition] = o.count(p.Start, p.End)
	}
	for id, t := range partitionCounts {
		if !t.wait(ctx) {
			return summary{}, ErrUnavailable
		}
		s.addPartition(id, t)
	}
	for id, p := range partitions {
		if partitionCounts[id] == nil {
			s.addEstimate(id, p)
		}
	}
	return s, nil
}

// addEstimate is the fallback for a partition that could not be counted. It treats all uncommitted messages as visible.
func (s *summary) addEstimate(partition int64, p *PartitionOverview) {
	s.extents[partition] = extent{p.End, p.End}
	if n := p.uncommitted(); n > 0 {
		s.counts.Visible += n
		s.until = 0
	}
}

func (s *summary) addPartition(partition int64, t *partitionCount) {
	s.counts.add(t.counts)
	s.noteSent(t.oldest)
	s.until = min(s.until, t.until)
	s.extents[partition] = t.extent
	s.backlog = s.backlog || t.backlog
	s.hasMoves = s.hasMoves || t.hasMoves
	s.keepPartitionCount(partition, t)
}

func (c *Counts) add(o Counts) {
	c.Visible += o.Visible
	c.InFlight += o.InFlight
	c.Delayed += o.Delayed
}
