package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"sqsgate/cmd/sqsload/internal/course"
)

// held says from when a run kept its rate, or returns "" if it did so always or never.
func (r *Run) held() string {
	h := course.Held(r.Series, r.Seconds, r.Operations.Target)
	if h == nil || h.From == course.Measured(r.Series, r.Seconds)[0].From {
		return ""
	}

	text := fmt.Sprintf("The rate held from second %.0f, for the last %.0f s", h.From, h.Seconds)
	switch {
	case h.Final > h.Initial:
		return fmt.Sprintf("%s. The queue grew from %d to %d partitions.", text, h.Initial, h.Final)
	case h.Partitions == 0:
		return text + "."
	}
	return fmt.Sprintf("%s, with %s.", text, english.Plural(h.Partitions, "partition", ""))
}

// pauses returns a sentence on the pauses of the server, if it had any.
func (r *Run) pauses() []string {
	all := course.Pauses(r.Series)
	if len(all) == 0 {
		return nil
	}

	longest := slices.MaxFunc(all, func(a, b course.Pause) int { return cmp.Compare(a.To-a.From, b.To-b.From) })
	text := fmt.Sprintf("Pause: no request got a response from second %.0f to %.0f.", longest.From, longest.To)
	if len(all) > 1 {
		text += fmt.Sprintf(" That was the longest of %d pauses.", len(all))
	}
	return []string{text}
}

// latency compares the p99 latency with the bound that the run was given. It returns "" without a bound.
func (r *Run) latency() (text string, missed bool) {
	if r.Result == nil || r.Result.P99BoundMS == 0 {
		return "", false
	}

	bound := r.Result.P99BoundMS
	p99 := r.Operation().P99MS
	switch {
	case p99 == 0:
		return fmt.Sprintf("Latency bound MISSED: no operation was timed, and the bound is %g ms", bound), true
	case p99 > bound:
		return fmt.Sprintf("Latency bound MISSED: p99 of %.1f ms, above %g ms", p99, bound), true
	}
	return fmt.Sprintf("Latency bound met: p99 of %.1f ms, within %g ms", p99, bound), false
}

// lateDeliveries returns a sentence if the delivery p99 exceeds the latency bound. An operation can meet that bound
// all the same, because it need not receive its own message. Loads that delay messages on purpose are exempt.
func (r *Run) lateDeliveries() string {
	delayed := r.Fail > 0 || r.Scenario == "drain" || r.Scenario == "backlog"
	if delayed || r.Result == nil || r.Result.P99BoundMS == 0 {
		return ""
	}

	p99 := r.Calls["delivery"].P99MS
	if p99 <= r.Result.P99BoundMS {
		return ""
	}
	return fmt.Sprintf("Late deliveries: the p99 from send to receive was %.1f ms, above %g ms.", p99, r.Result.P99BoundMS)
}
