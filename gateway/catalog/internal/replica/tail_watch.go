package replica

import (
	"context"
	"errors"
	"time"

	"sqsgate/internal/retry"
)

// behindTime is how long the catalog log reader may stall, while unread records are known to exist, before its read
// session is replaced.
const behindTime = 2 * time.Second

// awaitRetry is the polling interval of AwaitPosition.
const awaitRetry = time.Millisecond

var errBehind = errors.New("the read session does not deliver records that are in the log")

// AwaitPosition waits until Position reaches offset, a position of the catalog log, or ctx ends. If the log's read
// session stalls before that offset, the session is replaced, even after ctx has ended.
func (v *View) AwaitPosition(ctx context.Context, offset int64) {
	if v.Position() < offset {
		v.mu.Lock()
		v.expected = max(v.expected, offset)
		v.mu.Unlock()
		select {
		case v.behind <- struct{}{}:
		default:
		}
	}
	for v.Position() < offset && retry.Wait(ctx, awaitRetry, nil) {
	}
}

// followWatched reads the catalog log, and ends the read session if it stalls although unread records exist. The
// gateway would otherwise keep using outdated attributes. It interrupts only one session per offset, which it stores in
// *replacedAt, so that a slow read can finish.
func (l *Log) followWatched(ctx context.Context, based *bool, replacedAt *int64) (caughtUp bool, err error) {
	ctx, end := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-ctx.Done():
				return
			case <-l.behind:
			}
			for at, behind := l.lags(); behind && at != *replacedAt && retry.Wait(ctx, behindTime, nil); at, behind = l.lags() {
				if l.Position() == at && l.Ready() == nil {
					*replacedAt = at
					end(errBehind)
				}
			}
		}
	}()
	caughtUp, err = l.follow(ctx, based)
	end(err)
	<-done
	return caughtUp, context.Cause(ctx)
}

// lags returns the read position, and whether the catalog log is known to have unread records.
func (l *Log) lags() (position int64, behind bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.position, l.position < l.expected
}
