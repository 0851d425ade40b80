package timeline

import (
	"testing"
	"time"

	"sqsgate/internal/clock"
)

func TestTimelineIsBoundedAndNeverOverstates(t *testing.T) {
	const step, count = 7 * time.Millisecond, 5000
	var l Timeline
	began := time.Now()
	at := func(offset int64) time.Time { return began.Add(time.Duration(offset) * step) }
	for offset := range int64(count) {
		l.NoteStored(offset, at(offset))
		l.NoteEnd(offset, at(offset))
		l.NoteEnd(offset-3, at(offset)) // another producer's late acknowledgement
	}
	if len(l.reached) != maxSamples || len(l.absent) != maxSamples {
		t.Errorf("the series have %d and %d samples, want %d", len(l.reached), len(l.absent), maxSamples)
	}
	const slack = int64(sampleInterval/step) + 1
	for offset := range int64(count) {
		now := clock.Steady(at(offset))
		absent, end := l.AbsentAt(offset), l.EndBefore(now)
		if absent > now || end >= max(offset, 1) {
			t.Fatalf("offset %d was absent %d ns after its write, and the end before it was %d", offset, absent-now, end)
		}
		recent := at(count).Sub(at(offset)) < 5*time.Second
		if recent && (absent < clock.Steady(at(offset-slack)) || end < offset-slack) {
			t.Fatalf("offset %d was absent %d ns before its write, and the end before it was %d; want closer bounds", offset, now-absent, end)
		}
	}
}
