package retry

import (
	"context"
	"math/rand/v2"
	"time"
)

// Backoff is an exponential backoff: the interval starts at First and doubles up to Last.
type Backoff struct{ First, Last time.Duration }

// Whole returns the interval without jitter. failures counts from 0.
func (p Backoff) Whole(failures int) time.Duration {
	d := p.First
	for range failures {
		if d >= p.Last {
			break
		}
		d *= 2
	}
	return min(d, p.Last)
}

// After returns a random duration between half of the interval and all of it, so that
// callers that failed together do not retry together.
func (p Backoff) After(failures int) time.Duration {
	d := p.Whole(failures)
	return d/2 + rand.N(d/2+1)
}

// Wait sleeps for After(failures). It returns false if ctx ended first.
func (p Backoff) Wait(ctx context.Context, failures int) bool {
	return Wait(ctx, p.After(failures), nil)
}

// Wait sleeps for d, or until cut is closed. cut may be nil. It returns false if ctx ended first.
func Wait(ctx context.Context, d time.Duration, cut <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-cut:
	case <-ctx.Done():
		return false
	}
	return true
}
