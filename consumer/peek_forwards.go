package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Beginning to search a partition takes several round trips, however few messages it has. A search therefore takes
// small partitions concurrently, if the page would reach them all, and then merges their results in order.

// SpareMatches is how many matches beyond a full page a selective search may find and then discard. How many messages
// match is not known when the page begins.
const SpareMatches = 1000

// stretch is the offsets [from, End) that a search has to cover in one partition.
type stretch struct {
	*PartitionOverview
	from int64
}

func (r stretch) length() int64 { return r.End - r.from }

// forwards searches the partitions in order, and returns the position at which the next page begins, or nil.
func (s *search) forwards(ctx context.Context) (*Position, error) {
	var rest []stretch
	for _, id := range slices.Sorted(maps.Keys(s.partitions)) {
		p := s.partitions[id]
		if at, ok := s.startIn(p); ok {
			rest = append(rest, stretch{p, max(at.Offset, p.first(s.State))})
		}
	}

	for len(rest) > 0 {
		// The first partition is searched even if the bounds are reached, so that paging advances.
		if s.covered > 0 && s.exhausted() {
			return &Position{rest[0].ID, rest[0].from}, nil
		}
		n := s.fitting(rest)
		next, err := s.searchTogether(ctx, rest[:n])
		switch {
		case err != nil, next != nil && (len(s.found) == s.Max || s.exhausted()):
			return next, err
		case next != nil: // A partition has used up only its share.
			rest = slices.DeleteFunc(rest, func(r stretch) bool { return r.ID < next.Partition })
			rest[0].from = next.Offset
		default:
			rest = rest[n:]
		}
	}
	return nil, nil
}

// fitting returns how many of the first partitions to search concurrently, which is at least one. Each must fit into
// an equal share of what the page may still read, and the earlier ones must not be expected to fill the page.
func (s *search) fitting(rest []stretch) int {
	// A Matcher's decompression counts as reading, so the stored sizes can be far too low. If the previous page has ended
	// within a partition, they probably are, and the rest of that partition shows what a message costs.
	if s.Matcher != nil && s.covered == 0 && rest[0].from > rest[0].first(s.State) {
		return 1
	}
	costBytes := int64(s.bytes / max(1, s.messages))

	room := float64(s.Max - len(s.found))
	if s.Selective() {
		room += SpareMatches
	}
	matchRate := 1.0
	if s.covered > 0 {
		matchRate = float64(len(s.found)) / float64(s.covered)
	}

	var mostMessages, mostBytes int64
	for i, r := range rest {
		mostMessages = max(mostMessages, r.length())
		mostBytes = max(mostBytes, r.length()*max(costBytes, s.stored.client.boundOf(r.ID).MessageBytes))
		tooMany := int64(i+1)*mostMessages >= int64(s.maxMessages/s.Share-s.messages)
		tooLarge := int64(i+1)*mostBytes >= int64(s.maxBytes/s.Share-s.bytes)
		if tooMany || tooLarge || room < 0 || i == ConcurrentSearches {
			return max(i, 1)
		}
		room -= matchRate * float64(r.length())
	}
	return len(rest)
}

// searchTogether searches partitions concurrently, and adds their results to the page. If it cannot finish them, it
// returns the position at which the search continues.
func (s *search) searchTogether(ctx context.Context, stretches []stretch) (*Position, error) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// Only the page's first partition may take as long as it needs. The others are left to the next page if they are slow.
	optional, cancelOptional := context.WithDeadlineCause(ctx, s.ends.Add(s.period), errPageEnded)
	defer cancelOptional()

	parts := make([]*partSearch, len(stretches))
	for i, r := range stretches {
		// The first partition is not held to a share, because the sizes of the messages may be unknown.
		sharers := len(stretches)
		if i == 0 {
			sharers = 1
		}
		part := s.newPart(r, sharers)
		parts[i] = part
		if i == 0 && s.covered == 0 {
			running.Go(func() { part.run(ctx) })
			continue
		}
		part.latestEnd = s.ends.Add(s.period / 2)
		running.Go(func() { part.run(optional) })
	}

	for _, part := range parts {
		<-part.done
		if part.err != nil {
			if s.covered > 0 && errors.Is(context.Cause(optional), errPageEnded) {
				return &Position{part.stretch.ID, part.stretch.from}, nil
			}
			return nil, fmt.Errorf("reading partition %d of %s: %w", part.stretch.ID, s.stored.rules.Topic, part.err)
		}
		if next := s.merge(part); next != nil {
			return next, nil
		}
	}
	return nil, nil
}

// partSearch is the search of one partition within a page.
type partSearch struct {
	search
	stretch stretch
	done    chan struct{} // closed when stopped and err are set
	stopped int64         // the offset at which the search continues
	err     error
}

// newPart returns the search of a partition, with its share of what the page may still read and return. parts is the
// number of such searches.
func (s *search) newPart(r stretch, parts int) *partSearch {
	part := &partSearch{search: *s, stretch: r, done: make(chan struct{})}
	part.Max = s.Max - len(s.found)
	part.found = nil
	part.Share = s.Share * parts
	part.maxMessages = s.maxMessages - s.messages*s.Share
	part.maxBytes = s.maxBytes - s.bytes*s.Share
	part.messages = 0
	part.bytes = 0
	return part
}

func (p *partSearch) run(ctx context.Context) {
	defer close(p.done)
	r := p.stretch
	var with withMachine
	if with, p.err = p.machineOf(ctx, r.PartitionOverview, r.from); p.err == nil {
		p.stopped, p.err = p.scan(ctx, with, r.ID, r.from, r.End)
	}
}

// merge adds the results of a partition to the page. If the partition is unfinished, it returns the position at which the
// search continues.
func (s *search) merge(part *partSearch) *Position {
	s.messages += part.messages
	s.bytes += part.bytes
	s.timedOut = part.timedOut
	s.horizon = min(s.horizon, part.horizon)
	s.covered += part.stopped - part.stretch.from

	taken := min(len(part.found), s.Max-len(s.found))
	s.found = append(s.found, part.found[:taken]...)
	switch {
	case taken < len(part.found):
		return &Position{part.stretch.ID, part.found[taken].Offset}
	case part.stopped < part.stretch.End:
		return &Position{part.stretch.ID, part.stopped}
	}
	return nil
}
