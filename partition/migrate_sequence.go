// This file completes the unfinished moves and SNS deliveries in the journals of releases up to 0.3. Those releases wrote
// under one producer ID per partition, and the topic recognizes a repeated write only under that ID.

package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// Sequence writes messages exactly once under the caller's sequence numbers, so the caller can
// retry them after a crash. Unlike Pool.Write, it waits for each request before sending the next and
// returns no offsets. It is not safe for concurrent use.
//
// A topic binds a producer ID to one partition, so each partition gets its own ID. After a split, a
// message that may already be written is searched for in the partition's ancestors. With one
// producer, a partition never splits, so new writers use [Lanes]. See ADR 5.
type Sequence struct {
	destination
	lanes     map[int64]*lane   // by partition
	ancestors map[int64]*search // by partition
}

// Sequence returns a Sequence, which opens no session before its first Write. The producer ID must
// not be in use elsewhere, because a new session ends the previous one.
func (p *Pool) Sequence(path, producer string) *Sequence {
	return &Sequence{
		pool: p, path: path, producer: producer,
		lanes:     make(map[int64]*lane),
		ancestors: make(map[int64]*search),
	}
}

// ProducerOf returns the producer ID that a Sequence uses in a partition.
func ProducerOf(producer string, partition int64) string {
	return producer + "/" + strconv.FormatInt(partition, 10)
}

// Close ends the sessions, as [Lanes.Close] does. The Sequence can be used again.
func (s *Sequence) Close() {
	for _, n := range s.lanes {
		n.suspend(s.pool)
	}
}

// Disconnect ends the sessions, as [Lanes.Disconnect] does.
func (s *Sequence) Disconnect() {
	for _, n := range s.lanes {
		n.disconnect(s.pool)
	}
}

// Write returns nil when every message is durable, through this call or an earlier one. It follows
// partition splits. After an error some of the messages may be durable; a retry is safe if they
// have Tried set.
//
// A message is rejected only if it also fails alone as the first request of a new session. A session that
// fails to open, or a failed search, is retried until ctx ends, unless the topic is missing or read-only.
// Errors: *RejectedError, ErrTopicGone, ErrUnavailable when ctx ended first.
func (s *Sequence) Write(ctx context.Context, messages []Numbered) error {
	err := s.retry(ctx, messages, func(m *Map, again bool) error {
		err := s.writeNumbered(messages, again, func(messages []Numbered, tried bool) error {
			return s.write(ctx, m, messages, tried)
		})
		if err != nil {
			s.Close()
		}
		return err
	})
	if errors.Is(err, ErrTopicGone) {
		for _, n := range s.lanes {
			n.disconnect(s.pool)
		}
		clear(s.lanes)
		clear(s.ancestors)
	}
	return err
}

// write sends each partition its messages, in order, and waits for all of them. If tried is set, any of the messages
// may have been written before.
func (s *Sequence) write(ctx context.Context, m *Map, messages []Numbered, tried bool) error {
	var order []int64
	parts := make(map[int64][]Numbered)
	for i := range messages {
		id, err := partitionOf(m, &messages[i])
		if err != nil {
			return err
		}
		if parts[id] == nil {
			order = append(order, id)
		}
		msg := messages[i]
		msg.Tried = msg.Tried || tried
		parts[id] = append(parts[id], msg)
	}
	for _, id := range order {
		if err := s.writePart(ctx, m, id, parts[id]); err != nil {
			return fmt.Errorf("partition %d: %w", id, err)
		}
	}
	return nil
}

func partitionOf(m *Map, msg *Numbered) (int64, error) {
	id, ok := m.at(msg.key())
	if !ok {
		return 0, fmt.Errorf("%w: no partition for a message", errProtocol)
	}
	return id, nil
}

func (s *Sequence) writePart(ctx context.Context, m *Map, id int64, messages []Numbered) error {
	messages, err := s.skipInAncestors(ctx, m, id, messages)
	if err != nil || len(messages) == 0 {
		return err
	}
	n := s.lanes[id]
	if n == nil {
		n = &lane{partition: id}
		n.producer = ProducerOf(s.producer, id)
		n.name = n.producer
		s.lanes[id] = n
	}
	n.batch = messages
	err = n.run(ctx, &s.destination, false, true)
	n.batch = nil
	return err
}

// skipInAncestors filters out the retried messages (Tried) that were written before a split, by a call that may have
// missed the acknowledgement. A message counts as written if an ancestor partition that held its key has the same or
// a higher sequence number. An ancestor accepts no more writes, so the result is final. It modifies messages.
func (s *Sequence) skipInAncestors(ctx context.Context, m *Map, id int64, messages []Numbered) ([]Numbered, error) {
	for _, ancestor := range m.ancestors(id) {
		tried := slices.DeleteFunc(slices.Clone(messages), func(msg Numbered) bool { return !msg.Tried })
		if len(tried) == 0 {
			break
		}
		found := s.ancestors[ancestor]
		if found == nil {
			found = &search{inactive: true}
			s.ancestors[ancestor] = found
		}
		if err := found.run(ctx, &s.destination, ancestor, ProducerOf(s.producer, ancestor), tried); err != nil {
			return nil, err
		}
		keys := m.keys(ancestor)
		messages = slices.DeleteFunc(messages, func(msg Numbered) bool {
			return msg.Tried && msg.Number <= found.mark && keys.contains(msg.key())
		})
	}
	return messages, nil
}
