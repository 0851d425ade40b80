package movetask

import (
	"context"
	"log/slog"
	"strings"
)

// logWarnings logs the other consumers that will get the task's messages. It must run before the first batch removes
// messages from the source.
func (w *worker) logWarnings(ctx context.Context, mover Mover) {
	warnings := mover.TaskWarnings(ctx, w.task)
	if len(warnings) > 0 && ctx.Err() == nil {
		w.log.LogAttrs(ctx, slog.LevelWarn, "move task can reach other consumers", slog.String("detail", strings.Join(warnings, " ")))
	}
}
