package broker

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/gateway/broker/forward"
)

// fillTime is how long Peek keeps starting further searches of partitions to fill its page.
const fillTime = time.Second

// Peeked is one page of Broker.Peek results, merged from all shards.
type Peeked struct {
	Entries []PageEntry
	// Cursor is where the next page starts, and is empty on the last page. A newest-first search has one position for each
	// remaining partition. Other searches have a single position.
	Cursor []consumer.Position
	// Scanned counts the messages that were read, and Remaining the offsets that are left.
	Scanned, Remaining int64
	// Unreadable has the messages before Cursor whose bodies could not be searched.
	Unreadable []consumer.Position
	// Incomplete means that a list of blocked FIFO groups, sorted by receive count, may lack groups with higher counts.
	Incomplete bool
}

// span is the range of offsets that remains to be searched in one partition.
type span struct {
	consumer.Span
	shard        *Queue
	messageBytes int64 // see consumer.Outline
	resumed      bool  // the previous page has ended within the partition
	clipped      bool  // the caller wants no messages from End on
}

func (s span) contains(at consumer.Position) bool {
	return at.Partition == s.Partition && s.From <= at.Offset && at.Offset < s.End
}

// Peek returns a page of messages without receiving them or starting to consume the topic. Pass the previous page's
// Cursor to continue, or nil to start. p must satisfy ValidPeek, except that p.Newest is allowed without
// p.OnePartition.
//
// It searches only the offsets in within, by partition. Nil means all offsets, and is required with p.Newest or p.Ranked.
func (b *Broker) Peek(ctx context.Context, q *Queue, p forward.Peek, cursor []consumer.Position, within map[int64]consumer.Span) (*Peeked, error) {
	if !p.Newest && len(cursor) > 0 {
		p.Partition, p.Offset = cursor[0].Partition, cursor[0].Offset
	}
	spans, err := b.spans(ctx, q, &p, cursor)
	if err != nil {
		return nil, err
	}
	if within != nil {
		spans = clip(spans, within)
	}
	if p.Ranked {
		return b.peekRanked(ctx, p, spans)
	}

	out := new(Peeked)
	if p.Newest {
		err = b.peekNewest(ctx, q, p, spans, len(cursor) > 0, out)
	} else {
		// The next partition may have another owner, or other offsets of interest.
		p.OnePartition = p.OnePartition || len(q.Shards()) > 1 || within != nil
		err = orderedSearch{b.peekShard}.run(ctx, p, spans, out)
	}
	for _, s := range spans {
		if s.From >= s.End {
			continue
		}
		out.Remaining += s.End - s.From
		out.Unreadable = slices.DeleteFunc(out.Unreadable, s.contains)
		if p.Newest {
			out.Cursor = append(out.Cursor, consumer.Position{Partition: s.Partition, Offset: s.End})
		} else if out.Cursor == nil {
			out.Cursor = []consumer.Position{{Partition: s.Partition, Offset: s.From}}
		}
	}
	return out, err
}

// spans returns the offset ranges that a peek has yet to search, in order of partition.
func (b *Broker) spans(ctx context.Context, q *Queue, p *forward.Peek, cursor []consumer.Position) (spans []span, err error) {
	ends := make(map[int64]int64, len(cursor))
	known := !p.OnePartition
	for _, at := range cursor {
		ends[at.Partition] = at.Offset
	}
	outlines, err := b.Consumer.Outlines(ctx, q.spec)
	if err != nil {
		return nil, err
	}
	shards := q.Shards()
	for _, outline := range outlines {
		s := outline.Span(lease.State(p.State))
		resumed := s.Partition == p.Partition && p.Offset > s.From
		if s.Partition == p.Partition {
			s.From = max(s.From, p.Offset)
			known = true
		}
		if p.Newest && cursor != nil {
			s.End = ends[s.Partition]
		}
		later := s.Partition > p.Partition && !p.OnePartition
		if s.From < s.End && (s.Partition == p.Partition || later) {
			spans = append(spans, span{Span: s, shard: shards[outline.Shard], messageBytes: outline.MessageBytes, resumed: resumed})
		}
	}
	if !known {
		return nil, consumer.ErrNoPartition
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.Partition, b.Partition) })
	return spans, nil
}

// clip returns the parts of the spans that lie within the wanted offsets.
func clip(spans []span, wanted map[int64]consumer.Span) (clipped []span) {
	for _, s := range spans {
		w := wanted[s.Partition]
		s.clipped = w.End <= s.End
		s.From = max(s.From, w.From)
		s.End = min(s.End, w.End)
		if s.From < s.End {
			clipped = append(clipped, s)
		}
	}
	return clipped
}

// Lineage returns all offsets of the given partitions and of their ancestors, for Peek. A message group is ordered
// only within those.
func (q *Queue) Lineage(ctx context.Context, c *consumer.Consumer, partitions []int64) (map[int64]consumer.Span, error) {
	outlines, err := c.Outlines(ctx, q.spec)
	if err != nil {
		return nil, err
	}
	parents := make(map[int64][]int64, len(outlines))
	for _, p := range outlines {
		parents[p.Partition] = p.Parents
	}

	lineage := make(map[int64]consumer.Span)
	for rest := slices.Clone(partitions); len(rest) > 0; rest = rest[1:] {
		if _, seen := lineage[rest[0]]; !seen {
			lineage[rest[0]] = consumer.Span{Partition: rest[0], End: math.MaxInt64}
			rest = append(rest, parents[rest[0]]...)
		}
	}
	return lineage, nil
}

// peekShard gets a page of messages from the gateway that owns a shard.
func (b *Broker) peekShard(ctx context.Context, shard *Queue, p forward.Peek) (*Page, error) {
	o := b.dispatch(ctx, shard, &operation{kind: opPeek, peek: &p})
	if o.err != nil {
		return nil, o.err
	}
	for i := range o.peeked.Entries {
		o.peeked.Entries[i].shard = shard
	}
	return o.peeked, nil
}

// Reach returns the write time of the oldest message that the topic still retains for replay, in Unix milliseconds, or 0.
func (b *Broker) Reach(ctx context.Context, q *Queue) (int64, error) {
	return b.Consumer.Reach(ctx, q.wholeSpec())
}

// ReplayableSince returns the earliest arrival time, in Unix milliseconds, for which a deleted message can reliably be
// resent. The topic may remove older messages as soon as they are deleted. All shards have the same retention, so
// asking one is enough.
func (b *Broker) ReplayableSince(ctx context.Context, q *Queue) (since, topicPeriod int64, err error) {
	return b.Consumer.ReplayableSince(ctx, q.Shards()[0].spec)
}
