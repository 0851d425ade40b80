package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/internal/page"
	"sqsgate/cmd/sqsload/report"
)

// These bound the calculation for a report from a file. No load exceeds them.
const (
	maxReportGroups     = 10_000_000
	maxReportQueues     = 1000
	maxReportPartitions = 1_000_000 // of all runs
)

// restoreScale summarizes the stored runs of scale again. There is at least one run.
func restoreScale(runs []*report.Run) (*page.Scale, error) {
	if !fromScale(runs) {
		return nil, errors.New("not a report of `sqsload scale`; for the page of a ramp, use `sqsload ramp --html`")
	}
	if err := checkScaleSize(runs); err != nil {
		return nil, err
	}

	first := runs[0]
	if first.FIFO && first.BusiestGroup == nil && offered(first) > 0 {
		last := runs[len(runs)-1]
		last.Notes = append(last.Notes, unknownRateNote+", because the report is from an earlier release.")
	}

	c := &scaleCommand{P99: storedP99(first)}
	c.Rate = first.Rate
	c.FailOnMiss = c.P99 > 0 // It keeps the bound of a load that has no target.
	if hasReason(runs, goalPhrase) {
		c.Target = offered(first)
	}
	return c.summarize(runs), nil
}

// fromScale tells the runs of scale from those of ramp, which have the same format.
func fromScale(runs []*report.Run) bool {
	for _, r := range runs {
		if r.Partitions < 1 || r.Rate != runs[0].Rate {
			return false
		}
	}

	// A ramp that ends at its first step has only one rate too.
	return runs[len(runs)-1].Overall == nil || hasReason(runs, countReason)
}

// hasReason reports whether the overall verdict contains a phrase.
func hasReason(runs []*report.Run, phrase string) bool {
	overall := runs[len(runs)-1].Overall
	return overall != nil && slices.ContainsFunc(overall.Reasons, func(s string) bool { return strings.Contains(s, phrase) })
}

func checkScaleSize(runs []*report.Run) error {
	first := runs[0]
	if first.Queues > maxReportQueues || first.Groups > maxReportGroups/max(first.Queues, 1) {
		return fmt.Errorf("the report has more than %d queues or %d groups", maxReportQueues, maxReportGroups)
	}

	counts := skippedCounts(runs)
	for _, r := range runs {
		counts = append(counts, r.Partitions)
	}

	left := maxReportPartitions
	for _, n := range counts {
		left -= max(n, 0)
		if left < 0 {
			return fmt.Errorf("the report has more than %d partitions", maxReportPartitions)
		}
	}
	return nil
}
