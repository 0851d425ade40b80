package worker

import (
	"context"
	"math/rand/v2"
	"time"
)

const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 10 * time.Second
)

// backoff is an exponential backoff from 100 ms to 10 s, with jitter so that many
// Workers do not retry at the same time. The zero value is ready for use.
type backoff struct{ limit time.Duration }

// wait sleeps for the next backoff interval. It returns ctx.Err() if ctx ends first.
func (b *backoff) wait(ctx context.Context) error { return sleep(ctx, b.advance()) }

// advance returns the next backoff interval.
func (b *backoff) advance() time.Duration {
	b.limit = min(max(2*b.limit, minBackoff), maxBackoff)
	return b.limit/2 + rand.N(b.limit/2)
}

func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
