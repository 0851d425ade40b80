package gateway

import (
	"context"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/overview"
)

// This file has the methods with which a movetask.Runner moves messages.

// MoveMessages moves up to maxMessages of a queue's visible messages. It implements movetask.Mover.
func (s *Server) MoveMessages(ctx context.Context, source, destination string, maxMessages int) (int, error) {
	return s.moveForTask(source, destination, func(to string) (int, error) { return s.broker.Move(ctx, source, to, maxMessages) })
}

// MoveBelow is like MoveMessages, but moves only messages below the given end offsets, which come from EndOffsets. It
// implements movetask.Bounder.
func (s *Server) MoveBelow(ctx context.Context, source, destination, ends string, maxMessages int) (int, error) {
	return s.moveForTask(source, destination, func(to string) (int, error) { return s.broker.MoveBelow(ctx, source, to, ends, maxMessages) })
}

// moveForTask calls move after checking that the messages would not loop back to the source. For a task marked
// Confined, it allows only destinations that currently use the source as their dead-letter queue.
func (s *Server) moveForTask(source, destination string, move func(destination string) (int, error)) (int, error) {
	// StartMessageMoveTask rejects loops too, but earlier releases did not, and a new
	// subscription can create one later.
	if err := s.guard.checkLoop(source, destination); err != nil {
		return 0, &consumer.UnmovableError{Reason: err}
	}

	if tasks := s.opts.Catalog.Tasks(source); destination == "" && len(tasks) > 0 && tasks[0].Confined {
		return s.broker.MoveToCurrentSources(source, move)
	}
	return move(destination)
}

// EndOffsets returns the current end offsets of a queue's partitions in encoded form, and how many messages a task
// would move. It implements movetask.Bounder.
func (s *Server) EndOffsets(ctx context.Context, source string) (ends string, toMove int64, err error) {
	q, err := s.broker.Lookup(ctx, source)
	if err != nil {
		return "", 0, err
	}
	ends, counts, err := s.broker.Ends(ctx, q)
	return ends, counts.Visible + counts.Delayed, err
}

// CountBelow counts the messages of a queue that are below the given end offsets, which come from EndOffsets. It
// implements movetask.Bounder.
func (s *Server) CountBelow(ctx context.Context, source, ends string) (consumer.Counts, error) {
	return s.broker.CountBelow(ctx, source, ends)
}

// ReleaseRejected makes the messages that MoveMessages could not move visible again. It implements movetask.Releaser.
func (s *Server) ReleaseRejected(ctx context.Context, source string) error {
	return s.broker.ReleaseRejected(ctx, source)
}

// VisibleMessages returns how many messages of a queue can be received. It implements movetask.Counter.
func (s *Server) VisibleMessages(ctx context.Context, name string) (int64, error) {
	q, err := s.broker.Lookup(ctx, name)
	if err != nil {
		return 0, err
	}
	counts, err := s.broker.Counts(ctx, q)
	return counts.Visible, err
}

// TaskWarnings returns warnings that name the other consumers that will also get the messages of a move task or a
// replay. A movetask.Runner logs them.
func (s *Server) TaskWarnings(ctx context.Context, t catalog.Task) []string {
	return overview.TaskWarnings(ctx, s.overview, &t)
}
