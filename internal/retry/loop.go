package retry

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/internal/repeats"
)

// Delay returns the pause of a Loop after the n-th failed attempt, counted from 0.
func Delay(n int) time.Duration {
	return Backoff{First: 50 * time.Millisecond, Last: 2 * time.Second}.After(n)
}

// Loop holds the backoff of a retry loop, and keeps it from logging an error repeatedly.
type Loop struct {
	Log     *slog.Logger
	Message string // of the warnings

	attempt int
	logged  repeats.Line
}

// Failures returns how many attempts have failed since the last success.
func (l *Loop) Failures() int { return l.attempt }

// Succeeded resets the backoff.
func (l *Loop) Succeeded() {
	l.attempt = 0
	l.logged.Reset()
}

// Failed logs err, unless it is nil or was logged recently, and waits for the backoff or until cut is
// closed. cut may be nil. It returns false if ctx has ended.
func (l *Loop) Failed(ctx context.Context, err error, cut <-chan struct{}, attrs ...slog.Attr) bool {
	if err != nil && ctx.Err() == nil && l.logged.ShouldLog(err) {
		attrs = append(attrs, slog.Any("error", err), slog.Int("attempt", l.attempt))
		l.Log.LogAttrs(ctx, slog.LevelWarn, l.Message, attrs...) //nolint:sloglint // each loop sets a constant message
	}
	l.attempt++
	return ctx.Err() == nil && Wait(ctx, Delay(l.attempt-1), cut)
}
