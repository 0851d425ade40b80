package partition

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/internal/ydb"
)

// clockSkew is how far the clocks of two nodes of a cluster may differ.
const clockSkew = 5 * time.Second

// search finds the marks of a partition's two lanes by reading it. It ignores what was written
// before the Since of the messages in question, so a mark that is below all of them may be too low.
// It outlives the deadline of its caller. After an error, it continues where it stopped.
type search struct {
	marks [2]int64
	floor int64 // there is no number above the marks before this offset

	// The search is valid for messages with at least this number, or at least this Since.
	number, since int64
	next          int64 // the offset at which reading continues
	done          bool

	reading  *detached[findings] // nil unless the last caller has left it
	extended bool                // reading ends at an offset that is no longer sufficient
}

// findings are the result of a read, which is partial after an error.
type findings struct {
	marks [2]int64
	next  int64 // the offset after the last message that was seen
}

// run makes the marks valid for the messages, which are in ascending order. Without an error, it has
// read the partition to its end.
func (s *search) run(ctx context.Context, d *destination, partition int64, finder laneFinder, messages []Numbered) error {
	s.widen(messages)
	for !s.done {
		if s.reading == nil {
			s.read(ctx, ydb.SourceOf(d.pool.topics, d.path, partition), finder)
		}
		if err := s.await(ctx, d.pool); err != nil {
			return fmt.Errorf("searching partition %d for written messages: %w", partition, err)
		}
	}
	return nil
}

// read starts to read the rest of the partition.
func (s *search) read(ctx context.Context, source ydb.Source, finder laneFinder) {
	from, start := s.next, s.start()
	s.extended = false
	s.reading = detach(ctx, func(ctx context.Context) (findings, error) {
		found := findings{next: from}
		err := source.Tail(ctx, from, start, func(m *ydb.Message) {
			if half, ok := finder(m.ProducerID); ok {
				found.marks[half] = max(found.marks[half], m.SeqNo)
			}
			found.next = m.Offset + 1
		})
		return found, err
	})
}

// await waits for the read and applies its findings.
func (s *search) await(ctx context.Context, pool *Pool) error {
	found, err := s.reading.wait(ctx, pool)
	if errors.Is(err, errDetached) {
		return err
	}
	s.reading.cancel()
	s.reading = nil
	for half, mark := range found.marks {
		s.marks[half] = max(s.marks[half], mark)
	}
	s.next = found.next
	s.done = err == nil && !s.extended
	if err != nil && !retryable(err) {
		s.floor, s.next = 0, 0 // the offsets may be those of a deleted topic
	}
	return err
}

// extend makes the search include what was written to the partition up to now.
func (s *search) extend() {
	s.done = false
	s.extended = true
}

// widen restarts the search if it is not valid for the messages.
func (s *search) widen(messages []Numbered) {
	number, since := messages[0].Number, messages[0].Since
	if s.number > 0 && number >= s.number {
		return
	}
	for i := range messages {
		since = min(since, messages[i].Since)
	}
	if s.number == 0 || since < s.since {
		s.reading.stop()
		s.reading = nil
		s.since = since
		s.next = s.floor
		s.done = false
	}
	s.number = number
}

// start returns the write time from which the partition is read.
func (s *search) start() time.Time {
	return time.UnixMilli(max(0, s.since-clockSkew.Milliseconds()))
}

// ancestor is an inactive partition. It accepts no more writes, so its marks are final.
type ancestor struct {
	keys span
	search
}

// ancestor returns the state of an inactive partition.
func (l *Lanes) ancestor(id int64) *ancestor {
	a := l.ancestors[id]
	if a == nil {
		if l.ancestors == nil {
			l.ancestors = make(map[int64]*ancestor)
		}
		a = &ancestor{keys: l.current.keys(id)}
		l.ancestors[id] = a
	}
	return a
}

// skipInAncestors removes the messages from a lane's batch that are at or below the mark of the
// lane that held their key in an ancestor.
func (l *Lanes) skipInAncestors(ctx context.Context, n *lane) error {
	first := n.batch[0].Number
	if first >= n.beyondAncestors {
		return nil
	}
	beyond := first
	ids := l.current.ancestors(n.partition)
	for _, id := range ids {
		a := l.ancestor(id)
		a.widen(n.batch)
		if at, known := l.current.lastWrites[id]; known && at < a.start().UnixMilli() {
			a.done = true
		}
		if err := a.run(ctx, &l.destination, id, halvesOf(l.producer, id, a.keys), n.batch); err != nil {
			return err
		}
		beyond = max(beyond, a.marks[0]+1, a.marks[1]+1)
	}
	n.beyondAncestors = min(n.beyondAncestors, beyond)
	left := n.batch[:0]
	for _, msg := range n.batch {
		key := msg.key()
		settled := false
		for _, id := range ids {
			a := l.ancestors[id]
			if !settled && a.keys.contains(key) {
				settled = msg.Number <= a.marks[laneIn(id, a.keys, key).half]
			}
		}
		if !settled {
			left = append(left, msg)
		}
	}
	clear(n.batch[len(left):])
	n.batch = left
	return nil
}
