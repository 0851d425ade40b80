package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// clockSkew is how far the clocks of two nodes of a cluster may differ.
const clockSkew = 5 * time.Second

// search finds out which retried messages a partition already has. It reads the partition for the highest sequence
// number of one producer, and may skip records older than the messages' Numbered.Since. The result can
// therefore be too low, but never so that a stored message looks new. After an error or a timeout, the search resumes
// where it stopped.
type search struct {
	mark     int64
	floor    int64 // offset at which reading starts; s.mark already covers the earlier offsets
	inactive bool  // the partition accepts no more writes

	// The search covers every message whose sequence number is at least s.number, or whose earliest possible write time
	// is at least s.since.
	number, since int64
	// first is an offset below which none of the covered messages can be stored; see Lanes.CopyFrom.
	first   int64
	done    bool
	waiting bool // the last caller timed out while a read was in progress

	// scan is the partition reader that all searches share. It sets this field and the next two. A search covers the
	// messages written before it first used the reader.
	scan        *markScan
	tailsBefore int   // how many reads to the partition's end had begun before this search
	end         int64 // the partition's end offset, read after this search began; toTheEnd until known
}

// run reads enough of the partition to tell which of the messages are stored, and leaves the highest sequence number
// in s.mark. The messages are in ascending order. name identifies the producer; see laneName.
func (s *search) run(ctx context.Context, d *destination, partition int64, name string, messages []Numbered) error {
	s.widen(messages)
	if s.done {
		return nil
	}
	if !d.pool.enter() {
		return errScanDropped
	}
	defer d.pool.running.leave()
	scan := d.pool.topic(d.path).joinScan(partition)
	defer scan.leave()
	err := s.await(ctx, scan, name)
	s.done = err == nil
	s.waiting = errors.Is(err, errDetached)
	if staleOffsets(err) {
		s.floor = 0
		s.first = 0
	}
	if err != nil {
		return fmt.Errorf("searching partition %d for written messages: %w", partition, err)
	}
	return nil
}

// await waits until the partition's shared reader (scan) has read all offsets that this search needs.
func (s *search) await(ctx context.Context, scan *markScan, name string) error {
	for {
		read, err := scan.advance(s, name)
		if read == nil {
			return err
		}
		select {
		case <-read.done:
		case <-ctx.Done():
			if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
				return errDetached
			}
			return ctx.Err()
		}
		if read.err != nil {
			return read.err
		}
	}
}

// extend makes the search include what was written to the partition up to now.
func (s *search) extend() {
	s.done = false
	s.scan = nil
}

// widen extends the search back in time if the messages may have been written before the period searched so far.
func (s *search) widen(messages []Numbered) {
	number, since := messages[0].Number, messages[0].Since
	if s.covers(number) {
		return
	}
	for i := range messages {
		since = min(since, messages[i].Since)
	}
	if s.number == 0 || since < s.since {
		s.since = since
		s.done = false
	}
	s.number = number
}

// covers reports whether the search already includes a sequence number.
func (s *search) covers(number int64) bool { return s.number > 0 && number >= s.number }

// startAt sets the lowest possible offset of the messages that widen is about to add.
func (s *search) startAt(first int64) {
	if s.number == 0 || first < s.first {
		s.first = first
		s.done = false
	}
}

// start returns the write time from which the partition is read, in Unix milliseconds.
func (s *search) start() int64 { return max(0, s.since-clockSkew.Milliseconds()) }

// ancestor returns the search for a lane of an inactive partition. That partition accepts no more writes, so the lane's
// highest sequence number is final.
func (l *Lanes) ancestor(id laneID) *search {
	s := l.ancestors[id]
	if s == nil {
		if l.ancestors == nil {
			l.ancestors = make(map[laneID]*search)
		}
		s = &search{inactive: true}
		l.ancestors[id] = s
	}
	return s
}

// searchAncestor searches a lane of an inactive partition for earlier writes of the messages, and returns its highest
// sequence number. It reads nothing if the partition's last write is older than any possible write of the messages.
func (l *Lanes) searchAncestor(ctx context.Context, id laneID, messages []Numbered) (int64, error) {
	if l.exclusive.applies {
		return l.exclusive.searchAncestor(ctx, &l.destination, l.current, id, messages)
	}
	s := l.ancestor(id)
	if number := messages[0].Number; !s.covers(number) {
		s.startAt(l.firstPossible(id.partition, number))
	}
	s.widen(messages)
	if at, known := l.current.lastWrites[id.partition]; known && at < s.start() {
		s.done = true
	}
	err := s.run(ctx, &l.destination, id.partition, id.prefix(l.producer), messages)
	return s.mark, err
}

// skipInAncestors prevents duplicates after a split. It removes a message from n.batch if the message's lane in an
// ancestor partition has stored the same or a higher sequence number.
func (l *Lanes) skipInAncestors(ctx context.Context, n *lane) error {
	for _, partition := range l.current.ancestors(n.partition) {
		keys := l.current.keys(partition)
		stored := make(map[int64]bool)
		for i := range n.batch {
			msg := &n.batch[i]
			key := msg.key()
			if !keys.contains(key) {
				continue
			}
			mark, err := l.searchAncestor(ctx, laneID{partition, keys, laneIndex(keys, msg, key)}, n.batch[i:])
			if err != nil {
				return err
			}
			if msg.Number <= mark {
				stored[msg.Number] = true
			}
		}
		n.batch = slices.DeleteFunc(n.batch, func(msg Numbered) bool { return stored[msg.Number] })
	}
	return nil
}

// origin is the partition whose messages a writer copies. The zero value means none.
type origin struct {
	path      string
	partition int64
}

// CopyFrom declares that the sequence number of each message is its offset plus one in the given partition of another
// topic. No writer can store a copy before its original exists. If this pool has written the original or an earlier
// message, a search for the copy therefore skips what the target is known to have held before that write.
// Call CopyFrom before the first write.
func (l *Lanes) CopyFrom(path string, partition int64) { l.origin = origin{path, partition} }

// firstPossible returns an offset of a partition below which no writer can have stored the sequence number or a higher one.
func (l *Lanes) firstPossible(partition, number int64) int64 {
	source := l.pool.existing(l.origin.path)
	if source == nil {
		return 0
	}
	at := source.timeline(nil, l.origin.partition).AbsentAt(number - 1)
	return l.pool.topic(l.path).timeline(l.current, partition).EndBefore(at)
}
