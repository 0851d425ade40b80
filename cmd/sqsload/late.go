package main

import (
	"fmt"
	"strings"

	"sqsgate/cmd/sqsload/report"
)

// lateResult marks a run that met its bounds, although its messages took longer than --p99 to arrive.
const lateResult = "late deliveries"

// late reports whether the delivery p99 of a judged run exceeds its latency bound.
func late(r *report.Run) bool { return r.Verdict().Late != "" }

// lateCounts returns a sentence for each partition count that only its late deliveries rule out.
func (c *scaleCommand) lateCounts(runs []*report.Run, d *demand) string {
	var all []string
	for _, r := range runs {
		if c.result(r, d) == lateResult {
			all = append(all, fmt.Sprintf("A partition count of %d had %s.", r.Partitions, lateClause(r)))
		}
	}
	return strings.Join(all, " ")
}

// lateWarning returns a warning on the first step that counts as sustained despite late deliveries, or "".
func (one ramp) lateWarning() string {
	for _, r := range one.steps {
		if r.Rate <= one.highest && late(r) {
			return fmt.Sprintf("Warning: the step at %s (partitions: %s) met its bounds, but had %s.", stepRate(r, r.Rate), asked(r.Partitions), lateClause(r))
		}
	}
	return ""
}

func lateClause(r *report.Run) string {
	return fmt.Sprintf("%s, with a p99 of %.1f ms from send to receive", lateResult, r.Calls["delivery"].P99MS)
}
