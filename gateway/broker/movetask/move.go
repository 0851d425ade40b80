package movetask

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/retry"
)

// A task fails once the destination's consecutive rejections exceed the task's message count by maxRejected. Rejected
// messages become visible again after a while, so the task might otherwise never end. See mayRejectMore for the
// exception. A batch with a rejection counts as full, so the margin is at least minRejectedBatches.
const (
	maxRejected        = 1000
	minRejectedBatches = 10
)

// briefWaits is how many of the pauses of awaitRest fit into about a second.
const briefWaits = 6

// moveRounds implements Rounds for a move task. The source queue's journal records which messages have moved, so the
// task's Cursor holds only the end offsets at which to stop.
type moveRounds struct {
	mover Mover
	task  catalog.Task
	// rejection is why a message could not be moved. rejected estimates how many messages failed to move in the
	// latest batches, including those blocked by a rejected message of their FIFO group.
	rejection error
	rejected  int64
	waits     int             // consecutive batches that found only messages which cannot be moved yet
	left      consumer.Counts // the result of CountBelow after the latest such batch
	// untried is how many messages the task had not yet tried to move when it last reached the maxRejected limit, or 0.
	untried int64
	// onlyRejected means that the task had already tried all remaining visible messages when they were last counted.
	onlyRejected bool
}

// Next moves one batch. It skips messages that the destination rejects, and returns that error only after all
// other messages have moved.
func (m *moveRounds) Next(ctx context.Context, maxMessages int) (moved int, last bool, err error) {
	if m.task.Cursor == "" {
		return 0, false, m.bound(ctx)
	}

	moved, err = m.mover.MoveBelow(ctx, m.task.Source, m.task.Destination, m.task.Cursor, maxMessages)
	if moved > 0 {
		m.rejected = 0
		m.waits = 0
	}
	switch {
	case m.concernsSomeMessages(err) && m.mayRejectMore(ctx, maxMessages):
		m.rejection = err
		m.rejected += int64(maxMessages - moved)
		return moved, false, nil
	case moved > 0 || err != nil:
		return moved, false, err
	}

	m.rejected = 0 // Retries of the same messages during a long wait must not add up to the rejection limit.
	last, err = m.awaitRest(ctx)
	return 0, last, err
}

// mayRejectMore reports whether the task continues after a rejection. Retries in one partition can reach the
// maxRejected limit before another partition has tried all its messages. The count therefore restarts as long as the
// number of untried messages keeps falling.
func (m *moveRounds) mayRejectMore(ctx context.Context, maxMessages int) bool {
	if m.rejected < m.task.ToMove+max(maxRejected, minRejectedBatches*int64(maxMessages)) {
		return true
	}

	left, err := m.mover.CountBelow(ctx, m.task.Source, m.task.Cursor)
	if err != nil {
		return !errors.Is(err, consumer.ErrQueueGone) // The messages are counted again after the next batch.
	}
	if left.Visible == 0 || (m.untried > 0 && left.Visible >= m.untried) {
		return false
	}

	m.untried = left.Visible
	m.rejected = 0
	return true
}

// concernsSomeMessages reports whether an error leaves the other messages movable.
func (m *moveRounds) concernsSomeMessages(err error) bool {
	lacksSource := m.task.Destination == "" && errors.Is(err, consumer.ErrQueueGone)
	return lacksSource || errors.As(err, new(*consumer.UnmovableError))
}

// bound restricts a task that was started without end offsets to the messages that its source has now.
func (m *moveRounds) bound(ctx context.Context) error {
	ends, toMove, err := m.mover.EndOffsets(ctx, m.task.Source)
	if err != nil {
		return err
	}

	m.task.Cursor = ends
	m.task.ToMove = m.task.Moved + toMove
	return nil
}

// awaitRest is called after a batch that has moved nothing. It reports whether the task is over, and otherwise waits
// a moment for the messages that are blocked, delayed or not loaded yet.
func (m *moveRounds) awaitRest(ctx context.Context) (last bool, err error) {
	left, err := m.mover.CountBelow(ctx, m.task.Source, m.task.Cursor)
	switch {
	case err != nil:
		return false, err
	case left == consumer.Counts{}:
		return true, nil
	case left.Visible == 0 && m.rejection != nil && (m.onlyRejected || left.Delayed == 0):
		return true, m.rejection
	case left.Visible == 0 && left.Delayed == 0:
		return true, nil
	}

	// Messages left by an earlier task may have been loaded since this batch, so try one more batch before failing
	// the task.
	m.onlyRejected = left.Visible == 0

	retry.Backoff{First: 20 * time.Millisecond, Last: time.Second}.Wait(ctx, m.waits)
	m.waits++
	m.left = left
	return false, nil
}

func (m *moveRounds) WaitsFor() string {
	switch {
	case m.waits <= briefWaits:
		return ""
	case m.left.Visible == 0:
		return fmt.Sprintf("The task waits for %s being moved, rejected, or behind a parent partition.",
			messagesThatAre(m.left.Delayed))
	case m.left.InFlight == 0:
		return fmt.Sprintf("The task waits for %s delayed, or blocked in a FIFO group.", messagesThatAre(m.left.Visible))
	}
	return fmt.Sprintf("The task waits for %s delayed, or blocked in a FIFO group. It does not move the %s in flight.",
		messagesThatAre(m.left.Visible), messagesThatAre(m.left.InFlight))
}

func messagesThatAre(n int64) string {
	if n == 1 {
		return "1 message that is"
	}
	return fmt.Sprintf("%d messages that are", n)
}

func (m *moveRounds) Cursor() string { return m.task.Cursor }

func (m *moveRounds) Plan() (plan string, total int64) { return "", m.task.ToMove }

func (*moveRounds) Close() {}
