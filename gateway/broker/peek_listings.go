package broker

import (
	"slices"
	"sync"
	"time"

	"sqsgate/gateway/broker/forward"
)

const (
	// listingTime is how long after its search a message may still be returned by a newest-first listing.
	listingTime = 10 * time.Second
	// maxListings is the number of listings that are kept. Each holds about heldPages pages at most.
	maxListings = 2
)

// listingKey is what the pages of a listing have in common.
type listingKey struct {
	queue string
	peek  forward.Peek
}

type listing struct {
	key      listingKey
	backlogs map[int64]*backlog // by partition
}

// listings keeps the messages that newest-first listings have found but not returned, for their next pages. A page's
// cursor is complete without them, so a listing that is not here only searches again.
type listings struct {
	mu   sync.Mutex
	kept []*listing // the oldest first
}

// keep stores the backlogs for listingTime. The caller must not use them again.
func (s *listings) keep(key listingKey, backlogs map[int64]*backlog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.kept) == maxListings {
		s.remove(s.kept[0])
	}
	l := &listing{key: key, backlogs: backlogs}
	s.kept = append(s.kept, l)
	time.AfterFunc(listingTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.remove(l)
	})
}

// take removes and returns the backlogs of a listing that continues at the ends of the spans, or returns nil.
func (s *listings) take(key listingKey, spans []span) map[int64]*backlog {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.kept {
		backlogs := l.backlogs
		differs := func(s span) bool { return backlogs[s.Partition] == nil || backlogs[s.Partition].end() != s.End }
		if l.key == key && !slices.ContainsFunc(spans, differs) {
			s.remove(l)
			return backlogs
		}
	}
	return nil
}

// remove frees a listing's messages, although its timer still refers to it. mu is held.
func (s *listings) remove(l *listing) {
	l.backlogs = nil
	s.kept = slices.DeleteFunc(s.kept, func(kept *listing) bool { return kept == l })
}
