package broker

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// Each search of a partition costs a read session, so few large searches are cheaper
// than many small ones. But most partitions contribute little to a page. The first search of a partition is therefore
// small, and a partition that runs out of results is searched again for more.
const (
	// firstPages and laterPages are how many pages the searches of all partitions ask for together. minFirst and
	// minLater are the fewest messages that one of them asks for.
	firstPages, laterPages = 2, 16
	minFirst, minLater     = 8, 32
	// heldPages is how many times peekPageBytes the later searches of all partitions may return together.
	heldPages = 4
)

// backlog is the state of a newest-first search in one partition.
type backlog struct {
	entries  []PageEntry // found but not returned, newest first
	below    int64       // the lower offsets have not been searched
	horizon  int64       // the latest time at which a message that has not been searched can have arrived
	searched time.Time   // of the last search; zero before the first
	// limited means that a search for the current page has ended at a limit on time or bytes.
	limited bool
	// unreadable is Page.Unreadable, as far as no page has reported it.
	unreadable []consumer.Position
}

// end returns the offset below which the next page continues.
func (l *backlog) end() int64 {
	if len(l.entries) > 0 {
		return l.entries[0].Message.Offset + 1
	}
	return l.below
}

// peekNewest searches every partition backwards, and shrinks the given offset ranges to what is left to search. To keep
// newest-first order across pages, it withholds a message while any partition may still have a newer one.
func (b *Broker) peekNewest(ctx context.Context, q *Queue, p forward.Peek, spans []span, continued bool, out *Peeked) error {
	p.OnePartition = true
	key := listingKey{queue: q.key, peek: p}
	key.peek.Max = 0
	var held map[int64]*backlog
	if continued {
		held = b.listings.take(key, spans)
	}
	backlogs := make([]*backlog, len(spans))
	for i, s := range spans {
		l := held[s.Partition]
		if l == nil || time.Since(l.searched) > listingTime {
			l = &backlog{below: s.End, horizon: math.MaxInt64}
		}
		l.limited = false
		l.dropBelow(s.From)
		backlogs[i] = l
	}

	if err := b.mergeNewest(consumer.WithOneDescription(ctx), p, spans, backlogs, out); err != nil {
		return err
	}

	held = make(map[int64]*backlog)
	for i, l := range backlogs {
		spans[i].End = l.end()
		out.Unreadable = append(out.Unreadable, l.unreadable...)
		l.unreadable = slices.DeleteFunc(l.unreadable, func(at consumer.Position) bool { return !spans[i].contains(at) })
		if spans[i].From < spans[i].End {
			held[spans[i].Partition] = l
		}
	}
	// A client that asks for the largest pages is a program, whose next request follows at once. Other clients get
	// messages in their current state.
	if p.Max == operator.MaxMessageLimit && len(held) > 0 {
		b.listings.keep(key, held)
	}
	return nil
}

// dropBelow removes the messages below an offset.
func (l *backlog) dropBelow(offset int64) {
	l.entries = slices.DeleteFunc(l.entries, func(e PageEntry) bool { return e.Message.Offset < offset })
	if l.below <= offset {
		l.below = 0
	}
}

// mergeNewest fills the page from the backlogs, and searches those that may have a newer message than the next one. It
// ends early if a search was limited, or after fillTime. The first searches do not count towards that time, unless they are
// so slow that further ones could make the page late.
func (b *Broker) mergeNewest(ctx context.Context, p forward.Peek, spans []span, backlogs []*backlog, out *Peeked) error {
	began := time.Now()
	var ends time.Time
	for size := 0; len(out.Entries) < p.Max && size < peekPageBytes; {
		newest, blocking := nextNewest(backlogs)
		if len(blocking) == 0 {
			if newest == nil {
				return nil
			}
			size += clientBytes(&newest.entries[0].Message)
			out.Entries = append(out.Entries, newest.entries[0])
			newest.entries = newest.entries[1:]
			continue
		}

		late := !ends.IsZero() && time.Now().After(ends)
		if late || slices.ContainsFunc(blocking, func(i int) bool { return backlogs[i].limited }) {
			return nil
		}
		if err := b.searchBacklogs(ctx, p, spans, backlogs, blocking, out); err != nil {
			return err
		}
		if ends.IsZero() {
			ends = began.Add(min(time.Since(began)+fillTime, 3*fillTime))
		}
	}
	return nil
}

// nextNewest returns the backlog with the newest entry, or nil, and the indexes of the backlogs that have no entries
// but may have a newer message.
func nextNewest(backlogs []*backlog) (newest *backlog, blocking []int) {
	for _, l := range backlogs {
		if len(l.entries) > 0 && (newest == nil || byArrival(l.entries[0], newest.entries[0]) >= 0) {
			newest = l
		}
	}
	for i, l := range backlogs {
		if len(l.entries) == 0 && l.below > 0 && (newest == nil || l.horizon > newest.entries[0].Message.Arrived) {
			blocking = append(blocking, i)
		}
	}
	return newest, blocking
}

// searchBacklogs searches the backlogs with the given indexes once. Together they stay within the limits of one search.
func (b *Broker) searchBacklogs(ctx context.Context, p forward.Peek, spans []span, backlogs []*backlog, indexes []int, out *Peeked) error {
	p.Share = max(p.Share, 1) * max(len(indexes), len(spans)/heldPages)
	scanned := make([]int, len(indexes))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(consumer.ConcurrentSearches)
	for n, i := range indexes {
		l := backlogs[i]
		one := p
		one.Partition, one.Offset = spans[i].Partition, l.below
		one.Max = min(p.Max, max(laterPages*p.Max/len(spans), minLater))
		if l.searched.IsZero() {
			one.Max = min(p.Max, max(firstPages*p.Max/len(spans), minFirst))
		}
		g.Go(func() error {
			page, err := b.peekShard(ctx, spans[i].shard, one)
			if err != nil {
				return err
			}
			scanned[n] = page.Scanned
			*l = backlog{entries: page.Entries, horizon: page.Horizon, searched: time.Now(), limited: len(page.Entries) < one.Max, unreadable: l.unreadable}
			if page.Next != nil {
				l.below = page.Next.Offset
			}
			l.dropBelow(spans[i].From)
			l.unreadable = append(l.unreadable, slices.DeleteFunc(page.Unreadable, func(at consumer.Position) bool { return at.Offset < l.below })...)
			return nil
		})
	}
	err := g.Wait()
	for _, n := range scanned {
		out.Scanned += int64(n)
	}
	return err
}

func byArrival(a, b PageEntry) int { return cmp.Compare(a.Message.Arrived, b.Message.Arrived) }
