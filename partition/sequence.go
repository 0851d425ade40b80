package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

// Numbered is one message of a Sequence.
type Numbered struct {
	// Number is positive and increases from message to message.
	Number int64
	// Group selects the partition; if it is empty, Key does. A retry must use the same values.
	Group, Key string
	Record     codec.Record
	// Tried is set if an earlier call, possibly in another process, may have written the message.
	Tried bool
	// Since is the earliest time at which the message may have been written, in Unix
	// milliseconds by the server's clock.
	Since int64
}

// RefusedError reports that the topic rejected a message permanently. Messages with lower numbers
// are durable. The caller must record the rejection before it writes a higher number, because the
// rejected number then counts as written.
type RefusedError struct {
	Number int64
	Err    error
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("message %d was rejected: %v", e.Number, e.Err)
}

func (e *RefusedError) Unwrap() error { return e.Err }

// Sequence writes messages exactly once under the caller's sequence numbers, so the caller can
// retry them after a crash. Unlike Pool.Write, it waits for each request before sending the next and
// returns no offsets. It is not safe for concurrent use.
//
// A topic binds a producer ID to one partition, so each partition gets its own ID. After a split, a
// message that may already be written is searched for in the partition's ancestors. See ADR 5.
type Sequence struct {
	pool     *Pool
	path     string
	producer string
	sessions map[int64]*numberedSession // by partition
	searched map[int64]map[int64]bool   // by ancestor and number: whether the message is there
	single   int                        // messages still to write one by one after a rejection
	silences int                        // consecutive sessions that were ended as silent
	readOnly readOnly
}

// singles is how many messages are written one by one after a rejection, because rejections
// tend to cluster.
const singles = 64

// maxDoublings bounds the growth of the wait for an acknowledgement.
const maxDoublings = 4

// Sequence returns a Sequence, which opens no session before its first Write. The producer ID must
// not be in use elsewhere, because a new session ends the previous one.
func (p *Pool) Sequence(path, producer string) *Sequence {
	return &Sequence{pool: p, path: path, producer: producer, sessions: make(map[int64]*numberedSession)}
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
	for failures := 0; ; {
		m, err := s.pool.Map(ctx, s.path)
		if err == nil {
			err = s.write(ctx, m, messages)
		}
		if err == nil {
			return nil
		}
		s.Close()
		kind := classify(err)
		if kind != failureGone {
			s.readOnly = readOnly{}
		}
		var rejected *RefusedError
		switch {
		case errors.As(err, &rejected), errors.Is(err, ErrTopicGone):
			return err
		case kind == failureGone && isInit(err):
			now, describeErr := s.pool.topic(s.path).refresh(ctx, m)
			if errors.Is(describeErr, ErrTopicGone) {
				return describeErr
			}
			if rejection := s.readOnly.check(err, describeErr == nil && slices.Equal(now.Active(), m.Active())); rejection != nil {
				return &RefusedError{Number: messages[0].Number, Err: rejection}
			}
		case kind == failureGone:
			return fmt.Errorf("%w: %w", ErrTopicGone, err)
		case requestRejected(err):
			s.single = max(singles, len(messages)) // find the rejected message
			markTried(messages)
			continue
		case kind == failureOverloaded || !retryable(err): // the map may be out of date
			if _, err := s.pool.topic(s.path).refresh(ctx, m); err != nil && errors.Is(err, ErrTopicGone) {
				return err
			}
		}
		markTried(messages)
		s.pool.backOff(ctx, failures)
		failures++
		if ctx.Err() != nil || s.pool.aborted() {
			return fmt.Errorf("writing to %s: %w: %w", s.path, ErrUnavailable, denied(err))
		}
	}
}

// requestError marks the failure of a write request, as opposed to the steps that precede it.
type requestError struct{ error }

func (e requestError) Unwrap() error { return e.error }

// requestRejected reports whether the server has seen a request and rejected it permanently.
func requestRejected(err error) bool {
	return errors.As(err, new(requestError)) && !retryable(err)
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
	key := msg.Group
	if key == "" {
		key = msg.Key
	}
	id, ok := m.ForGroup(key)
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
	q := s.pool.topic(s.path).knownQuota()
	for len(messages) > 0 {
		run, size := nextRequest(messages, q)
		// The previous request may have overdrawn the quota. Other writers may have, too, so every
		// silence doubles the limit: a move must get through however slow the partition is.
		limit := ydb.TimeoutsOf(session.stream).Limit(session.respondedAt) + min(q.duration(session.lastSize), maxQuotaGrace)
		limit <<= min(s.silences, maxDoublings)
		if err := session.write(ctx, messages[:run], limit); err != nil {
			if errors.Is(err, errSilent) {
				s.silences++
			}
			return requestError{err}
		}
		s.silences, session.lastSize = 0, size
		messages = messages[run:]
	}
	return nil
}
