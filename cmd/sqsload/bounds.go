package main

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/course"
	"sqsgate/cmd/sqsload/report"
)

// gateFlag lets a job fail on the verdict of a load.
type gateFlag struct {
	FailOnMiss bool `group:"output" help:"Exit with status 3 if the load misses its bounds, as described above."`
}

// missError is a verdict that did not pass, under --fail-on-miss.
type missError struct{ error }

// gate returns the error of a command. Any other failure takes precedence over a miss.
func (f gateFlag) gate(result *report.Result, failure error) error {
	if failure != nil || !f.FailOnMiss || result.Passed {
		return failure
	}

	text := "the load missed its bounds"
	if len(result.Missed) > 0 {
		text += ": " + strings.Join(result.Missed, ", ")
	}
	return missError{errors.New(text)}
}

// bounds are what a load must meet, beside its rate.
type bounds struct {
	p99        time.Duration // of an operation; 0 means no bound
	errorShare float64       // of the calls
	none       bool          // The load has no bound at all.
	ownServer  bool          // The server ends with the command, so advice must not name it.
}

// storedP99 returns the latency bound by which a run was judged, or 0 if it had none.
func storedP99(r *report.Run) time.Duration {
	if r.Result == nil {
		return 0
	}
	return time.Duration(math.Round(r.Result.P99BoundMS * float64(time.Millisecond)))
}

// missed returns the names of the bounds that a run missed.
func (b bounds) missed(r *report.Run) (names []string) {
	if b.none {
		return nil
	}

	if float64(r.TotalErrors()) > b.errorShare*float64(r.TotalCalls) {
		names = append(names, "errors")
	}
	switch {
	case unmeasured(r) && r.Rate == 0:
		names = append(names, "unmeasured")
	case unmeasured(r) || r.Verdict().Missed:
		names = append(names, "rate")
	}
	if p99 := r.Operation().P99MS; b.p99 > 0 && (p99 == 0 || p99 > cli.Milliseconds(b.p99)) {
		names = append(names, "p99")
	}
	return names
}

// firstMissed returns the name of the first bound that a run missed, or "" if it met all.
func (b bounds) firstMissed(r *report.Run) string {
	if names := b.missed(r); len(names) > 0 {
		return names[0]
	}
	return ""
}

// cause returns the reason that a results table gives for a failed run, which is the first bound that the run missed.
// If the run missed the error bound only because of throttling errors, the reason is "throttling".
func (b bounds) cause(r *report.Run) string {
	others := r.TotalErrors() - r.Throttled()
	bound := b.firstMissed(r)
	if bound == "errors" && float64(others) <= b.errorShare*float64(r.TotalCalls) {
		return "throttling"
	}
	return bound
}

// unmeasured reports whether a load ran out of messages during its warm-up.
func unmeasured(r *report.Run) bool { return r.Operations != nil && r.Operations.Due == 0 }

// judge stores the verdict in the report of a run.
func (b bounds) judge(r *report.Run) {
	failure := cli.Verdict(r)
	result := &report.Result{Missed: b.missed(r), P99BoundMS: cli.Milliseconds(b.p99)}
	result.Passed = len(result.Missed) == 0 && failure == nil && r.Cut == ""
	if o := r.Operations; o != nil && o.Target > 0 {
		result.Held = course.Held(r.Series, r.Seconds, o.Target)
		endpoints := r.Endpoint
		if b.ownServer {
			endpoints = ""
		}
		result.Advice = grownAdvice(r, result.Held, endpoints)
	}
	r.Result = result

	var reasons []string
	if r.Cut != "" {
		reasons = append(reasons, fmt.Sprintf("The run was aborted: %s.", r.Cut))
	}
	if failure != nil {
		reasons = append(reasons, fmt.Sprintf("The run failed: %v.", failure))
	}
	if unmeasured(r) {
		reasons = append(reasons, "The load ended during its warm-up. Give it more messages, or use --warmup 0s.")
	}
	if slices.Contains(result.Missed, "errors") {
		reasons = append(reasons, fmt.Sprintf("%d calls or batch entries failed or timed out.", r.TotalErrors()))
	}

	v := r.Verdict()
	reasons = append(reasons, v.Rate, v.Held, v.Latency, v.Late)
	reasons = append(reasons, v.Details...)
	reasons = append(reasons, v.Unchecked...)
	result.Reasons = sentences(reasons...)
}

// overall stores the verdict on a command with several runs in the report of the last one.
// misses are the runs that count against the command, and the conclusions are its reasons.
func (b bounds) overall(runs, misses []*report.Run, conclusions ...string) {
	result := &report.Result{Passed: len(misses) == 0}
	for _, r := range misses {
		result.Missed = append(result.Missed, b.missed(r)...)
	}
	slices.Sort(result.Missed)
	result.Missed = slices.Compact(result.Missed)

	for _, r := range runs {
		if r.Cut != "" || r.InterruptedAfter || cli.Verdict(r) != nil {
			result.Passed = false
		}
	}

	result.Reasons = sentences(conclusions...)
	runs[len(runs)-1].Overall = result
}
