package movetask

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"sqsgate/gateway/catalog"
)

// releaseTimeout bounds a call of ReleaseRejected. It is well below takeoverAfter, because the task reports no
// progress during the call.
const releaseTimeout = 3 * time.Second

// Releaser is an optional interface of a Mover that hides each rejected message for a while, so that a task can
// continue with the messages behind it.
type Releaser interface {
	// ReleaseRejected makes a queue's rejected messages visible again.
	ReleaseRejected(ctx context.Context, source string) error
}

// releaseRejected makes one attempt to make the rejected messages in the task's source queue visible again. If it
// fails, they become visible by themselves later.
func (w *worker) releaseRejected(ctx context.Context, mover Mover) {
	releaser, ok := mover.(Releaser)
	if !ok || w.task.Replay != "" { // A replay hides no message.
		return
	}

	attempt, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	err := releaser.ReleaseRejected(attempt, w.task.Source)
	if err != nil && ctx.Err() == nil && !errors.Is(err, catalog.ErrNotFound) {
		w.log.LogAttrs(ctx, slog.LevelWarn, "cannot release the messages that a destination may have rejected", slog.Any("error", err))
	}
}
