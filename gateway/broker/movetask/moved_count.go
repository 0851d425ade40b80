package movetask

import (
	"context"
	"log/slog"

	"sqsgate/gateway/catalog"
)

// movedCount counts the messages that a task has moved.
type movedCount struct {
	confirmed int64
	// unconfirmed is an upper bound on the additional messages that may have moved, either in failed batches or after
	// the last progress report of a gateway that ran the task earlier.
	unconfirmed int64
}

// final returns the number of moved messages that a finished task reports. A move that was never confirmed counts if a
// message is missing from the source queue for it.
func (n movedCount) final(ctx context.Context, log *slog.Logger, mover Mover, t *catalog.Task) int64 {
	if t.Replay != "" { // A replay takes nothing from the source.
		return n.confirmed
	}
	if n.unconfirmed == 0 || n.confirmed >= t.ToMove {
		return n.confirmed
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	left, err := countLeft(ctx, mover, t)
	if err != nil {
		log.LogAttrs(ctx, slog.LevelWarn, "cannot count the source; the task may report too few moved messages", slog.Any("error", err))
		return n.confirmed
	}
	return n.confirmed + min(max(t.ToMove-left-n.confirmed, 0), n.unconfirmed)
}

// countLeft returns how many of a task's messages are still in its source. For a task without end offsets, it counts
// all visible messages.
func countLeft(ctx context.Context, mover Mover, t *catalog.Task) (int64, error) {
	if t.Cursor != "" {
		left, err := mover.CountBelow(ctx, t.Source, t.Cursor)
		return left.Visible + left.Delayed, err
	}
	return mover.VisibleMessages(ctx, t.Source)
}
