package load

import (
	"context"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/sqs"
	"sqsgate/internal/testing/testcheck"
)

func TestPacerCountsWhatIsDue(t *testing.T) {
	start := time.Unix(100, 0)
	for _, rate := range []float64{0.3, 7, 100, 130} {
		p := &pacer{start: start, rate: rate}
		for n := range int64(200) {
			due := p.claim(start)
			if want := float64(n) / rate; math.Abs(due.Sub(start).Seconds()-want) > 1e-8 {
				t.Fatalf("operation %d at %g/s is due after %s, want %g s", n, rate, due.Sub(start), want)
			}
			if before, after := p.dueBefore(due), p.dueBefore(due.Add(1)); before != n || after != n+1 {
				t.Fatalf("operation %d at %g/s: %d are due before it and %d with it", n, rate, before, after)
			}
		}
	}
}

func TestPacerCatchesUp(t *testing.T) {
	start := time.Unix(100, 0)
	p := &pacer{start: start, rate: 10}
	late := start.Add(time.Second)
	var due []time.Duration
	for range 3 {
		due = append(due, p.claim(late).Sub(start))
	}
	if want := []time.Duration{0, 100 * time.Millisecond, 200 * time.Millisecond}; !slices.Equal(due, want) {
		t.Errorf("due at %v, want %v: a late worker does not skip operations", due, want)
	}
}

func TestPacerWithoutRate(t *testing.T) {
	p := &pacer{}
	now := time.Unix(200, 0)
	if got := p.claim(now); !got.Equal(now) {
		t.Errorf("due at %v, want now", got)
	}
}

func newTestWorker() *worker {
	w := &worker{run: &run{queues: make([]sqs.Queue, 1)}, meter: newMeter(0, series.New(series.Options{Calls: report.CallNames()})), timer: time.NewTimer(time.Hour)}
	w.timer.Stop()
	return w
}

// A slow response delays later operations no more than necessary, and their latency counts from their
// scheduled time.
func TestWorkKeepsTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var begun, late []time.Duration
		slow := []time.Duration{0, 250 * time.Millisecond, 0, 0, 0}
		newTestWorker().work(t.Context(), &pacer{start: start, rate: 10}, start.Add(time.Hour), func(due time.Time) bool {
			begun = append(begun, time.Since(start))
			late = append(late, time.Since(due))
			testcheck.Sleep(slow[len(begun)-1])
			return len(begun) < len(slow)
		})
		ms := time.Millisecond
		if want := []time.Duration{0, 100 * ms, 350 * ms, 350 * ms, 400 * ms}; !slices.Equal(begun, want) {
			t.Errorf("begun at %v, want %v", begun, want)
		}
		if want := []time.Duration{0, 0, 150 * ms, 50 * ms, 0}; !slices.Equal(late, want) {
			t.Errorf("late by %v, want %v", late, want)
		}
	})
}

func TestWorkEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, n := time.Now(), 0
		newTestWorker().work(t.Context(), &pacer{start: start, rate: 10}, start.Add(time.Second), func(time.Time) bool {
			n++
			return true
		})
		if n != 10 {
			t.Errorf("%d operations in a second at 10 a second", n)
		}

		ctx, cancel := context.WithCancel(t.Context())
		stop := time.AfterFunc(250*time.Millisecond, cancel)
		defer stop.Stop()
		n, start = 0, time.Now()
		newTestWorker().work(ctx, &pacer{start: start, rate: 10}, start.Add(time.Hour), func(time.Time) bool {
			n++
			return true
		})
		if took := time.Since(start); n != 3 || took != 250*time.Millisecond {
			t.Errorf("%d operations, %s; want 3 in 250ms", n, took)
		}
	})
}

// A worker backs off when the server refuses connections.
func TestWorkBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, n := time.Now(), 0
		w := newTestWorker()
		w.work(t.Context(), &pacer{}, start.Add(10*time.Second), func(time.Time) bool {
			n++
			w.failed(callSend, context.DeadlineExceeded, time.Now())
			return true
		})
		if n < 10 || n > 20 {
			t.Errorf("%d attempts in 10 s", n)
		}
	})
}
