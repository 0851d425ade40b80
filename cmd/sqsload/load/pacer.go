package load

import (
	"context"
	"time"
)

// pacer schedules the operations of one worker. The workers' schedules interleave to
// give an even total rate.
type pacer struct {
	next time.Time
	step time.Duration // 0 means no pacing
}

// newPacer creates one worker's pacer. rate is the operations per second of all workers,
// and 0 means as fast as possible.
func newPacer(start time.Time, rate float64, worker, workers int) pacer {
	if rate <= 0 {
		return pacer{}
	}
	each := float64(time.Second) / rate
	return pacer{
		next: start.Add(time.Duration(each * float64(worker))),
		step: time.Duration(each * float64(workers)),
	}
}

// due returns the scheduled time of the next operation: now if there is no rate, and a
// past time if the worker is behind. The worker catches up, so that a slow server still
// gets the requested load.
func (p *pacer) due(now time.Time) time.Time {
	if p.step == 0 {
		return now
	}
	due := p.next
	p.next = due.Add(p.step)
	return due
}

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
