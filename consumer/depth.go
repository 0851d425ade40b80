package consumer

import (
	"cmp"
	"context"
	"time"

	"sqsgate/internal/ydb"
)

// Depth is the message counts of a queue and the send time of its oldest message.
type Depth struct {
	Counts
	// Oldest is the earliest SentTimestamp of the counted messages, or zero if there are none. For a dead letter in a FIFO
	// queue, the time at which it was moved there counts instead.
	Oldest time.Time
	// Written is the sum of the partitions' end offsets, which grows with every message of any
	// writer. It drops only when the server removes a partition.
	Written int64
	// MayBeOlder means that some partition has messages of which none was read, so Oldest does not cover them.
	MayBeOlder bool
}

// Age returns how old the oldest message is at now, or 0 for an empty queue.
func (d Depth) Age(now time.Time) time.Duration {
	if d.Oldest.IsZero() {
		return 0
	}
	return max(0, now.Sub(d.Oldest))
}

// depth returns false if there are messages but none of them has been read yet.
func (s *summary) depth() (Depth, bool) {
	d := Depth{Counts: s.counts}
	for _, e := range s.extents {
		d.Written += e.end
	}
	for _, t := range s.partitionCounts {
		d.MayBeOlder = d.MayBeOlder || t.lacksAge()
	}
	if s.oldest == 0 {
		return d, s.counts == Counts{}
	}
	d.Oldest = time.UnixMilli(s.oldest)
	return d, true
}

// Depth returns the depth of a queue, for monitoring. It never opens the queue or keeps it open.
// A queue that is closed, or that another gateway owns, is counted by reading its journal and topic.
func (c *Consumer) Depth(ctx context.Context, spec Spec) (Depth, error) {
	// Try the cheapest source first: the open queue, then the cached counts of a closed one, and then the journal.
	q, closed := c.lookUpAny(&spec)
	if q != nil {
		if d, ok, err := q.depth(ctx); ok || err != nil || spec.SparesReads {
			return d, err
		}
	}

	stored := c.newStoredQueue(&spec)
	partitions, err := stored.client.offsets(ctx)
	if err != nil {
		return Depth{}, err
	}
	if closed.isRewound(partitions) {
		closed = nil
	}
	if closed != nil {
		if s, ok := c.countClosed(ctx, stored.client, *closed, partitions); ok {
			if d, ok := s.depth(); ok || spec.SparesReads {
				return d, nil
			}
		}
	}

	s, err := stored.summarize(ctx, partitions, closed.partitionCountsUnder(spec.Settings))
	if err != nil {
		return Depth{}, err
	}

	if q == nil {
		c.keepSummary(&spec, &s)
	}
	d, _ := s.depth() // Without SparesReads, the age is unknown only if the topic lost the messages meanwhile.
	return d, nil
}

// assumedMessageBytes is the size of a message in HasBacklog if the server reports none, as a cluster does for a small
// partition.
const assumedMessageBytes = 16 << 10

// HasBacklog estimates from the topic's offsets whether Depth may need a large read. It reads no messages, and returns true
// if the topic cannot be described.
func (c *Consumer) HasBacklog(ctx context.Context, spec Spec) bool {
	client := c.newTopicClient(&spec)
	partitions, err := client.offsets(ctx)
	if err != nil {
		return true
	}

	for id, p := range partitions {
		if p.uncommitted()*cmp.Or(client.boundOf(id).MessageBytes, assumedMessageBytes) >= ydb.BacklogBytes {
			return true
		}
	}
	return false
}

// DepthIfOpen returns the depth of an open queue from memory and the topic's offsets. Unlike Depth, it reads no
// messages. It returns false if the queue is not open, has loaded none of its messages, or cannot be counted.
func (c *Consumer) DepthIfOpen(ctx context.Context, spec Spec) (Depth, bool) {
	q, _ := c.lookUpAny(&spec)
	if q == nil {
		return Depth{}, false
	}

	d, ok, err := q.depth(ctx)
	return d, ok && err == nil
}

// depth returns false if there are messages but none of them has been read yet. With ErrBroken, it returns an estimate.
func (q *Queue) depth(ctx context.Context) (Depth, bool, error) {
	s, err := q.summarize(ctx, nil)
	if err == nil {
		for _, o := range q.assignment.serving() {
			o.wrote(s.extents[o.partition].end - 1) // This lets LoadedDepth count the messages of other writers.
		}
	}

	d, ok := s.depth()
	return d, ok, err
}

// LoadedDepth returns the depth of an open queue from memory, without a call to the server. It
// returns false if the queue is not open, or has a backlog beyond what it reads ahead.
func (c *Consumer) LoadedDepth(ctx context.Context, spec Spec) (Depth, bool) {
	q, _ := c.lookUpAny(&spec)
	if q == nil {
		return Depth{}, false
	}
	owners, partitions := q.assignment.knownEnds()
	if owners == nil {
		return Depth{}, false
	}
	s, err := q.sum(ctx, owners, partitions)
	if err != nil || s.backlog {
		return Depth{}, false
	}
	return s.depth()
}

// knownEnds returns the partition owners and the last known end offsets. It returns nil if any partition is unreadable
// or not served, apart from those that have split and drained.
func (a *assignment) knownEnds() ([]*owner, map[int64]*PartitionOverview) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.current == nil || a.final != nil {
		return nil, nil
	}
	var owners []*owner
	ends := make(map[int64]*PartitionOverview, len(a.owners))
	for id, p := range a.partitions {
		switch o := a.owners[id]; {
		case o != nil && o.status().seesNewMessages():
			owners = append(owners, o)
			ends[id] = &PartitionOverview{End: max(p.End, o.status().written)}
		case p.Finished():
			ends[id] = &PartitionOverview{End: p.End, Committed: p.End}
		default:
			return nil, nil
		}
	}
	return owners, ends
}
