package page

import (
	"slices"

	"github.com/dustin/go-humanize/english"

	"sqsgate/cmd/sqsload/report"
)

// summary is what the template shows of a command with several runs.
type summary struct {
	Class       string // of the conclusions
	Conclusions []string
	Findings    []string
	Warning     string
	Commands    string

	Each  string      // what one run is: a count or a step
	First *report.Run // for the settings
	Table [][]string
	Parts []part
}

// LoadLine describes the load of all runs.
func (s *summary) LoadLine() string { return loadLine(s.First) }

// part is the verdict of one run.
type part struct {
	Heading string
	runView
}

// overallClass returns the class of the conclusions on at least one run.
func overallClass(runs []*report.Run, warning string) string {
	overall := runs[len(runs)-1].Overall
	switch {
	case anyBroken(runs) || (overall != nil && !overall.Passed):
		return "bad"
	case warning != "":
		return "open"
	}
	return "good"
}

func anyBroken(runs []*report.Run) bool {
	return slices.ContainsFunc(runs, func(r *report.Run) bool { return r.Broken() > 0 })
}

// countLabel names the partition count that a run asked for.
func countLabel(r *report.Run) string {
	if r.Partitions == 0 {
		return "Default partitions"
	}
	return partitionCount(r.Partitions)
}

func partitionCount(n int) string { return english.Plural(n, "partition", "") }
