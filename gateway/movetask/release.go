package movetask

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"sqsgate/gateway/catalog"
)

// releaseTimeout bounds a release. It is well below takeoverAfter, because the task does not report meanwhile.
const releaseTimeout = 3 * time.Second

// Releaser is an optional interface of a Mover that hides each rejected message for a while, so that a task
// can get past it.
type Releaser interface {
	// ReleaseRejected makes those messages of a queue visible again.
	ReleaseRejected(ctx context.Context, source string) error
}

// releaseRejected makes one attempt to release the rejected messages of the task's source. If it fails,
// they become visible by themselves.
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
