package report

import (
	"strings"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/series"
)

// alone returns a run on its own queue, with the given send latency and start delay.
func alone(queue string, latency, late time.Duration) *Run {
	h := series.NewHistogram()
	for range 100 {
		if err := h.RecordValue(latency.Microseconds()); err != nil {
			panic(err)
		}
	}
	return &Run{
		Scenario: "life", Queue: queue, Connections: 8, Checked: true, Started: time.Unix(1000, 0).Add(late), Ledger: ledger.Result{Sent: 100, Received: 100, Deleted: 100},
		Seconds: 10, TotalCalls: 300, Calls: map[string]Call{"send": NewCall(100, 100, 10*time.Second, h)}, Errors: map[string]int64{"send: X": 1},
		Client: Usage{CPUSeconds: 3},
		Series: &series.Series{Step: 1, Phases: []series.Phase{{Name: "measured", To: 2}}, Points: []series.Point{
			{To: 1, Calls: map[string]series.Call{"send": {Messages: 10, P99MS: float64(latency.Milliseconds())}}},
			{From: 1, To: 2, Calls: map[string]series.Call{"send": {Messages: 10, P99MS: float64(latency.Milliseconds())}}},
		}},
	}
}

func TestMergeOfLoadsOnTheirOwn(t *testing.T) {
	a, b := alone("a", 10*time.Millisecond, 0), alone("b", 100*time.Millisecond, time.Second)
	r, err := Merge([]*Run{a, b})
	if err != nil {
		t.Fatal(err)
	}
	send := r.Calls["send"]
	if send.Calls != 200 || send.MessagesPerSecond != 20 || send.P50MS < 9 || send.P50MS > 11 || send.P99MS < 99 || send.P99MS > 101 {
		t.Errorf("%+v", send)
	}
	if r.Connections != 16 || r.Ledger.Sent != 200 || r.TotalCalls != 600 || r.Errors["send: X"] != 2 || r.Client.CPUMicrosPerCall != 10_000 {
		t.Errorf("%+v", r)
	}
	var rates []int64
	for _, p := range r.Series.Points {
		rates = append(rates, p.Calls["send"].Messages)
	}
	if len(rates) != 3 || rates[0] != 10 || rates[1] != 20 || rates[2] != 10 || r.Series.Points[1].Calls["send"].P99MS != 100 {
		t.Errorf("over time: %v", rates)
	}
}

func TestMergeRejects(t *testing.T) {
	shared := func(i, n int) *Run {
		r := alone("q", time.Millisecond, 0)
		r.Instance, r.Instances, r.Seed = i, n, 5
		return r
	}
	old := alone("b", 1, 0)
	old.Calls["send"] = Call{Calls: 1}
	other := alone("b", time.Millisecond, 0)
	other.Scenario = "send"
	stranger := shared(2, 2)
	stranger.Seed = 6
	for want, runs := range map[string][]*Run{
		"at least two":                      {alone("a", 1, 0)},
		"two reports are for queue a":       {alone("a", 1, 0), alone("a", 1, 0)},
		"from different loads":              {alone("a", 1, 0), other},
		"older sqsload":                     {alone("a", 1, 0), old},
		"instance 2 appears twice":          {shared(1, 3), shared(2, 3), shared(2, 3)},
		"report of instance 1 of 3 is miss": {shared(2, 3), shared(3, 3)},
		"report of instance 3 of 3 is miss": {shared(2, 3), shared(1, 3)},
		"--seed":                            {shared(1, 2), stranger},
	} {
		if _, err := Merge(runs); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

// Messages that an aborted instance did not receive are missing, not lost.
func TestMergeOfACutRun(t *testing.T) {
	a, b := alone("q", time.Millisecond, 0), alone("q", time.Millisecond, 0)
	for i, r := range []*Run{a, b} {
		r.Instance, r.Instances = i+1, 2
	}
	a.Traces = []ledger.Trace{{Producer: 0, Sent: []byte{3}, Received: []byte{1}}}
	b.Cut = "interrupted"
	r, err := Merge([]*Run{a, b})
	if err != nil || r.Ledger.Missing != 1 || r.Ledger.Lost != 0 || !strings.Contains(r.Cut, "report 2 was: interrupted") {
		t.Errorf("%v: %+v", err, r)
	}
}

// The histograms of earlier releases end at a minute.
func TestMergeOfDifferentRanges(t *testing.T) {
	narrow := hdrhistogram.New(1, time.Minute.Microseconds(), 2)
	if err := narrow.RecordValues(time.Second.Microseconds(), 100); err != nil {
		t.Fatal(err)
	}
	released := alone("a", time.Second, 0)
	released.Calls["send"] = NewCall(100, 100, 10*time.Second, narrow)

	r, err := Merge([]*Run{released, alone("b", 200*time.Second, 0)})
	if err != nil {
		t.Fatal(err)
	}

	send := r.Calls["send"]
	if send.P50MS < 1000 || send.P50MS > 1010 || send.P99MS < 200_000 || send.P99MS > 202_000 {
		t.Errorf("p50 of %g ms and p99 of %g ms, want 1 s and 200 s", send.P50MS, send.P99MS)
	}
}

func TestMergeNotesRunsThatDidNotCoincide(t *testing.T) {
	for late, want := range map[time.Duration]string{time.Second: "", 4 * time.Second: "only 6 of 10 s", -time.Minute: "only 0 of 10 s"} {
		r, err := Merge([]*Run{alone("a", 1, 0), alone("b", 1, late)})
		if err != nil {
			t.Fatal(err)
		}

		notes := strings.Join(r.Notes, " ")
		if !strings.Contains(notes, want) || (notes == "") != (want == "") {
			t.Errorf("%s apart: the notes are %q, want %q", late, notes, want)
		}
	}
}

func TestMergeOfRunsThatOnlySend(t *testing.T) {
	runs := []*Run{alone("q", 1, 0), alone("q", 1, 0)}
	for i, r := range runs {
		r.Instance, r.Instances = i+1, 2
		r.Checked = false
		r.Rate = 10
		r.Operations = &Operations{Target: 10}
		r.Traces = []ledger.Trace{{Producer: i, Sent: []byte{3}}}
	}

	r, err := Merge(runs)
	if err != nil || r.Ledger.Lost+r.Ledger.Missing != 0 || !r.Series.Merged {
		t.Fatalf("%v: %+v", err, r)
	}

	var out strings.Builder
	if err := r.Text(&out); err != nil || !strings.Contains(out.String(), "target 20 operations/s") {
		t.Errorf("%v:\n%s", err, &out)
	}
}
