package series

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestStages(t *testing.T) {
	start := time.Unix(1000, 0)
	r := New(Options{Start: start, Calls: []string{"send", "delete"}})
	r.Phase("measured", start)
	partitions := []Partition{{ID: 0, Active: true}}
	r.Observe(start, partitions)
	for s := 1; s <= 12; s++ {
		rate := 100
		if s >= 5 {
			rate = 200
		}
		if s == 5 {
			partitions[0].Active = false
			partitions = append(partitions, Partition{ID: 1, Active: true, Parents: []int64{0}}, Partition{ID: 2, Active: true, Parents: []int64{0}})
		}
		if s == 11 {
			r.Phase("settle", start.Add(10*time.Second))
			rate = 1
		}
		for i := range partitions {
			if partitions[i].Active {
				partitions[i].End += int64(50 * (i + 1))
			}
		}
		now := start.Add(time.Duration(s) * time.Second)
		r.Observe(now, append([]Partition{}, partitions...))
		r.Done(0, 0, 10*time.Millisecond, rate, true)
		r.Done(0, 1, time.Millisecond, rate, true)
		r.Cut(now, Gauges{})
	}
	got := r.Series().Stages()
	for i := range got {
		if got[i].P50 < 9.9 || got[i].P50 > 10.1 || got[i].P99 != got[i].P50 {
			t.Errorf("latency %+v", got[i])
		}
		got[i].P50, got[i].P99 = 0, 0
	}
	want := []Stage{{Partitions: 1, To: 4, Rate: 100, Evenness: 1}, {Partitions: 2, From: 4, To: 10, Rate: 200, Evenness: 2. / 3}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if got := (&Series{}).Stages(); got != nil {
		t.Errorf("of nothing: %+v", got)
	}
}

// One second of ten is slow. It counts wherever it falls, even in an interval that the rate leaves out.
func TestStagePercentilesCoverEverySend(t *testing.T) {
	for _, slow := range []int{1, 5, 10} {
		start := time.Unix(1000, 0)
		r := New(Options{Start: start, Calls: []string{"send"}})
		r.Phase("measured", start)
		r.Phase("settle", start.Add(9100*time.Millisecond))

		for second := 1; second <= 10; second++ {
			latency := 10 * time.Millisecond
			if second == slow {
				latency = 3 * time.Second
			}

			now := start.Add(time.Duration(second) * time.Second)
			r.Observe(now, []Partition{{Active: true}})
			r.Done(0, 0, latency, 1, true)
			r.Cut(now, Gauges{})
		}

		s := r.Series()
		exact := s.Stages()[0]
		if exact.P50 < 10 || exact.P50 > 10.1 || exact.P99 < 3000 || exact.P99 > 3030 {
			t.Errorf("slow second %d: %+v", slow, exact)
		}

		s.Recorded = nil
		if bound := s.Stages()[0]; bound.P50 < exact.P50 || bound.P99 < exact.P99 {
			t.Errorf("slow second %d: %+v is no upper bound", slow, bound)
		}
	}
}
