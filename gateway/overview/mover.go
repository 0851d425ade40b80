package overview

import (
	"context"
	"net/url"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/movetask"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
)

// Mover does the work of a movetask.Runner: it moves messages between queues, and opens replays.
type Mover struct {
	overview *Overview
	broker   *broker.Broker
	// checkLoop returns an error if a moved message would return to the source as a new message.
	checkLoop func(source, destination string) error
}

// NewMover returns a Mover for the queues of o. It moves nothing between queues for which checkLoop returns an error.
func NewMover(o *Overview, checkLoop func(source, destination string) error) *Mover {
	return &Mover{overview: o, broker: o.broker, checkLoop: checkLoop}
}

// MoveBelow moves up to maxMessages of a queue's visible messages below the given end offsets, which come from
// EndOffsets. For a task marked Confined, it allows only destinations that currently use the source as their dead-letter
// queue. It implements movetask.Mover.
func (m *Mover) MoveBelow(ctx context.Context, source, destination, ends string, maxMessages int) (int, error) {
	// StartMessageMoveTask rejects loops too, but earlier releases did not, and a new
	// subscription can create one later.
	if err := m.checkLoop(source, destination); err != nil {
		return 0, &consumer.UnmovableError{Reason: err}
	}

	move := func(to string) (int, error) { return m.broker.MoveBelow(ctx, source, to, ends, maxMessages) }
	if tasks := m.broker.Catalog.Tasks(source); destination == "" && len(tasks) > 0 && tasks[0].Confined {
		return m.broker.MoveToCurrentSources(source, move)
	}
	return move(destination)
}

// EndOffsets returns the current end offsets of a queue's partitions in encoded form, and how many messages a task
// would move. It implements movetask.Mover.
func (m *Mover) EndOffsets(ctx context.Context, source string) (ends string, toMove int64, err error) {
	q, err := m.broker.Lookup(ctx, source)
	if err != nil {
		return "", 0, err
	}
	ends, counts, err := m.broker.Ends(ctx, q)
	return ends, counts.Visible + counts.Delayed, err
}

// CountBelow counts the messages of a queue that are below the given end offsets, which come from EndOffsets. It
// implements movetask.Mover.
func (m *Mover) CountBelow(ctx context.Context, source, ends string) (consumer.Counts, error) {
	return m.broker.CountBelow(ctx, source, ends)
}

// ReleaseRejected makes the messages that MoveBelow could not move visible again. It implements movetask.Mover.
func (m *Mover) ReleaseRejected(ctx context.Context, source string) error {
	return m.broker.ReleaseRejected(ctx, source)
}

// VisibleMessages returns how many messages of a queue can be received. It implements movetask.Mover.
func (m *Mover) VisibleMessages(ctx context.Context, name string) (int64, error) {
	q, err := m.broker.Lookup(ctx, name)
	if err != nil {
		return 0, err
	}
	counts, err := m.broker.Counts(ctx, q)
	return counts.Visible, err
}

// TaskWarnings returns warnings that name the other consumers that will also get the messages of a move task or a
// replay. A movetask.Runner logs them. It ignores errors, because an invalid task fails when it runs.
func (m *Mover) TaskWarnings(ctx context.Context, t catalog.Task) []string {
	values, _ := url.ParseQuery(t.Replay)
	query, _ := admin.ParseMessageQuery(values, time.Time{})
	warnings, _ := m.overview.CopyWarnings(ctx, t.Source, operator.Copies{To: t.Destination, Replay: t.Replay != "", Since: query.Since})
	return warnings
}

// OpenReplay prepares to run a replay task batch by batch. It implements movetask.Mover.
func (m *Mover) OpenReplay(t catalog.Task, resumed bool) movetask.Rounds {
	return &replay{overview: m.overview, task: t, resumed: resumed}
}
