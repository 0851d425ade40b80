package timeline

import (
	"slices"
	"sync"
	"time"

	"sqsgate/internal/clock"
)

// A series keeps about one sample for each sampleInterval of activity. It thus reaches back over 5 s, from where a
// search by time is as good.
const sampleInterval, maxSamples = 100 * time.Millisecond, 64

// Timeline records how a partition has grown, as far as this process has seen it. Its times are moments of this process
// (clock.Steady), which only put the observations in order. It is safe for concurrent use, and its zero value is empty.
type Timeline struct {
	mu      sync.Mutex
	reached series // the partition had at least this end offset at that time
	absent  series // the partition had no message at this offset or above at that time
}

type sample struct{ offset, at int64 }

// series holds recent samples by ascending offset. It keeps the two samples on either side of a pause.
type series []sample

func (s *series) add(offset int64, at time.Time) {
	next := sample{offset, clock.Steady(at)}
	n := len(*s)
	switch {
	case n > 0 && offset <= (*s)[n-1].offset:
	case n > 1 && next.at-(*s)[n-2].at < int64(sampleInterval):
		(*s)[n-1] = next
	case n == maxSamples:
		*s = append(slices.Delete(*s, 0, 1), next)
	default:
		*s = append(*s, next)
	}
}

// NoteEnd records an end offset that the server had reported by the given time.
func (l *Timeline) NoteEnd(end int64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reached.add(end, at)
}

// NoteStored records the offset of a message that was first sent after the given time.
func (l *Timeline) NoteStored(offset int64, after time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.absent.add(offset, after)
}

// AbsentAt returns the latest time at which the message at an offset is known not to have existed, or 0.
func (l *Timeline) AbsentAt(offset int64) (at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.absent {
		if s.offset <= offset {
			at = max(at, s.at)
		}
	}
	return at
}

// EndBefore returns the highest end offset that was known before a time, or 0.
func (l *Timeline) EndBefore(at int64) (end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.reached {
		if s.at < at {
			end = s.offset
		}
	}
	return end
}
