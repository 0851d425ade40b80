package partition

import (
	"context"
	"fmt"
	"strings"
	"time"

	"sqsgate/internal/ydb"
)

// clockSkew is how far the clocks of two nodes of a cluster may differ.
const clockSkew = 5 * time.Second

// search finds the marks of a partition's two lanes by reading it. It ignores what was written
// before the Since of the messages in question, so a mark that is below all of them may be too low.
// After an error, it continues where it stopped.
type search struct {
	marks [2]int64
	floor int64 // there is no number above the marks before this offset

	// The search is valid for messages with at least this number, or at least this Since.
	number, since int64
	next          int64 // the offset at which reading continues
	done          bool
}

// run makes the marks valid for the messages, which are in ascending order.
func (s *search) run(ctx context.Context, d *destination, partition int64, keys span, messages []Numbered) error {
	if s.widen(messages); s.done {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	var prefixes [2]string
	for half := range prefixes {
		prefixes[half] = laneID{partition, keys, half}.prefix(d.producer)
	}
	err := ydb.SourceOf(d.pool.topics, d.path, partition).Tail(ctx, s.next, s.start(), func(m *ydb.Message) {
		for half, prefix := range prefixes {
			if strings.HasPrefix(m.ProducerID, prefix) {
				s.marks[half] = max(s.marks[half], m.SeqNo)
			}
		}
		s.next = m.Offset + 1
	})
	if err != nil {
		if !retryable(err) {
			s.floor, s.next = 0, 0 // the offsets may be those of a deleted topic
		}
		return fmt.Errorf("searching partition %d for written messages: %w", partition, err)
	}
	s.done = true
	return nil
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
		s.since, s.next, s.done = since, s.floor, false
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
	beyond, ids := first, l.current.ancestors(n.partition)
	for _, id := range ids {
		a := l.ancestor(id)
		a.widen(n.batch)
		if at, known := l.current.lastWrites[id]; known && at < a.start().UnixMilli() {
			a.done = true
		}
		if err := a.run(ctx, &l.destination, id, a.keys, n.batch); err != nil {
			return err
		}
		beyond = max(beyond, a.marks[0]+1, a.marks[1]+1)
	}
	n.beyondAncestors = min(n.beyondAncestors, beyond)
	left := n.batch[:0]
	for _, msg := range n.batch {
		key, settled := msg.key(), false
		for _, id := range ids {
			a := l.ancestors[id]
			settled = settled || a.keys.contains(key) && msg.Number <= a.marks[laneIn(id, a.keys, key).half]
		}
		if !settled {
			left = append(left, msg)
		}
	}
	clear(n.batch[len(left):])
	n.batch = left
	return nil
}
