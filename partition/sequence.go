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
	// Number is above 0 and grows from message to message.
	Number int64
	// Group decides on the partition, without one Key does. A message that is
	// written again must have the same.
	Group, Key string
	Record     codec.Record
	// Tried says that an earlier call, perhaps of another process, may have written the
	// message.
	Tried bool
	// Since is a time before which it was not written, by the server's clock, ms since
	// the epoch.
	Since int64
}

// RefusedError says that the topic does not take a message, and why: repeating it is of
// no use. Those with lower numbers are durable. Before one with a higher number is
// written the caller has to record the refusal, for the number counts as written then.
type RefusedError struct {
	Number int64
	Err    error
}

func (e *RefusedError) Error() string {
	return fmt.Sprintf("message %d is refused: %v", e.Number, e.Err)
}

func (e *RefusedError) Unwrap() error { return e.Err }

// Sequence writes messages exactly once under numbers of the caller, which can repeat them
// after a crash. Unlike the producers it waits for each batch, and it tells no offsets. It is
// not safe for concurrent use.
//
// A topic binds a producer id to one partition, so each partition is written under an id
// of its own. In a partition that a split made, a message that may have been written
// before is looked for in what that was split from. See docs/adr/0013.
type Sequence struct {
	pool     *Pool
	path     string
	producer string
	sessions map[int64]*numberedSession // by partition
	searched map[int64]map[int64]bool   // by ancestor: the numbers found there, or not
	single   int                        // so many messages go one by one, since one was refused
	silences int                        // consecutive sessions that were ended as silent
	readOnly readOnly
}

// singles is how many messages are written one by one after a refusal: where one is
// refused others often are.
const singles = 64

// maxDoublings bounds the growth of the wait for an acknowledgement.
const maxDoublings = 4

// Sequence opens nothing before the first Write. The producer id must not
// be in use elsewhere at the same time: the later session ends the earlier one.
func (p *Pool) Sequence(path, producer string) *Sequence {
	return &Sequence{pool: p, path: path, producer: producer, sessions: make(map[int64]*numberedSession)}
}

// ProducerOf is the producer id that a Sequence has in a partition.
func ProducerOf(producer string, partition int64) string {
	return producer + "/" + strconv.FormatInt(partition, 10)
}

// Close ends the sessions. What the Sequence was told stays.
func (s *Sequence) Close() {
	for id, session := range s.sessions {
		session.cancel()
		delete(s.sessions, id)
	}
}

// Write returns nil when every message is durable, by this call or an earlier
// one. Partitions that were split meanwhile are followed. After an error some of
// the messages may be durable; repeating the call is safe if they count as Tried.
// Errors: *RefusedError, ErrTopicGone, ErrUnavailable when ctx ended first.
func (s *Sequence) Write(ctx context.Context, messages []Numbered) error {
	messages = slices.Clone(messages)
	var b backoff
	for {
		m, err := s.pool.Map(ctx, s.path)
		if err == nil {
			err = s.write(ctx, m, messages)
		}
		if err == nil {
			return nil
		}
		s.Close()
		var refused *RefusedError
		switch kind := classify(err); {
		case errors.As(err, &refused), errors.Is(err, ErrTopicGone):
			return err
		case kind == failureGone && isInit(err):
			now, unknown := s.pool.topic(s.path).refresh(ctx, m)
			if errors.Is(unknown, ErrTopicGone) {
				return unknown
			}
			if rejection := s.readOnly.check(err, unknown == nil && slices.Equal(now.Active(), m.Active())); rejection != nil {
				return &RefusedError{Number: messages[0].Number, Err: rejection}
			}
		case kind == failureGone:
			return fmt.Errorf("%w: %w", ErrTopicGone, err)
		case kind == failureBad || kind == failureFatal:
			if s.single == 0 {
				s.single = max(singles, len(messages)) // which one is it?
				markTried(messages)
				continue
			}
			return &RefusedError{Number: messages[0].Number, Err: err}
		case kind == failureOverloaded:
			if _, err := s.pool.topic(s.path).refresh(ctx, m); err != nil && errors.Is(err, ErrTopicGone) {
				return err
			}
		}
		markTried(messages)
		if ctx.Err() != nil || s.pool.aborted() {
			return fmt.Errorf("writing to %s: %w: %w", s.path, ErrUnavailable, err)
		}
		b.pause(ctx, s.pool.abort)
	}
}

func markTried(messages []Numbered) {
	for i := range messages {
		messages[i].Tried = true
	}
}

// write sends each partition its messages, in order, and waits for all of them. After a
// refusal messages go one by one, in the order of their numbers, up to the one that is
// refused.
func (s *Sequence) write(ctx context.Context, m *Map, messages []Numbered) error {
	for len(messages) > 0 && s.single > 0 {
		id, err := partitionOf(m, &messages[0])
		if err == nil {
			err = s.writePart(ctx, m, id, messages[:1])
		}
		if kind := classify(err); err != nil && (kind == failureBad || kind == failureFatal) {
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
	messages, err := s.unwritten(ctx, m, id, messages)
	if err != nil || len(messages) == 0 {
		return err
	}
	session, err := s.session(ctx, id)
	if err != nil {
		return err
	}
	// The server knows these: an earlier call stored them.
	messages = slices.DeleteFunc(slices.Clone(messages), func(m Numbered) bool { return m.Number <= session.last })
	if session.last == 0 {
		if messages, err = s.unknown(ctx, id, messages); err != nil {
			return err
		}
	}
	q := s.pool.topic(s.path).knownQuota()
	for len(messages) > 0 {
		run, size := nextRequest(messages, q)
		// The previous request may have overdrawn the quota. Other writers may have, too, so every
		// silence doubles the limit: a move must get through however slow the partition is.
		limit := ydb.TimeoutsOf(session.stream).Limit(session.heard) + min(q.duration(session.lastSize), maxQuotaGrace)
		limit <<= min(s.silences, maxDoublings)
		if err := session.write(ctx, messages[:run], limit); err != nil {
			if errors.Is(err, errSilent) {
				s.silences++
			}
			return err
		}
		s.silences, session.lastSize = 0, size
		messages = messages[run:]
	}
	return nil
}
