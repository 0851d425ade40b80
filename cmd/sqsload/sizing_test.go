package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/report"
)

// sized is a run with a target of 3,000 messages of 800 bytes per second.
func sized(partitions int, perSecond, p99 float64) *report.Run {
	send := report.Call{Messages: int64(10 * perSecond), MessagesPerSecond: perSecond, CallsPerSecond: perSecond / 10, P99MS: p99}
	return &report.Run{
		Kind: report.Kind, Version: report.Version, Scenario: "life-batch", Endpoint: "http://a:1,http://b:1",
		Partitions: partitions, Most: partitions, FIFO: true, Rate: 300, BodyBytes: 800, WriteSpeed: 1 << 20, Checked: true,
		Operations: &report.Operations{Target: 300, Due: 3000, Completed: 3000, Achieved: int64(perSecond)},
		Seconds:    10, Calls: map[string]report.Call{"send": send, "receive": send, "life": send},
	}
}

func TestSizing(t *testing.T) {
	lossy := sized(4, 3000, 10)
	lossy.Ledger.Lost = 1
	noisy := sized(4, 3000, 101)
	noisy.Machine = report.Machine{Cores: 2, LoadAfter: 9}
	c := &scaleCommand{Target: 3000, P99: 100 * time.Millisecond}

	for _, tc := range []struct {
		runs   []*report.Run
		end    string
		warned bool
	}{
		{
			runs: []*report.Run{sized(8, 3000, 10), sized(2, 1900, 10), sized(3, 3000, 101), sized(4, 3000, 99)},
			end: "is 4.\n\nCreate the queue:\naws sqs create-queue --queue-name NAME.fifo --attributes " +
				"FifoQueue=true,YdbMinActivePartitions=4,YdbMaxActivePartitions=16,YdbPartitionWriteSpeedBytes=1048576 --endpoint-url http://a:1\n",
		},
		{runs: []*report.Run{noisy}, end: "load average of 9.0 on 2 cores. Repeat it with more free cores, or with sqsload on a machine of its own.\n"},
		{runs: []*report.Run{lossy}, end: "No tested partition count sustains 3000 messages/s with a p99 of at most 100ms.\n"},
		{runs: []*report.Run{sized(2, 3000, 10)}, end: "Try --partitions 4, where the busiest partition gets 72% of its write speed of 1 MiB/s.\n", warned: true},
	} {
		var out strings.Builder
		err := printScale(&out, c.summarize(tc.runs))
		warned := strings.Contains(out.String(), "does not enforce the quota")
		if err != nil || !strings.HasSuffix(out.String(), tc.end) || warned != tc.warned {
			t.Errorf("%v; want the end %q and warning %t:\n%s", err, tc.end, tc.warned, &out)
		}
	}
}

// With --fail, a cycle can complete without deleting anything.
func TestUndeletedMessagesMissNoBound(t *testing.T) {
	r := sized(4, 3000, 10)
	r.Calls["life"] = report.Call{CallsPerSecond: 270, P99MS: 10}
	if got := (bounds{p99: time.Second}).firstMissed(r); got != "" {
		t.Errorf("missed the bound %q", got)
	}
}

func TestTargetCountsMessages(t *testing.T) {
	for scenario, want := range map[string]float64{"cycle": 3000, "cycle-batch": 300, "send-batch": 300, "drain": 0} {
		c := &scaleCommand{Target: 3000, P99: time.Second}
		c.Scenario = cli.CanonicalScenario(scenario)
		if got, err := c.rate(); got != want || (err != nil) != (want == 0) {
			t.Errorf("%s: %g operations/s, %v; want %g", scenario, got, err, want)
		}
	}
}

// With --messages, a load can end during its warm-up.
func TestUnmeasuredLoadIsNotSustained(t *testing.T) {
	r := &report.Run{Partitions: 1, Rate: 100, Operations: &report.Operations{Target: 100}}
	if got := (bounds{p99: time.Second}).firstMissed(r); got != "rate" {
		t.Errorf("missed the bound %q, want the rate", got)
	}
}

func TestAbortedSizingRejectsNoCount(t *testing.T) {
	r := sized(4, 3000, 10)
	r.Cut = "interrupted"
	c := &scaleCommand{Target: 3000, P99: time.Second}

	const want = "The test concludes nothing, because it was aborted: interrupted."
	if got := c.summarize([]*report.Run{sized(2, 1900, 10), r}).Conclusion; got != want {
		t.Errorf("the conclusion is %q", got)
	}
}

// A scenario that only sends receives none of its messages.
func TestUncheckedLoadHasNoViolations(t *testing.T) {
	r := sized(4, 3000, 10)
	r.Checked = false
	r.Ledger.Lost = 30_000
	c := &scaleCommand{Target: 3000, P99: time.Second}
	s := c.summarize([]*report.Run{r})

	if got := s.Table[1][slices.Index(s.Table[0], "violations")]; got != "0" {
		t.Errorf("%s violations, want 0", got)
	}
	if html, err := s.Render(); err != nil || !strings.Contains(string(html), `class="verdict good"`) {
		t.Errorf("the conclusion is not shown as good: %v", err)
	}
}

func TestSendsDoNotStandInForCycles(t *testing.T) {
	r := sized(4, 3000, 10)
	delete(r.Calls, "life")

	summary := new(scaleCommand).summarize([]*report.Run{r})
	if want := "no operation completed"; !strings.Contains(summary.Warning, want) {
		t.Errorf("the warning is %q, want %q in it", summary.Warning, want)
	}

	row := summary.Table[1]
	if !slices.Equal(row[:4], []string{"4", "0", "0.0", "nothing completed"}) {
		t.Errorf("the row is %q", row)
	}
}
