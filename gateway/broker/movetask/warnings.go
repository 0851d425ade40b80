package movetask

import (
	"context"
	"log/slog"
	"strings"

	"sqsgate/gateway/catalog"
)

// Warner is an optional interface of a Mover that warns of a task's side effects.
type Warner interface {
	// TaskWarnings returns warnings that name the other consumers that will also get the task's messages. It must
	// return well within takeoverAfter.
	TaskWarnings(ctx context.Context, t catalog.Task) []string
}

// logWarnings logs the other consumers that will get the task's messages. It must run before the first batch removes
// messages from the source.
func (w *worker) logWarnings(ctx context.Context, mover Mover) {
	source, ok := mover.(Warner)
	if !ok {
		return
	}

	warnings := source.TaskWarnings(ctx, w.task)
	if len(warnings) > 0 && ctx.Err() == nil {
		w.log.LogAttrs(ctx, slog.LevelWarn, "move task can reach other consumers", slog.String("detail", strings.Join(warnings, " ")))
	}
}
