package testfault

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Clock is a wall clock that a test can set. The zero value has the right time. It is safe for concurrent use.
type Clock struct{ offset atomic.Int64 }

// Now returns the clock's time, without a monotonic reading.
func (c *Clock) Now() time.Time { return time.Now().Round(0).Add(c.Offset()) }

// Offset returns how far the clock is ahead of the right time.
func (c *Clock) Offset() time.Duration { return time.Duration(c.offset.Load()) }

// Set sets how far the clock is ahead of the right time.
func (c *Clock) Set(offset time.Duration) { c.offset.Store(int64(offset)) }

// RightTime converts a write time from this clock, in Unix milliseconds.
func (c *Clock) RightTime(ms int64) time.Time { return time.UnixMilli(ms).Add(-c.Offset()) }

// clockSample is the interval at which ClockErrors reads a clock.
const clockSample = 20 * time.Millisecond

// ClockErrors records how wrong the times were by which some gateways have run. It is safe for concurrent use.
type ClockErrors struct {
	mu    sync.Mutex
	spans []*clockSpan
}

// clockSpan is a period in which one gateway's error did not change.
type clockSpan struct {
	from, to time.Time
	ahead    time.Duration
}

// Watch records one gateway until ctx ends. read returns how far it is ahead, and false while it does not use its time.
func (e *ClockErrors) Watch(ctx context.Context, read func() (ahead time.Duration, used bool)) {
	ticker := time.NewTicker(clockSample)
	defer ticker.Stop()

	var last *clockSpan
	for ctx.Err() == nil {
		if ahead, used := read(); used {
			last = e.note(last, ahead)
		}

		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

func (e *ClockErrors) note(last *clockSpan, ahead time.Duration) *clockSpan {
	e.mu.Lock()
	defer e.mu.Unlock()

	if last == nil || last.ahead != ahead {
		last = &clockSpan{from: time.Now().Add(-clockSample), ahead: ahead}
		e.spans = append(e.spans, last)
	}
	last.to = time.Now().Add(clockSample)
	return last
}

// Range returns how far any gateway was behind and ahead in a period. Neither result is negative.
func (e *ClockErrors) Range(from, to time.Time) (behind, ahead time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, s := range e.spans {
		if !s.from.After(to) && !s.to.Before(from) {
			behind = max(behind, -s.ahead)
			ahead = max(ahead, s.ahead)
		}
	}
	return behind, ahead
}

// Spread returns how far apart the times of the gateways and the right time were in a period.
func (e *ClockErrors) Spread(from, to time.Time) time.Duration {
	behind, ahead := e.Range(from, to)
	return behind + ahead
}
