package movetask

import (
	"context"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
)

// Mover does the work of tasks on the queues.
type Mover interface {
	// EndOffsets returns the current end offsets of a queue's partitions, encoded as a task's Cursor, and how many
	// messages are to be moved. They restrict a task to the messages that its source had at the start.
	EndOffsets(ctx context.Context, source string) (ends string, toMove int64, err error)
	// MoveBelow moves visible messages below the given end offsets from source to destination, or back to their source
	// queues if destination is "". maxMessages limits their number. When the call returns, the moves are durable. It
	// returns 0 and no error if none can be moved at present. It may move some messages before it fails. It hides each
	// rejected message for a while, so that a task can continue with the messages behind it.
	//
	// Errors: catalog.ErrNotFound if the source does not exist, consumer.ErrQueueGone if a
	// destination does not exist, and *consumer.UnmovableError if the destination rejects a message.
	MoveBelow(ctx context.Context, source, destination, ends string, maxMessages int) (moved int, err error)
	// ReleaseRejected makes a queue's rejected messages visible again.
	ReleaseRejected(ctx context.Context, source string) error
	// CountBelow counts the messages below the given end offsets, as consumer.Queue.CountBelow does.
	CountBelow(ctx context.Context, source, ends string) (consumer.Counts, error)
	// VisibleMessages returns how many messages of a queue can be received.
	VisibleMessages(ctx context.Context, queue string) (int64, error)
	// TaskWarnings returns warnings that name the other consumers that will also get the task's messages. It must
	// return well within takeoverAfter.
	TaskWarnings(ctx context.Context, t catalog.Task) []string
	// OpenReplay prepares to continue a replay at its Cursor. The argument resumed means that the task was taken over
	// from another gateway.
	OpenReplay(t catalog.Task, resumed bool) Rounds
}
