package report

import "sqsgate/cmd/sqsload/internal/course"

// Result is a verdict as the JSON report stores it. Unlike Verdict, it depends on the bounds of the command line.
type Result struct {
	Passed  bool     `json:"passed"`
	Missed  []string `json:"missed,omitempty"`  // the bounds: errors, rate, p99
	Reasons []string `json:"reasons,omitempty"` // sentences that explain the verdict

	P99BoundMS float64      `json:"p99_bound_ms,omitempty"`
	Held       *course.Hold `json:"held,omitempty"`
	Advice     []string     `json:"advice,omitempty"` // lines on how to create a queue that need not grow for the load
}
