package movetask

import (
	"context"
	"log/slog"
	"strings"

	"sqsgate/gateway/catalog"
)

// Warner is an optional interface of a Mover.
type Warner interface {
	// TaskWarnings says in sentences who else gets the messages of a task. It returns well within takeoverAfter.
	TaskWarnings(ctx context.Context, t catalog.Task) []string
}

// logWarnings names the other consumers that get the messages. It precedes the first round, which takes messages away.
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
