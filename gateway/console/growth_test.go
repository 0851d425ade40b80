package console

import (
	"fmt"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/partition/writes"
)

func TestRejectionsAreSummedByProcess(t *testing.T) {
	rejected := func(process uint64, n int64) writes.Report {
		return writes.Report{Process: process, Totals: writes.Totals{Rejected: n}}
	}

	var g growth
	for _, step := range []struct {
		what    string
		reports []writes.Report
		want    uint32
	}{
		{"the first reports", []writes.Report{rejected(1, 100), rejected(2, 7)}, 0},
		{"more at both", []writes.Report{rejected(1, 103), rejected(2, 9)}, 5},
		{"a new owner", []writes.Report{rejected(1, 103), rejected(3, 500)}, 5},
		{"an idle topic", []writes.Report{rejected(1, 0), rejected(3, 501)}, 6},
		{"sends after that", []writes.Report{rejected(1, 4), rejected(3, 501)}, 10},
	} {
		g.count(step.reports)
		g.forgetOthers(step.reports)
		if g.rejected != step.want || len(g.totals) != 2 {
			t.Errorf("after %s: %d rejections and %d processes, want %d and 2", step.what, g.rejected, len(g.totals), step.want)
		}
	}
}

func TestOnlyObservedSplitsHaveATime(t *testing.T) {
	now := time.Unix(1000, 0)
	h := newHistory(func() time.Time { return now })
	key := queueKey{name: "q"}
	h.view(key)
	step := func(wait time.Duration, described, inPool writes.Layout) {
		now = now.Add(wait)
		h.addLayout(key, described)
		h.addWrites(key, []writes.Report{{Layout: inPool}}, true)
		h.add(key, consumer.Depth{}, nil)
	}

	one, two, four := writes.Layout{Active: 1}, writes.Layout{Active: 2, LastID: 2}, writes.Layout{Active: 4, LastID: 6}
	step(0, one, one)
	step(3*time.Second, two, one)           // The pool has not noticed the split.
	step(time.Minute, writes.Layout{}, two) // An idle pool proves nothing.
	step(10*time.Second, four, two)

	series := seriesOf(h.points(key), h.splits(key), limits{messageRate: 10})
	got := fmt.Sprint(series["time"], series["capacity"], series["splits"])
	if want := "[1000 1003 1063 1073] [10 20 <nil> 40] [[1003 2]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSplitsAreBounded(t *testing.T) {
	var g growth
	for i := range int64(2 * maxSplits) {
		g.observe(writes.Layout{Active: i + 1, LastID: 2 * i}, i+1, true)
	}
	if len(g.splits) != maxSplits || g.splits[maxSplits-1].active != 2*maxSplits {
		t.Errorf("%d splits are kept, want the latest %d", len(g.splits), maxSplits)
	}
}

func TestCapacityIsTheLowerLimit(t *testing.T) {
	for _, tt := range []struct {
		limits       limits
		atWriteSpeed float32
		want         any
	}{
		{limits{messageRate: 10, writeSpeed: true}, 4, float32(8)},
		{limits{messageRate: 10, writeSpeed: true}, 40, float32(20)},
		{limits{messageRate: 10, writeSpeed: true}, 0, float32(20)},
		{limits{messageRate: 10}, 4, float32(20)},
		{limits{writeSpeed: true}, 40, float32(80)},
		{limits{writeSpeed: true}, 0, nil},
	} {
		if got := tt.limits.capacity(sample{active: 2, atWriteSpeed: tt.atWriteSpeed}); got != tt.want {
			t.Errorf("%+v at %v messages per write speed: got %v, want %v", tt.limits, tt.atWriteSpeed, got, tt.want)
		}
	}
}
