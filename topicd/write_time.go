package topicd

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"time"

	"sqsgate/topicd/store"
)

// The write times of a partition never decrease, and none stays in the future. When the clock is set back, the partition
// records a step, and its earlier messages then count as written no later than the step. Their stored times do not change.
//
// The clock may have been right before the step, as when a machine starts in 1970. So a step is void once the clock
// jumps past the time that it had before. The messages after the step then count as written no earlier than that time.
// Either way, no message looks older than it is by the clock that prevails.

const (
	// smallStep is how far the clock may go back without a step. The write time stands still meanwhile.
	smallStep = 5 * time.Second
	// settleMargin and the interval of the retention checks add up to how long before it becomes void a step is made final.
	// A clock that gets so close has run there, or has too small an error to matter.
	settleMargin = time.Minute
	// final is the Until of a final step.
	final = math.MaxInt64
	// maxSteps bounds the steps of a partition. The oldest ones are dropped.
	maxSteps = 64
)

// now returns the time on the server's wall clock. Durations are measured with time.Now instead.
func (s *Server) now() time.Time { return s.opts.Now() }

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

// of returns the write time of a message. It also allows for a step that is not recorded yet.
func (w writeTimes) of(offset, stored int64) int64 {
	return min(w.stepped(offset, stored), w.now+smallStep.Milliseconds())
}

func (w writeTimes) stepped(offset, ms int64) int64 {
	for _, step := range w.steps {
		void := w.now >= step.Until
		switch {
		case offset < step.End && !void:
			ms = min(ms, step.To)
		case offset >= step.End && void:
			ms = max(ms, step.Until)
		}
	}
	return ms
}

// writeTimeOf returns the write time that a message has now.
func (p *partition) writeTimeOf(offset, stored int64) int64 {
	return p.writeTimes(p.topic.srv.now()).of(offset, stored)
}

// nextWriteTime returns the write time of the partition's next message, in Unix milliseconds. The caller holds wmu.
func (p *partition) nextWriteTime(b *store.Batch) int64 {
	times := p.writeTimes(p.topic.srv.now())
	if steps, changed := p.dueSteps(times); changed {
		p.putSteps(b, steps)
		times.steps = steps
	}
	return max(times.now, times.stepped(p.next.End-1, p.next.WrittenMs))
}

// dueSteps returns the steps that the partition should have, and whether it has others. The caller holds wmu.
func (p *partition) dueSteps(times writeTimes) (steps []store.ClockStep, changed bool) {
	steps = times.steps
	last := times.stepped(p.next.End-1, p.next.WrittenMs)
	if last > times.now+smallStep.Milliseconds() {
		kept := steps[max(0, len(steps)+1-maxSteps):]
		steps = append(slices.Clone(kept), store.ClockStep{End: p.next.End, To: times.now, Until: last})
		changed = true
	}

	margin := (settleMargin + p.topic.srv.opts.RetentionEvery).Milliseconds()
	for i, step := range steps {
		if left := step.Until - times.now; left > 0 && left <= margin {
			steps = slices.Clone(steps)
			steps[i].Until = final
			changed = true
		}
	}
	return steps, changed
}

// putSteps replaces the partition's steps. The caller holds wmu.
func (p *partition) putSteps(b *store.Batch, steps []store.ClockStep) {
	b.PutClockSteps(p.topic.id, p.id, steps)
	p.steps.Store(&steps)
	p.dedup = dedupFilter{} // It is loaded again, without the IDs from the future.
}

// recordSteps records the steps of the partitions that are not written to.
func (s *Server) recordSteps() {
	var due []*partition
	for _, t := range s.tree.topics() {
		for _, p := range t.partitions() {
			p.wmu.Lock()
			_, changed := p.dueSteps(p.writeTimes(s.now()))
			p.wmu.Unlock()
			if changed {
				due = append(due, p)
			}
		}
	}

	for partitions := range slices.Chunk(due, retentionBatch) {
		err := s.commit(context.Background(), store.RoomNone, func(b *store.Batch) error {
			for _, p := range partitions {
				p.recordSteps(b)
			}
			return nil
		})
		if err != nil {
			s.log.Warn("cannot record that the clock was set back", slog.Any("error", err))
			return
		}
	}
}

func (p *partition) recordSteps(b *store.Batch) {
	p.wmu.Lock()
	defer p.wmu.Unlock()

	steps, changed := p.dueSteps(p.writeTimes(p.topic.srv.now()))
	if changed && !p.topic.gone.Load() {
		p.putSteps(b, steps)
	}
}

// seek returns the offset of the first message in [from, to) that was written at or after ms, or to if there is none.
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
