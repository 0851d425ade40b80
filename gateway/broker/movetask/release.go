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

// releaseRejected makes one attempt to make the rejected messages in the task's source queue visible again. If it
// fails, they become visible by themselves later.
func (w *worker) releaseRejected(ctx context.Context, mover Mover) {
	if w.task.Replay != "" { // A replay hides no message.
		return
	}

	attempt, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	err := mover.ReleaseRejected(attempt, w.task.Source)
	if err != nil && ctx.Err() == nil && !errors.Is(err, catalog.ErrNotFound) {
		w.log.LogAttrs(ctx, slog.LevelWarn, "cannot release the messages that a destination may have rejected", slog.Any("error", err))
	}
}
