package topicd

import (
	"context"
	"slices"
	"time"

	"sqsgate/topicd/store"
)

// A message is written at the time on the clock, also after that was set back. Write times can therefore decrease, but a
// search by time stays safe: whatever precedes an old message is old too.
//
// That holds only if the clock is right now. It may have been right before the step, as when a machine starts in 1970,
// and the messages after the step then look too old. So the partition records the step. If the clock jumps back to about its
// former time, the step is void, and its size is added to the write times of those messages. No write time is ever lowered.

const (
	// smallStep is how far the clock may go back without a step. The write time does not advance meanwhile.
	smallStep = 5 * time.Second
	// maxSteps bounds the steps of a partition. The oldest ones are dropped.
	maxSteps = 64
)

// now returns the time on the server's wall clock. Durations are measured with time.Now instead.
func (s *Server) now() time.Time { return s.opts.now() }

func (o *Options) now() time.Time {
	if o.Clock == nil {
		return time.Now()
	}
	return o.Clock.Now()
}

// writeTimes converts the stored write times of a partition to those that apply at one moment.
type writeTimes struct {
	steps []store.ClockStep
	now   int64 // Unix milliseconds
}

func (p *partition) writeTimes(now time.Time) writeTimes {
	times := writeTimes{now: now.UnixMilli()}
	if steps := p.steps.Load(); steps != nil {
		times.steps = *steps
	}
	return times
}

// of returns the write time of a message.
func (w writeTimes) of(offset, stored int64) int64 {
	ms := stored
	for _, step := range w.steps {
		void := voidFrom(step)
		if w.now >= void && offset >= step.End && stored < void {
			ms = max(ms, stored+step.From-step.To)
		}
	}
	return ms
}

// voidFrom returns the time from which the clock is closer to what it showed before a step than after it.
func voidFrom(step store.ClockStep) int64 { return (step.From + step.To) / 2 }

// writeTimeOf returns the write time that a message has now.
func (p *partition) writeTimeOf(offset, stored int64) int64 {
	return p.writeTimes(p.topic.srv.now()).of(offset, stored)
}

// nextWriteTime returns the write time of the partition's next message, in Unix milliseconds. The caller holds wmu.
func (p *partition) nextWriteTime(b *store.Batch) int64 {
	times := p.writeTimes(p.topic.srv.now())
	last := p.next.WrittenMs
	if last <= times.now+smallStep.Milliseconds() {
		return max(times.now, last)
	}

	kept := slices.Clone(times.steps[max(0, len(times.steps)+1-maxSteps):])
	p.putSteps(b, append(kept, store.ClockStep{End: p.next.End, From: last, To: times.now}))
	p.dedup = dedupFilter{} // It is loaded again, without the IDs from the future.

	p.next.WrittenMs = times.now // The request may write no message.
	return times.now
}

// putSteps replaces the partition's steps. The caller holds wmu.
func (p *partition) putSteps(b *store.Batch, steps []store.ClockStep) {
	b.PutClockSteps(p.topic.id, p.id, steps)
	p.steps.Store(&steps)
}

// settleSteps drops the steps that the clock is about to make void by running, and not by a jump. They were corrections.
func (p *partition) settleSteps(now time.Time) error {
	margin := 2 * p.topic.srv.opts.RetentionEvery.Milliseconds()
	isSettled := func(step store.ClockStep) bool {
		left := voidFrom(step) - now.UnixMilli()
		return left > 0 && left <= margin
	}
	if !slices.ContainsFunc(p.writeTimes(now).steps, isSettled) {
		return nil
	}

	return p.topic.srv.commit(context.Background(), store.RoomNone, func(b *store.Batch) error {
		p.wmu.Lock()
		defer p.wmu.Unlock()

		if !p.topic.gone.Load() {
			p.putSteps(b, slices.DeleteFunc(slices.Clone(p.writeTimes(now).steps), isSettled))
		}
		return nil
	})
}

// seek returns an offset in [from, to] below which all messages are older than ms.
func (p *partition) seek(times writeTimes, from, to, ms int64) (int64, error) {
	return p.topic.srv.store.Search(p.topic.id, p.id, from, to, func(m *store.Message) bool {
		return times.of(m.Offset, m.WrittenMs) >= ms
	})
}

// seekTime returns the offset, at least from, at which to read the messages written at or after ms. That is the
// start of the first such message's blob, so older messages may be delivered too, or the end of the partition if
// there is no such message (YDB, pqtablet/partition GetReadOffset).
func (p *partition) seekTime(from, ms int64) (int64, error) {
	start, end := p.bounds()
	from = max(from, start)
	at, err := p.seek(p.writeTimes(p.topic.srv.now()), from, end, ms)
	if err != nil || at >= end {
		return at, err
	}

	at, err = p.blobStart(at)
	return max(at, from), err
}
