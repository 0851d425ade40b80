package topicclient

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"sqsgate/internal/retry"
	topicapi "sqsgate/internal/ydb"
)

// describeInterval is how often the topic is described while partitions wait for their ancestors.
const describeInterval = time.Second

// start is what a Reader must know before it reads a partition.
type start struct {
	ancestors []int64 // beginning with the parent
	// readFrom is the consumer's start time in Unix milliseconds. Earlier messages are committed, but not delivered. It is
	// found for each assignment, because a seek can remove it between two sessions.
	readFrom int64
	// position is what the application has stored, as far as the Reader knows; see [Positions]. It advances with each batch.
	position int64
}

// prepare finds out when and where a new assignment may start.
//
// The server can assign a partition before its ancestors are committed, even to another Reader than theirs. Waiting for
// them keeps each group in order. It also delays the first commit, for which some versions of YDB would end the session.
func (s *session) prepare(a *assignment) {
	loop := retry.Loop{Log: s.log, Message: "cannot start a partition"}
	for {
		found, err := s.findStart(a.ctx, a.partition)
		switch {
		case err == nil:
			s.inbox.update(func() {
				a.start = found
				a.finished = max(a.committed, found.position)
				a.received = a.finished
				a.prepared = true
			})
			s.watchPosition(a)
			return
		case errors.Is(err, ErrPosition):
			s.inbox.end(err)
			return
		}
		if !loop.Failed(a.ctx, err, nil, slog.Int64("partition", a.partition)) {
			return
		}
	}
}

// findStart waits until the ancestors of a partition are committed to their ends.
func (s *session) findStart(ctx context.Context, partition int64) (start, error) {
	d, err := s.await(ctx, s.graph, func(d *topicapi.Description) bool { return d.Partition(partition) != nil })
	if err != nil {
		return start{}, err
	}
	found := s.startFrom(d, partition)
	if len(found.ancestors) == 0 && s.positions.Load == nil {
		return found, nil
	}

	d, err = s.await(ctx, s.offsets, func(d *topicapi.Description) bool {
		return d.Partition(partition) != nil && !slices.ContainsFunc(found.ancestors, func(id int64) bool { return unfinished(d.Partition(id)) })
	})
	if err != nil {
		return start{}, err
	}
	if s.positions.Load != nil {
		found.position, err = s.startPosition(ctx, d, partition)
	}
	return found, err
}

// startFrom returns a start without its position.
func (r *Reader) startFrom(d *topicapi.Description, partition int64) start {
	readFrom := topicapi.ReadFrom(topicapi.ConsumerOf(d.Topic, r.consumer.Name))
	return start{ancestors: d.Ancestors(partition), readFrom: preciseStartTime(readFrom, r.startAt).UnixMilli()}
}

// preciseStartTime returns startAt if the consumer's start time, of which the server stores only seconds, comes from it.
func preciseStartTime(readFrom, startAt time.Time) time.Time {
	if readFrom.Unix() == startAt.Unix() {
		return startAt
	}
	return readFrom
}

// await returns the first new description that satisfies a condition.
func (s *session) await(ctx context.Context, from *describer, holds func(*topicapi.Description) bool) (*topicapi.Description, error) {
	for urgent := true; ; urgent = false {
		d, err := from.next(ctx, urgent)
		if rejected(err) {
			s.fail(err)
		}
		if err != nil || holds(d) {
			return d, err
		}
	}
}

// unfinished reports whether an ancestor has yet to be committed to its end. YDB requires that even if its messages have
// expired, so its Reader commits those too. p is nil if it was removed.
func unfinished(p *topicapi.Partition) bool {
	return p != nil && (p.Active || p.Committed < p.End)
}

// describer lets the waiting partitions share their descriptions of the topic.
type describer struct {
	describe func(context.Context) (*topicapi.Description, error)
	hurry    signal // ends the wait for the next description
	last     atomic.Pointer[topicapi.Description]

	turn chan struct{} // has a token while a goroutine describes; guards due
	due  time.Time
}

// newDescriber returns a describer that includes the offsets of a consumer, unless that is empty.
func (r *Reader) newDescriber(consumer string) *describer {
	return &describer{hurry: make(signal, 1), turn: make(chan struct{}, 1), describe: func(ctx context.Context) (*topicapi.Description, error) {
		return topicapi.Describe(ctx, r.topics, topicapi.DescribeRequest{Path: r.topic, Consumer: consumer})
	}}
}

// next returns a description that has arrived during the call.
func (d *describer) next(ctx context.Context, urgent bool) (*topicapi.Description, error) {
	seen := d.last.Load()
	if urgent {
		d.hurry.send()
	}
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if last := d.last.Load(); last != seen {
		return last, nil
	}

	retry.Wait(ctx, time.Until(d.due), d.hurry) // describe reports the end of ctx.
	d.due = time.Now().Add(describeInterval)
	described, err := d.describe(ctx)
	if err == nil {
		d.last.Store(described)
	}
	return described, err
}
