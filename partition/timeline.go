package partition

import (
	"slices"
	"sync"
	"time"

	"sqsgate/internal/clock"
	"sqsgate/internal/ydb"
)

// A series keeps about one sample for each sampleInterval of activity. It thus reaches back further than clockSkew.
const sampleInterval, maxSamples = 100 * time.Millisecond, 64

// timeline records how a partition has grown, as far as this process has seen it. Its times are moments of this process
// (clock.Steady), which only put the observations in order. It is safe for concurrent use.
type timeline struct {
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

// noteEnd records an end offset that the server had reported by the given time.
func (l *timeline) noteEnd(end int64, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reached.add(end, at)
}

// noteStored records the offset of a message that was first sent after the given time.
func (l *timeline) noteStored(offset int64, after time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.absent.add(offset, after)
}

// absentAt returns the latest time at which the message at an offset is known not to have existed, or 0.
func (l *timeline) absentAt(offset int64) (at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.absent {
		if s.offset <= offset {
			at = max(at, s.at)
		}
	}
	return at
}

// endBefore returns the highest end offset that was known before a time, or 0.
func (l *timeline) endBefore(at int64) (end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.reached {
		if s.at < at {
			end = s.offset
		}
	}
	return end
}

// timelineOf returns the timeline of a partition. t.mu is held for writing.
func (t *topic) timelineOf(partition int64) *timeline {
	if t.timelines[partition] == nil {
		t.timelines[partition] = new(timeline)
	}
	return t.timelines[partition]
}

// timeline returns the timeline of a partition in m, which is empty if m belongs to another topic of the same path.
// A nil m stands for the current map.
func (t *topic) timeline(m *Map, partition int64) *timeline {
	t.mu.RLock()
	defer t.mu.RUnlock()
	l := t.timelines[partition]
	if l == nil || (m != nil && !ydb.SameTopic(m.topicID, t.current.topicID)) {
		return new(timeline)
	}
	return l
}

// origin is the partition whose messages a writer copies. The zero value means none.
type origin struct {
	path      string
	partition int64
}

// CopyFrom declares that the sequence number of each message is its offset plus one in the given partition of another
// topic. No writer can store a copy before its original exists. If this pool has written the original or an earlier
// message, a search for the copy therefore skips what the target is known to have held before that write.
// Call CopyFrom before the first write.
func (l *Lanes) CopyFrom(path string, partition int64) { l.origin = origin{path, partition} }

// firstPossible returns an offset of a partition below which no writer can have stored the sequence number or a higher one.
func (l *Lanes) firstPossible(partition, number int64) int64 {
	source := l.pool.existing(l.origin.path)
	if source == nil {
		return 0
	}
	at := source.timeline(nil, l.origin.partition).absentAt(number - 1)
	return l.pool.topic(l.path).timeline(l.current, partition).endBefore(at)
}
