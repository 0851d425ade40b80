package partition

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"sqsgate/internal/clock"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

const originPath = "/local/fixed"

// publish writes the next original, between two pauses that are much shorter than clockSkew.
func (r laneRig) publish(p *Pool) {
	testcheck.Sleep(2 * sampleInterval)
	testcheck.Must(r, one(r.Context(), p, Topic{Path: originPath}, "", "original").Err)
	testcheck.Sleep(2 * sampleInterval)
}

// A former owner has stored the copies 1 and 2 among other messages, and the target has split. Its successor retries
// them, beginning with either.
func TestCopyIsFoundAmongWhatFollowsItsOriginal(t *testing.T) {
	for name, tt := range map[string]struct {
		publishesHere bool
		retries       [][]int
		first         int64
	}{
		"all":                   {true, [][]int{{1, 2, 3}}, 1},
		"the last":              {true, [][]int{{2, 3}}, 3},
		"only a new one":        {true, [][]int{{3}}, 5},
		"a new one, then older": {true, [][]int{{3}, {2}, {1}}, 1},
		"published elsewhere":   {false, [][]int{{1, 2, 3}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
				other := r.newPool(Options{})
				former := other.Lanes(standard.Path, "p")
				publisher := other
				if tt.publishesHere {
					publisher = r.pool
				}
				for n := 1; n <= 3; n++ {
					testcheck.Must(r, one(r.Context(), r.pool, standard, "g", strconv.Itoa(10*n)).Err)
					r.publish(publisher)
					if n < 3 {
						testcheck.Must(r, former.Write(r.Context(), inGroup(lowGroup, n)))
					}
				}
				testcheck.Must(r, r.control.Split(standard.Path, 0))

				l := r.pool.Lanes(standard.Path, "p")
				l.CopyFrom(originPath, 0)
				for _, numbers := range tt.retries {
					settled, err := l.Settled(r.Context(), inGroup(lowGroup, numbers...))
					testcheck.Must(r, err)
					for i, n := range numbers {
						if settled[i] != (n < 3) {
							r.Errorf("copy %d counts as stored: %v, want %v", n, settled[i], n < 3)
						}
					}
				}
				if got := l.ancestor(l.current.lanesOf(0)[lowerHalf]).first; got != tt.first {
					r.Errorf("the search began at offset %d, want %d", got, tt.first)
				}
				testcheck.Must(r, l.Write(r.Context(), inGroup(lowGroup, 1, 2, 3)))
				r.want(1, 2, 3, 10, 20, 30)
			})
		})
	}
}

func TestTimelineIsBoundedAndNeverOverstates(t *testing.T) {
	const step, count = 7 * time.Millisecond, 5000
	var l timeline
	began := time.Now()
	at := func(offset int64) time.Time { return began.Add(time.Duration(offset) * step) }
	for offset := range int64(count) {
		l.noteStored(offset, at(offset))
		l.noteEnd(offset, at(offset))
		l.noteEnd(offset-3, at(offset)) // another producer's late acknowledgement
	}
	if len(l.reached) != maxSamples || len(l.absent) != maxSamples {
		t.Errorf("the series have %d and %d samples, want %d", len(l.reached), len(l.absent), maxSamples)
	}
	const slack = int64(sampleInterval/step) + 1
	for offset := range int64(count) {
		now := clock.Steady(at(offset))
		absent, end := l.absentAt(offset), l.endBefore(now)
		if absent > now || end >= max(offset, 1) {
			t.Fatalf("offset %d was absent %d ns after its write, and the end before it was %d", offset, absent-now, end)
		}
		recent := at(count).Sub(at(offset)) < clockSkew
		if recent && (absent < clock.Steady(at(offset-slack)) || end < offset-slack) {
			t.Fatalf("offset %d was absent %d ns before its write, and the end before it was %d; want closer bounds", offset, now-absent, end)
		}
	}
}

func TestTimelineOfARecreatedTopicStartsEmpty(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Write(r.Context(), inGroup(lowGroup, 1, 2)))
		testcheck.Sleep(time.Second)
		state := r.pool.topic(standard.Path)
		old := state.known()
		end := func(m *Map) int64 { return state.timeline(m, 0).endBefore(clock.Steady(time.Now())) }
		ends := []int64{end(old)}

		recreated := *old
		recreated.topicID += "1"
		ends = append(ends, end(&recreated))
		state.mu.Lock()
		state.install(&recreated)
		state.mu.Unlock()
		ends = append(ends, end(&recreated))
		if want := []int64{2, 0, 0}; !slices.Equal(ends, want) {
			r.Errorf("the known ends are %v, want %v", ends, want)
		}
	})
}
