package replica

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/internal/retry"
)

// measureClock measures a remote server's clock from the write time of a no-op record, at startup and whenever the
// gateway's clock has been reset. Serving a queue's receives and deletes measures the clock too, but a gateway may own
// no queue.
func (l *Log) measureClock(ctx context.Context) {
	if l.opts.Clock == nil || !l.opts.Clock.Remote || l.Await(ctx) != nil {
		return
	}

	for {
		if l.opts.Clock.Unverified() && l.Writable() == nil {
			measurement := l.opts.Clock.Measure()
			if o, err := l.Append(ctx, probeRecord()); err == nil { // The error is ignored, because client requests report an outage.
				measurement.End(time.UnixMilli(o.written))
			}
		}

		if !retry.Wait(ctx, probeInterval, nil) {
			return
		}
	}
}

// DropFutureCutoffs clears each expiry cutoff (Queue.ExpiredBefore) that was computed while the server's clock was
// ahead, because it would remove messages that have not expired.
func (l *Log) DropFutureCutoffs(ctx context.Context) []error {
	if l.opts.Clock.Unverified() {
		return nil
	}

	var dropped []string
	l.mu.Lock()
	for name, e := range l.state.queues {
		if !e.RetentionRaised.IsZero() && l.opts.Clock.IsFuture(e.RetentionRaised) {
			e.ExpiredBefore = time.Time{}
			e.RetentionRaised = time.Time{}
			l.state.queues[name] = e
			l.policy.stale = true
			dropped = append(dropped, name)
		}
	}
	l.mu.Unlock()

	for _, name := range dropped {
		l.logger.LogAttrs(ctx, slog.LevelInfo, "ignoring the time at which a retention period was raised, because it is in the future",
			slog.String("queue", name))
		l.requestSnapshot()
	}
	return nil
}
