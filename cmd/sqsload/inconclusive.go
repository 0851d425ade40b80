package main

import (
	"fmt"
	"slices"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/report"
)

// starvedResult marks a run that a lack of CPU time may have kept from sustaining its load.
const starvedResult = "starved"

// starved reports whether a run fell short while sqsload or its machine lacked CPU time. That excuses neither a
// violation nor a load that is over a limit. A run that met its bounds all the same is valid.
func (c *scaleCommand) starved(r *report.Run, d *demand) bool {
	excusable := r.Cut == "" && cli.Verdict(r) == nil && d.strain(r.Partitions) <= 1 && d.lagging == ""
	fellShort := len(c.bounds().missed(r)) > 0 || late(r)
	return excusable && fellShort && r.Starvation() != ""
}

// inconclusive returns sentences on why the runs allow no conclusion, or "" if they allow one.
// smallest is the run that would be recommended, or nil.
func (c *scaleCommand) inconclusive(runs []*report.Run, d *demand, smallest *report.Run) string {
	const remedy = "Repeat it with more free cores, or with sqsload on a machine of its own."

	if cause := abortCause(runs); cause != "" {
		return fmt.Sprintf("The test concludes nothing, because it was aborted: %s.", cause)
	}
	if d.mayLag {
		cause := "the deletes were too slow for the busiest group while " + d.workers.slowed
		return fmt.Sprintf("The test concludes nothing, because %s. %s", cause, remedy)
	}

	// A count above the recommended one does not affect the answer.
	i := slices.IndexFunc(runs, func(r *report.Run) bool {
		return c.starved(r, d) && (smallest == nil || r.Partitions < smallest.Partitions)
	})
	if i < 0 {
		return ""
	}
	symptom := fmt.Sprintf("a partition count of %d fell short while %s", runs[i].Partitions, runs[i].Starvation())
	return fmt.Sprintf("The test concludes nothing, because it lacked CPU time: %s. %s", symptom, remedy)
}

// abortCause returns why a command did not finish its runs, or "" if it did.
func abortCause(runs []*report.Run) string {
	for _, r := range runs {
		switch {
		case r.Cut != "":
			return r.Cut
		case r.InterruptedAfter:
			return "interrupted"
		}
	}
	return ""
}

// comparisonWarning returns a warning if a run without bounds may have measured the machine instead of its partitions.
func (c *scaleCommand) comparisonWarning(runs []*report.Run) string {
	for _, r := range runs {
		if cause := r.Starvation(); cause != "" && c.bounds().none {
			const warning = "Warning: the CPU may have limited a partition count of %d, because %s."
			return fmt.Sprintf(warning, r.Partitions, cause)
		}
	}
	return ""
}
