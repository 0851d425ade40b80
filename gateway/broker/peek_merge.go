package broker

import (
	"cmp"
	"context"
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
	// Incomplete means that a list of blocked FIFO groups, sorted by receive count, may lack groups with higher counts.
	Incomplete bool
}

// span is the range of offsets that remains to be searched in one partition.
type span struct {
	consumer.Span
	shard *Queue
}

// Peek returns a page of messages without receiving them or starting to consume the topic. Pass the previous page's
// Cursor to continue, or nil to start. p must satisfy ValidPeek, except that p.Newest is allowed without
// p.OnePartition.
func (b *Broker) Peek(ctx context.Context, q *Queue, p forward.Peek, cursor []consumer.Position) (*Peeked, error) {
	if !p.Newest && len(cursor) > 0 {
		p.Partition, p.Offset = cursor[0].Partition, cursor[0].Offset
	}
	spans, err := b.spans(ctx, q, &p, cursor)
	if err != nil {
		return nil, err
	}
	if p.Ranked {
		return b.peekRanked(ctx, p, spans)
	}

	out := new(Peeked)
	if p.Newest {
		err = b.peekNewest(ctx, q, p, spans, len(cursor) > 0, out)
	} else {
		err = b.peekInOrder(ctx, p, spans, len(q.Shards()) > 1, out)
	}
	for _, s := range spans {
		if s.From >= s.End {
			continue
		}
		out.Remaining += s.End - s.From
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
	byShard, err := b.Consumer.Offsets(ctx, q.spec)
	if err != nil {
		return nil, err
	}
	for i, shard := range q.Shards() {
		for _, offsets := range byShard[i] {
			s := offsets.Span(lease.State(p.State))
			if s.Partition == p.Partition {
				s.From = max(s.From, p.Offset)
				known = true
			}
			if p.Newest && cursor != nil {
				s.End = ends[s.Partition]
			}
			later := s.Partition > p.Partition && !p.OnePartition
			if s.From < s.End && (s.Partition == p.Partition || later) {
				spans = append(spans, span{s, shard})
			}
		}
	}
	if !known {
		return nil, consumer.ErrNoPartition
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.Partition, b.Partition) })
	return spans, nil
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

// peekInOrder searches in order of partition and offset, and shrinks the given offset ranges to what is left to search.
func (b *Broker) peekInOrder(ctx context.Context, p forward.Peek, spans []span, sharded bool, out *Peeked) error {
	p.OnePartition = p.OnePartition || sharded // The next partition may have another owner.
	size := 0
	ends := time.Now().Add(fillTime)
	for ; len(spans) > 0; spans = spans[1:] {
		full := p.Max <= 0 || size >= peekPageBytes/4
		if full || !time.Now().Before(ends) {
			break
		}
		p.Partition, p.Offset = spans[0].Partition, spans[0].From
		page, err := b.peekShard(ctx, spans[0].shard, p)
		if err != nil {
			return err
		}
		out.Entries = append(out.Entries, page.Entries...)
		out.Scanned += int64(page.Scanned)
		p.Max -= len(page.Entries)
		for i := range page.Entries {
			size += clientBytes(&page.Entries[i].Message)
		}
		if page.Next != nil {
			out.Cursor = []consumer.Position{*page.Next} // The owner may know of messages beyond the offset ranges in spans.
		}
		if page.Next != nil || !p.OnePartition {
			skipTo(spans, page.Next)
			return nil
		}
		spans[0].From = spans[0].End
	}
	return nil
}

// skipTo removes the offsets before next from the spans, or all offsets if next is nil.
func skipTo(spans []span, next *consumer.Position) {
	for i := range spans {
		s := &spans[i]
		switch {
		case next == nil, s.Partition < next.Partition:
			s.From = s.End
		case s.Partition == next.Partition:
			s.From = max(s.From, next.Offset)
		}
	}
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
