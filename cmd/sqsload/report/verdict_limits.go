package report

import (
	"fmt"
)

const (
	busyShare    = 0.8  // of the cores, from which sqsload limits the load
	notableShare = 0.01 // of the operations, from which failures explain a missed rate
	waitMarginMS = 20   // above twice the fastest response time, from which requests count as waiting
)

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
	return out
}

func (r *Run) serverLimits() (out []string) {
	o := r.Operations
	throttled := r.Throttled()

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
	if !waited(c.MeanMS, fastestMS) {
		return nil
	}
	return []string{fmt.Sprintf("Limit: waiting %s. The server took %.0f ms on average, and %.1f ms at best.", requests, c.MeanMS, fastestMS)}
}

// waited reports whether a latency is clearly above that of the fastest request, which is 0 if it is unknown.
func waited(ms, fastestMS float64) bool { return fastestMS > 0 && ms > 2*fastestMS+waitMarginMS }
