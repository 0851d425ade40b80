package consumer

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
)

// backOff returns the delay after the n-th failed attempt, counted from 0.
func backOff(n int) time.Duration {
	return retry.Backoff{First: 50 * time.Millisecond, Last: 2 * time.Second}.After(n)
}

// retrier holds the backoff of a retry loop and keeps it from logging an error repeatedly.
type retrier struct {
	log     *slog.Logger
	message string
	attempt int
	logged  repeats.Line
}

func (r *retrier) succeeded() {
	r.attempt = 0
	r.logged.Reset()
}

// failed logs err, unless it is nil or was logged recently, and waits for the backoff or until cut is
// closed. cut may be nil. It returns false if ctx has ended.
func (r *retrier) failed(ctx context.Context, err error, cut <-chan struct{}, attrs ...slog.Attr) bool {
	if err != nil && ctx.Err() == nil && r.logged.ShouldLog(err) {
		attrs = append(attrs, slog.Any("error", err), slog.Int("attempt", r.attempt))
		r.log.LogAttrs(ctx, slog.LevelWarn, r.message, attrs...) //nolint:sloglint // each loop sets a constant message
	}
	r.attempt++
	return ctx.Err() == nil && retry.Wait(ctx, backOff(r.attempt-1), cut)
}

// isClosed reports whether a channel that carries no values is closed.
func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
