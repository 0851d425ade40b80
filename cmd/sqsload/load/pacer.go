package load

import (
	"context"
	"math"
	"sync/atomic"
	"time"
)

// pacer is a schedule of evenly spaced operations. Workers share it: each free worker claims the next
// operation, so a slow response delays nothing while another worker is free. The zero value has no schedule.
type pacer struct {
	start time.Time
	rate  float64 // operations per second; 0 means as fast as possible
	// grow is called when the last free worker starts an operation. It may be nil.
	grow func()

	claimed   atomic.Int64
	free      atomic.Int64              // workers that are neither in an operation nor backing off
	exhausted atomic.Pointer[time.Time] // the due time of the first operation that had nothing to send or drain
}

// offset returns the time from the start to operation n.
func (p *pacer) offset(n int64) time.Duration {
	return time.Duration(min(float64(n)*float64(time.Second)/p.rate, 1<<62))
}

// claim returns the scheduled time of the next operation: now if there is no rate, and a past time if the
// workers are behind. They catch up, so that a slow server still gets the requested load.
func (p *pacer) claim(now time.Time) time.Time {
	if p.rate == 0 {
		return now
	}
	return p.start.Add(p.offset(p.claimed.Add(1) - 1))
}

// next claims an operation and waits until it is due. ok is false if the time is up or ctx has ended.
func (p *pacer) next(ctx context.Context, timer *time.Timer, until time.Time) (due time.Time, ok bool) {
	now := time.Now()
	due = p.claim(now)
	if !due.Before(until) || !now.Before(until) {
		return due, false
	}
	if !pause(ctx, timer, due) {
		return due, false
	}

	if p.grow != nil && p.free.Add(-1) == 0 {
		p.grow()
	}
	return due, true
}

// finished records that a worker is free again.
func (p *pacer) finished() {
	if p.grow != nil {
		p.free.Add(1)
	}
}

// exhaust ends the schedule at an operation that had nothing to send or drain.
func (p *pacer) exhaust(due time.Time) { p.exhausted.CompareAndSwap(nil, &due) }

// dueBefore counts the operations that are scheduled before t.
func (p *pacer) dueBefore(t time.Time) int64 {
	elapsed := t.Sub(p.start)
	if p.rate == 0 || elapsed <= 0 {
		return 0
	}

	n := int64(math.Round(min(elapsed.Seconds()*p.rate, 1<<53)))
	if p.offset(n) < elapsed {
		n++
	}
	return n
}

// dueIn counts the operations that are scheduled in a period.
func (p *pacer) dueIn(w period) int64 { return max(p.dueBefore(w.to)-p.dueBefore(w.from), 0) }

// pause waits until the given time and reports whether ctx is still active.
func pause(ctx context.Context, timer *time.Timer, until time.Time) bool {
	if d := time.Until(until); d > 0 {
		timer.Reset(d)
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
