package report

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/internal/course"
	"sqsgate/cmd/sqsload/internal/payload"
)

const reachedShare = course.ReachedShare

// Verdict says whether a run achieved its load. The ledger says whether the messages were intact.
type Verdict struct {
	Rate    string   // whether the target rate was reached; empty without a target
	Held    string   // from when the rate held; empty unless it did so only for the last part of the run
	Latency string   // whether the latency bound was met; empty without a bound
	Late    string   // that the delivery p99 exceeds that bound; empty otherwise
	Missed  bool     // the target rate was not reached
	Flawed  bool     // the rate or the latency bound was missed, deliveries were late, an operation did not complete, or other applications lost messages
	Details []string // sentences on the limits, the operations and other applications' messages
	Advice  []string // as in Result

	Checks    string   // the faults that the run looked for, such as "lost, duplicated or corrupt"; empty if it does not receive
	Unchecked []string // sentences on the checks that the run could not make
}

// Verdict judges the run.
func (r *Run) Verdict() Verdict {
	var v Verdict
	v.Rate, v.Missed = r.judgeRate()
	latency, latencyMissed := r.latency()
	v.Latency = latency
	v.Late = r.lateDeliveries()
	v.Flawed = v.Missed || latencyMissed || v.Late != ""

	if o := r.Operations; o != nil { // The reports of earlier releases lack them.
		if v.Missed {
			v.Details = r.limits()
		}
		if cause := r.Machine.starvation(); v.Flawed && cause != "" {
			v.Details = append(v.Details, fmt.Sprintf("The run lacked CPU time: %s.", cause))
		}
		v.Details = append(v.Details, o.text())
		v.Details = append(v.Details, r.pauses()...)
		v.Flawed = v.Flawed || o.Failed+o.TimedOut+o.NeverStarted > 0
		if v.Flawed && o.Target > 0 {
			v.Held = r.held()
		}
	}

	if r.Result != nil {
		v.Advice = r.Result.Advice
	}

	if r.ForeignDeleted > 0 {
		v.Details = append(v.Details, fmt.Sprintf("Warning: sqsload deleted %d messages of other applications.", r.ForeignDeleted))
		v.Flawed = true
	}

	if r.Checked {
		v.Checks = checkedFaults(r.Instance == 0 && r.Cut == "", r.ordered())
		v.Unchecked = r.unchecked()
	}
	return v
}

// judgeRate says whether the run has reached its target rate. The sentence is empty without a target.
func (r *Run) judgeRate() (sentence string, missed bool) {
	o := r.Operations
	if o == nil {
		return r.judgeRateOfOldReport()
	}
	if o.Target <= 0 || o.Due <= 0 {
		return "", false
	}

	// A load that runs out of messages can take longer than its schedule.
	expected := max(float64(o.Due), math.Floor(r.Seconds*o.Target))
	done := float64(o.Achieved) + o.Partial
	fellBehind := done+1 < reachedShare*expected // One operation may straddle the end.

	partial := min(o.Partial, float64(o.Failed)) // The rest was due in the warm-up.
	incomplete := float64(o.Completed+o.Interrupted)+partial < reachedShare*float64(o.Due)

	missed = fellBehind || incomplete || r.receivesLag()
	return rateSentence(r.rates(done/expected*o.Target, o.Target), missed), missed
}

// judgeRateOfOldReport is judgeRate for a report of an earlier release, which has only the rates of its calls.
func (r *Run) judgeRateOfOldReport() (sentence string, missed bool) {
	achieved := r.Operation().CallsPerSecond
	if r.Rate <= 0 || r.Topic != nil || achieved <= 0 {
		return "", false
	}
	missed = achieved < reachedShare*r.Rate
	return rateSentence(r.rates(achieved, r.Rate), missed), missed
}

func rateSentence(rates string, missed bool) string {
	if missed {
		return "Target rate MISSED: " + rates
	}
	return "Target rate reached: " + rates
}

// rates compares two rates of operations in messages per second. It adds the operations if they differ, because
// --rate counts those.
func (r *Run) rates(achieved, target float64) string {
	operations := fmt.Sprintf("%g of %g operations/s", rounded(achieved), rounded(target))
	if r.Scenario == "drain" { // A receive need not return a full batch.
		return fmt.Sprintf("%.10g messages/s (%s)", rounded(r.Figure()), operations)
	}

	batch := payload.Messages(r.Scenario)
	messages := fmt.Sprintf("%.10g of %.10g messages/s", rounded(achieved*batch), rounded(target*batch))
	if batch == 1 {
		return messages
	}
	return fmt.Sprintf("%s (%s)", messages, operations)
}

// rounded keeps the decimals of low rates only.
func rounded(rate float64) float64 {
	if rate >= 100 {
		return math.Round(rate)
	}
	return math.Round(rate*100) / 100
}

// receivesLag reports whether the receivers got clearly fewer messages than were sent.
func (r *Run) receivesLag() bool {
	const batch = 10 // may straddle the end
	return r.Checked && float64(r.Calls["receive"].Messages+batch) < reachedShare*float64(r.Calls["send"].Messages)
}

// String returns the verdict as indented lines, to follow a line that names the run.
func (v Verdict) String() string {
	var b strings.Builder
	for _, line := range slices.Concat([]string{v.Rate, v.Held, v.Latency, v.Late}, v.Unchecked, v.Details) {
		if line != "" {
			fmt.Fprintf(&b, "  %s\n", line)
		}
	}
	return b.String()
}
