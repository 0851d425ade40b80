package report

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/internal/course"
	"sqsgate/cmd/sqsload/internal/payload"
)

const (
	reachedShare = course.ReachedShare
	busyShare    = 0.8  // of the cores, from which sqsload limits the load
	notableShare = 0.01 // of the operations, from which failures explain a missed rate
	waitMarginMS = 20   // above twice the fastest response time, from which requests count as waiting
)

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
	o := r.Operations
	switch {
	case o != nil && o.Target > 0 && o.Due > 0:
		// A load that runs out of messages can take longer than its schedule.
		expected := max(float64(o.Due), math.Floor(r.Seconds*o.Target))
		done := float64(o.Achieved) + o.Partial
		achieved := done / expected * o.Target
		slow := done+1 < reachedShare*expected       // One operation may straddle the end.
		partial := min(o.Partial, float64(o.Failed)) // The rest was due in the warm-up.
		incomplete := float64(o.Completed+o.Interrupted)+partial < reachedShare*float64(o.Due)
		v.judge(r.rates(achieved, o.Target), slow || incomplete || r.receivesLag())
	case o == nil && r.Rate > 0 && r.Topic == nil && r.Operation().CallsPerSecond > 0:
		achieved := r.Operation().CallsPerSecond
		v.judge(r.rates(achieved, r.Rate), achieved < reachedShare*r.Rate)
	}

	if o != nil {
		if v.Missed {
			v.Details = r.limits()
		}
		v.Details = append(v.Details, o.text())
		v.Details = append(v.Details, r.pauses()...)
		v.Flawed = v.Flawed || o.Failed+o.TimedOut+o.NeverStarted > 0
	}

	latency, slow := r.latency()
	v.Latency = latency
	v.Late = r.lateDeliveries()
	v.Flawed = v.Flawed || slow || v.Late != ""
	if v.Flawed && o != nil && o.Target > 0 {
		v.Held = r.held()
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

func (v *Verdict) judge(rates string, missed bool) {
	result := "reached"
	if missed {
		result = "MISSED"
	}

	v.Missed = missed
	v.Flawed = missed
	v.Rate = fmt.Sprintf("Target rate %s: %s", result, rates)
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

// limits names the causes of a missed rate that the run has evidence for.
func (r *Run) limits() []string {
	o := r.Operations
	out := r.serverLimits()

	if o.CPUShare >= busyShare {
		out = append(out, fmt.Sprintf("Limit: sqsload's CPU. It used %.0f%% of its cores; spread the load with --instance.", 100*o.CPUShare))
	}

	delayed := o.NeverStarted > 0 || r.Calls[startDelay].MeanMS > r.Calls[responseTime].MeanMS
	if delayed && o.Connections >= o.ConnectionLimit {
		if len(out) == 0 {
			out = append(out, fmt.Sprintf("Limit: sqsload's connections. All %d were busy; raise --connections.", o.Connections))
		} else {
			out = append(out, fmt.Sprintf("All %d connections were busy too; --connections sets their number.", o.Connections))
		}
	}

	if len(out) == 0 {
		out = append(out, fmt.Sprintf("No limit is evident. Operations took up to %.0f ms; --warmup and --duration should be longer than that.", r.Operation().MaxMS))
	}
	if m := r.Machine; m.LoadAfter > float64(m.Cores) {
		out = append(out, fmt.Sprintf("sqsload's machine was busy, with a load average of %.1f on %d cores.", m.LoadAfter, m.Cores))
	}
	return out
}

func (r *Run) serverLimits() (out []string) {
	o := r.Operations
	var throttled int64
	for code, n := range r.Errors {
		if strings.Contains(code, "Throttl") {
			throttled += n
		}
	}

	notable := notableShare * float64(o.Due)
	if float64(throttled) > notable {
		out = append(out, fmt.Sprintf("Limit: throttling. The server rejected %d calls or batch entries.", throttled))
	}
	if others := r.TotalErrors() - throttled; float64(others) > notable || o.TimedOut > 0 {
		out = append(out, fmt.Sprintf("Limit: errors. %d calls or batch entries failed or timed out.", others))
	}

	requests := "sends"
	if r.Scenario == "drain" {
		requests = "receives"
	}
	out = append(out, waiting(requests, r.Calls[responseTime], o.FastestMS)...)
	out = append(out, waiting("deletes", r.Calls["delete"], o.FastestDeleteMS)...)

	if r.receivesLag() {
		out = append(out, fmt.Sprintf("Limit: receives. They returned %d messages while %d were sent.", r.Calls["receive"].Messages, r.Calls["send"].Messages))
	}

	// A long poll also waits if another limit holds back the messages. A drain's receives include the start delay.
	if len(out) == 0 && r.Scenario != "drain" {
		return waiting("receives", r.Calls["receive"], o.FastestReceiveMS)
	}
	return out
}

// waiting names requests as a limit if they took clearly longer than the fastest of them.
func waiting(requests string, c Call, fastestMS float64) []string {
	if fastestMS == 0 || c.MeanMS <= 2*fastestMS+waitMarginMS {
		return nil
	}
	return []string{fmt.Sprintf("Limit: waiting %s. The server took %.0f ms on average, and %.1f ms at best.", requests, c.MeanMS, fastestMS)}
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
