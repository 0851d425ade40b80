package broker

import (
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/gateway/broker/forward"
)

// optionalSearchTime bounds the search of a partition that can be left to the next page.
const optionalSearchTime = 4 * time.Second

// orderedSearch searches in order of partition and offset.
type orderedSearch struct {
	peekShard func(ctx context.Context, shard *Queue, p forward.Peek) (*Page, error)
}

// run fills a page, and shrinks the given offset ranges to what is left to search.
// With p.OnePartition, it asks for each partition separately, and for small ones concurrently.
func (o orderedSearch) run(ctx context.Context, p forward.Peek, spans []span, out *Peeked) error {
	if len(spans) == 0 {
		return nil
	}
	p.Share = max(p.Share, 1)
	if !p.OnePartition {
		page, err := o.peekSpan(ctx, p, spans[0])
		if err == nil {
			out.add(page)
			skipTo(spans, page.Next)
		}
		return err
	}

	page := &orderedPage{Peeked: out, request: p}
	for ends := time.Now().Add(fillTime); len(spans) > 0 && !page.isFull() && time.Now().Before(ends); {
		n := page.fitting(spans)
		if more, err := o.peekTogether(ctx, page, spans[:n]); !more {
			return err
		}
		spans = spans[n:]
	}
	return nil
}

// peekSpan searches from the start of a span. If the span is clipped, it leaves out what lies beyond it.
func (o orderedSearch) peekSpan(ctx context.Context, p forward.Peek, s span) (*Page, error) {
	p.Partition, p.Offset = s.Partition, s.From
	if !s.clipped {
		return o.peekShard(ctx, s.shard, p)
	}

	p.Max = int(min(int64(p.Max), s.End-s.From))
	page, err := o.peekShard(ctx, s.shard, p)
	if err != nil {
		return nil, err
	}
	page.Entries = slices.DeleteFunc(page.Entries, func(e PageEntry) bool { return e.Message.Offset >= s.End })
	if page.Next != nil && page.Next.Offset >= s.End {
		page.Next = nil
	}
	return page, nil
}

// peekTogether searches partitions concurrently, and adds their results to the page in order. It reports whether it has
// finished them all. The page ends before a later partition that is slow or fails, and the next page begins with that.
func (o orderedSearch) peekTogether(ctx context.Context, page *orderedPage, spans []span) (finished bool, err error) {
	var running sync.WaitGroup
	defer running.Wait()
	optional, cancel := context.WithTimeout(consumer.WithOneDescription(ctx), optionalSearchTime)
	defer cancel()

	p := page.request
	p.Max = page.room()
	shared := p
	shared.Share *= len(spans)
	later := make([]chan *Page, len(spans)-1)
	for i, s := range spans[1:] {
		later[i] = make(chan *Page, 1)
		running.Go(func() {
			found, _ := o.peekSpan(optional, shared, s) // nil after an error
			later[i] <- found
		})
	}

	// The first partition is not held to a share, because the sizes of the messages may be unknown.
	first, err := o.peekSpan(ctx, p, spans[0])
	if err != nil || !page.merge(first, &spans[0]) {
		return false, err
	}
	for i := range later {
		found := <-later[i]
		if found == nil || page.size+found.clientBytes() > peekPageBytes || !page.merge(found, &spans[i+1]) {
			return false, nil
		}
	}
	return true, nil
}

// orderedPage is a page that is put together from the searches of single partitions.
type orderedPage struct {
	*Peeked
	request forward.Peek
	size    int   // of the entries; see clientBytes
	read    int64 // estimated bytes
	cost    int64 // bytes that a message of the last search has cost
}

func (o *orderedPage) room() int { return o.request.Max - len(o.Entries) }

func (o *orderedPage) isFull() bool {
	return o.room() <= 0 || o.size >= peekPageBytes/4 || o.read*int64(o.request.Share) >= peekPageBytes
}

// fitting returns how many of the first spans to search concurrently, which is at least one. Each must fit into an equal
// share of a page, and the earlier ones must not be expected to fill it.
func (o *orderedPage) fitting(spans []span) int {
	p := &o.request
	room := int64(o.room())
	filter := consumer.PeekRequest{State: lease.State(p.State), Group: p.Group, Blocking: p.Blocking}
	if filter.Selective() || p.Selection != (forward.Selection{}) {
		room += consumer.SpareMatches
	}

	if p.Selection != (forward.Selection{}) && o.Scanned == 0 && spans[0].resumed { // as in package consumer
		return 1
	}

	var mostMessages, mostBytes int64
	for i, s := range spans {
		length := s.End - s.From
		mostMessages = max(mostMessages, length)
		mostBytes = max(mostBytes, length*max(o.cost, s.messageBytes))
		share := int64((i + 1) * p.Share)
		tooLarge := share*mostMessages >= consumer.PeekMessages || share*mostBytes >= peekPageBytes
		if tooLarge || room <= 0 || share > consumer.ConcurrentSearches {
			return max(i, 1)
		}
		room -= length
	}
	return len(spans)
}

// merge adds the results of a span as far as they fit, and shrinks the span. It reports whether the span is finished.
func (o *orderedPage) merge(found *Page, s *span) bool {
	if room := o.room(); len(found.Entries) > room {
		found.Next = &consumer.Position{Partition: s.Partition, Offset: found.Entries[room].Message.Offset}
		found.Entries = found.Entries[:room]
	}
	o.add(found)
	o.size += found.clientBytes()
	o.read += int64(found.Scanned) * s.messageBytes
	o.cost = int64(found.Bytes / max(1, found.Scanned))

	if found.Next != nil {
		s.From = max(s.From, found.Next.Offset)
		return false
	}
	s.From = s.End
	return true
}

// add appends the results of one search.
func (p *Peeked) add(page *Page) {
	p.Entries = append(p.Entries, page.Entries...)
	p.Scanned += int64(page.Scanned)
	p.Unreadable = append(p.Unreadable, page.Unreadable...)
	if page.Next != nil {
		p.Cursor = []consumer.Position{*page.Next} // The owner may know of messages beyond the described offsets.
	}
}

func (p *Page) clientBytes() (size int) {
	for i := range p.Entries {
		size += clientBytes(&p.Entries[i].Message)
	}
	return size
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
