package movetask

import (
	"context"
	"errors"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
)

// Replayer is an optional interface of a Mover that runs the tasks with a Replay selection.
type Replayer interface {
	// OpenReplay prepares to continue a task at its Cursor. resumed means that it had another owner.
	OpenReplay(t catalog.Task, resumed bool) Rounds
}

// Rounds does the work of one task.
type Rounds interface {
	// Next moves or sends up to most messages. last means that none are left. The errors are those
	// of Mover.
	Next(ctx context.Context, most int) (count int, last bool, err error)
	// Cursor returns the position at which another owner would continue.
	Cursor() string
	Close()
}

// Planner is an optional interface of Rounds that can count the task's messages before it sends them.
type Planner interface {
	// Plan returns the task's Plan and ToMove. The plan is "" until a round has made it.
	Plan() (plan string, total int64)
}

// moveRounds is the Rounds of a task that moves messages. Its position is in the source's journal.
type moveRounds struct {
	mover Mover
	task  catalog.Task
	// rejection is why a message could not return to its source. rejected estimates how many could not
	// since the last one that could.
	rejection error
	rejected  int
}

// maxRejected ends a task once that many messages in a row cannot return to their sources. They become
// visible again after a while, so the task might otherwise never end.
const maxRejected = 1000

// Next continues past the messages that cannot return to their sources, and fails when the others have returned.
func (m *moveRounds) Next(ctx context.Context, most int) (int, bool, error) {
	moved, err := m.mover.MoveMessages(ctx, m.task.Source, m.task.Destination, most)
	if moved > 0 {
		m.rejected = 0
	}
	rejected := errors.Is(err, consumer.ErrQueueGone) || errors.As(err, new(*consumer.UnmovableError))
	if rejected && m.task.Destination == "" && m.rejected < maxRejected {
		m.rejection = err
		m.rejected += most - moved
		return moved, false, nil
	}
	if moved == 0 && err == nil {
		err = m.rejection
	}
	return moved, moved == 0, err
}

func (*moveRounds) Cursor() string { return "" }
func (*moveRounds) Close()         {}
