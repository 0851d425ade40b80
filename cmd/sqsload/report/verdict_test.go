package report

import (
	"strings"
	"testing"
)

// halfRate is a run whose client had no CPU time for half of its schedule.
func halfRate(queue string) *Run {
	return &Run{
		Queue: queue, Rate: 10, Checked: true, ForeignDeleted: 1, Seconds: 10,
		Operations: &Operations{Target: 10, Due: 100, Completed: 50, Achieved: 50, NeverStarted: 50, Connections: 64, ConnectionLimit: 1024, CPUShare: 0.9},
	}
}

func TestMergedVerdictComesFirst(t *testing.T) {
	r, err := Merge([]*Run{halfRate("a"), halfRate("b")})
	if err != nil {
		t.Fatal(err)
	}

	const want = `Target rate MISSED: 10 of 20 messages/s
check: nothing lost, duplicated or corrupt
Limit: sqsload's CPU. It used 90% of its cores; spread the load with --instance.
200 operations were due: 100 completed, 0 failed, 0 timed out, 100 never started.
Warning: sqsload deleted 2 messages of other applications.
`
	var out strings.Builder
	if err := r.Text(&out); err != nil || !strings.HasPrefix(out.String(), want) {
		t.Errorf("%v:\n%s", err, &out)
	}
}

func TestComparisonNamesAMissedRate(t *testing.T) {
	c := NewComparison([2]string{"old", "new"})
	c.Add([2]*Run{{}, halfRate("q")})

	var out strings.Builder
	if err := c.Text(&out); err != nil || !strings.HasPrefix(out.String(), "Round 1 of new:\n  Target rate MISSED: 5 of 10") {
		t.Errorf("%v:\n%s", err, &out)
	}
}

// A few rejected entries are a flaw, but do not miss the rate.
func TestMergedVerdictCountsAcceptedEntries(t *testing.T) {
	operations := &Operations{Target: 10, Due: 100, Completed: 80, Achieved: 80, Failed: 20, Partial: 18}
	r, err := Merge([]*Run{{Queue: "a", Operations: operations}, {Queue: "b", Operations: operations}})
	if err != nil {
		t.Fatal(err)
	}

	if v := r.Verdict(); v.Rate != "Target rate reached: 19.6 of 20 messages/s" || !v.Flawed {
		t.Errorf("%+v", v)
	}
}

func TestMergedRunIsStarvedIfAnyProcessWas(t *testing.T) {
	for want, machine := range map[string]Machine{"95% busy": {Busy: 0.95}, "20% of the time": {Stalled: 0.2}} {
		r, err := Merge([]*Run{{Queue: "a"}, {Queue: "b", Machine: machine}, {Queue: "c"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := r.Starvation(); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
