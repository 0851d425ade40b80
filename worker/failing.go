package worker

import (
	"context"
	"log/slog"
	"maps"
	"time"
)

const (
	// waitLogInterval is the least time between two log records about Wait, because all handlers tend to fail together.
	waitLogInterval = 10 * time.Second
	// maxRemembered limits the messages whose failures a Worker remembers. It does not name the others.
	maxRemembered = 10_000
	// rememberTime is how long a Worker remembers a message after its last failure. It does not learn of a success
	// in another Worker.
	rememberTime = 10 * time.Minute
)

// failing is what a Worker remembers in order to log the messages that get Wait. Worker.mu guards it.
type failing struct {
	messages  map[string]failure // by message ID
	succeeded time.Time          // when the last successful call began
	logged    time.Time          // when logWaitLocked last wrote a record
}

// failure is the history of a message that has got Wait in calls of its own.
type failure struct {
	first, last time.Time
	named       bool
}

// nameIfFailingLocked records that d has got Wait in a call of its own. It names the message, once, if another call has
// begun and succeeded since its first failure.
func (w *Worker) nameIfFailingLocked(ctx context.Context, d *delivery) {
	f, known := w.failing.messages[d.message.ID]
	if !known && len(w.failing.messages) >= maxRemembered {
		return
	}

	f.last = time.Now()
	if !known {
		f.first = f.last
	}
	if !f.named && w.failing.succeeded.After(f.first) {
		f.named = true
		w.metrics.failing.Inc()
		w.log.LogAttrs(ctx, slog.LevelWarn, "message fails while others succeed",
			slog.String("message_id", d.message.ID),
			slog.String("group_id", d.message.GroupID),
			slog.String("error", d.outcome.reason))
	}
	w.failing.messages[d.message.ID] = f
}

// logWaitLocked logs that the messages of a call must wait, and forgets old failures. It does so once in each
// waitLogInterval.
func (w *Worker) logWaitLocked(ctx context.Context, waiting []*delivery) {
	if time.Since(w.failing.logged) < waitLogInterval {
		return
	}
	w.failing.logged = time.Now()
	maps.DeleteFunc(w.failing.messages, func(_ string, f failure) bool { return time.Since(f.last) > rememberTime })

	w.log.LogAttrs(ctx, slog.LevelWarn, "handler cannot work now; its messages wait",
		slog.String("message_id", waiting[0].message.ID), slog.Int("messages", len(waiting)),
		slog.String("mode", string(w.health.mode())), slog.String("error", waiting[0].outcome.reason))
	if w.health.rejectsPauses {
		w.log.LogAttrs(ctx, slog.LevelWarn, "the server rejects pauses, so waiting messages occupy handlers",
			slog.Int("handlers", w.kept.batches()), slog.Int("concurrency", w.opts.Concurrency))
	}
}
