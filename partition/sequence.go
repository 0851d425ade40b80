package partition

import (
	"context"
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
	sessions map[int64]*numberedSession // by partition
	searched map[int64]map[int64]bool   // by ancestor and number: whether the message is there
	silences int                        // consecutive sessions that were ended as silent
}

// Sequence returns a Sequence, which opens no session before its first Write. The producer ID must
// not be in use elsewhere, because a new session ends the previous one.
func (p *Pool) Sequence(path, producer string) *Sequence {
	return &Sequence{destination: destination{pool: p, path: path, producer: producer}, sessions: make(map[int64]*numberedSession)}
}

// ProducerOf returns the producer ID that a Sequence uses in a partition.
func ProducerOf(producer string, partition int64) string {
	return producer + "/" + strconv.FormatInt(partition, 10)
}

// Close ends the sessions. The Sequence keeps its other state and can be used again.
func (s *Sequence) Close() {
	for id, session := range s.sessions {
		session.cancel()
		delete(s.sessions, id)
	}
}

// Write returns nil when every message is durable, through this call or an earlier one. It follows
// partition splits. After an error some of the messages may be durable; a retry is safe if they
// have Tried set.
//
// Only the response to a write request can reject a message. A session that fails to open, or a
// failed search, is retried until ctx ends, unless the topic is missing or read-only.
// Errors: *RefusedError, ErrTopicGone, ErrUnavailable when ctx ended first.
func (s *Sequence) Write(ctx context.Context, messages []Numbered) error {
	messages = slices.Clone(messages)
	return s.retry(ctx, messages, func(m *Map, again bool) error {
		if again {
			markTried(messages)
		}
		err := s.write(ctx, m, messages)
		if err != nil {
			s.Close()
		}
		return err
	})
}

func markTried(messages []Numbered) {
	for i := range messages {
		messages[i].Tried = true
	}
}

// write sends each partition its messages, in order, and waits for all of them. After a rejection
// it sends them one by one, in the order of their numbers, until it reaches the rejected one.
func (s *Sequence) write(ctx context.Context, m *Map, messages []Numbered) error {
	for len(messages) > 0 && s.single > 0 {
		id, err := partitionOf(m, &messages[0])
		if err == nil {
			err = s.writePart(ctx, m, id, messages[:1])
		}
		if requestRejected(err) {
			return &RefusedError{Number: messages[0].Number, Err: fmt.Errorf("partition %d: %w", id, err)}
		}
		if err != nil {
			return fmt.Errorf("partition %d: %w", id, err)
		}
		messages = messages[1:]
		s.single--
	}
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
		parts[id] = append(parts[id], messages[i])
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
	session, err := s.session(ctx, id)
	if err != nil {
		return err
	}
	// Skip the messages that an earlier call stored.
	messages = slices.DeleteFunc(slices.Clone(messages), func(m Numbered) bool { return m.Number <= session.last })
	if session.last == 0 {
		if messages, err = s.skipInPartition(ctx, id, messages); err != nil {
			return err
		}
	}
	return session.writeAll(ctx, messages, s.pool.topic(s.path).knownQuota(), &s.silences)
}

func (s *Sequence) session(ctx context.Context, id int64) (*numberedSession, error) {
	if open := s.sessions[id]; open != nil {
		return open, nil
	}
	session, err := s.open(ctx, id, ProducerOf(s.producer, id))
	if err != nil {
		return nil, err
	}
	s.sessions[id], s.readOnly = session, readOnly{}
	return session, nil
}
