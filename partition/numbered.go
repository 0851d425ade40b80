package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

// Numbered is a message with a sequence number that the caller chooses. [Lanes] and [Sequence] write such messages
// exactly once.
type Numbered struct {
	// Number is the sequence number. It is positive and increases from message to message.
	Number int64
	// Group selects the partition; if it is empty, Key does. A retry must use the same values.
	Group, Key string
	Record     codec.Record
	// Tried is set if an earlier call, possibly in another process, may have written the message.
	Tried bool
	// Since limits how far back a retry searches for duplicates. Neither this message nor one with a higher Number was
	// written before this time, in Unix milliseconds by the server's clock.
	Since int64
}

// key returns the message's position in the key space.
func (n *Numbered) key() position { return positionOf(GroupHash(cmp.Or(n.Group, n.Key))) }

// RejectedError reports that the topic rejected a message permanently. Messages with lower numbers
// are durable. The caller must record the rejection before it writes a higher number, because the
// rejected number then counts as written.
type RejectedError struct {
	Number int64
	Err    error
}

func (e *RejectedError) Error() string {
	return fmt.Sprintf("message %d was rejected: %v", e.Number, e.Err)
}

func (e *RejectedError) Unwrap() error { return e.Err }

// maxDoublings limits how often the timeout for an acknowledgement, or for opening a session, is doubled.
const maxDoublings = 4

// destination is the part that Sequence and Lanes have in common: a topic, and how to retry writes to it.
type destination struct {
	pool     *Pool
	path     string
	producer string      // prefix of the producer IDs
	suspects numberRange // sequence numbers of a rejected request, one of whose messages may be the cause
	cluster  cluster
	readOnly readOnly
	// confirmGone means that a session's report of a missing topic must be confirmed with DescribeTopic. A session
	// that was idle may belong to a deleted topic with the same path.
	confirmGone bool
	// failWhenFull ends a call when the disk or database is full, instead of retrying it.
	failWhenFull bool
	source       *Source // nil = none
	exclusive    exclusive
}

// retry calls attempt with the current map until it succeeds, fails permanently or ctx ends. isRetry is false only for
// the first attempt. An attempt must close the sessions on which it fails.
func (d *destination) retry(ctx context.Context, messages []Numbered, attempt func(m *Map, isRetry bool) error) error {
	hasGroups := slices.ContainsFunc(messages, func(n Numbered) bool { return n.Group != "" })
	failures := 0
	var refusal error // the last result, if it was a lasting failure to open a session
	for isRetry := false; ; isRetry = true {
		m, err := d.pool.mapFor(ctx, d.path, hasGroups)
		if err == nil {
			err = attempt(m, isRetry)
		}
		if err == nil {
			d.readOnly = readOnly{}
			return nil
		}

		switch {
		case isInit(err) && ctx.Err() != nil: // The call has ended while a session was opening, which shows nothing new.
		case isInit(err) && IsLasting(err):
			refusal = err
		default:
			refusal = nil
		}

		kind := classify(err)
		if kind != failureGone {
			d.readOnly = readOnly{}
		}

		_, rejected := errors.AsType[*RejectedError](err)
		switch {
		case rejected, errors.Is(err, ErrTopicGone):
			return err
		case d.failWhenFull && ydb.DiskFull(err):
			return fmt.Errorf("writing to %s: %w: %w", d.path, ErrUnavailable, err)
		case kind == failureGone && (isInit(err) || d.confirmGone):
			now, describeErr := d.pool.topic(d.path).refresh(ctx, m)
			if errors.Is(describeErr, ErrTopicGone) {
				return describeErr
			}
			if rejection := d.readOnly.check(err, describeErr == nil && slices.Equal(now.Active(), m.Active())); rejection != nil {
				return &RejectedError{Number: messages[0].Number, Err: rejection}
			}
		case kind == failureGone:
			return fmt.Errorf("%w: %w", ErrTopicGone, err)
		case requestRejected(err):
			d.suspects = numbersOf(err)
			continue
		case kind == failureOverloaded || !retryable(err): // the map may be out of date
			if _, err := d.pool.topic(d.path).refresh(ctx, m); err != nil && errors.Is(err, ErrTopicGone) {
				return err
			}
		}

		d.pool.backOff(ctx, failures)
		failures++
		if ctx.Err() != nil || d.pool.aborted() {
			return fmt.Errorf("writing to %s: %w: %w", d.path, ErrUnavailable, denied(cmp.Or(refusal, err)))
		}
	}
}
