package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"sqsgate/cmd/sqsload/page"
	"sqsgate/cmd/sqsload/report"
)

// sizingErrors is the fraction of calls that may fail in a sustained load.
const sizingErrors = 0.001

// summarize builds what scale prints and draws. There is at least one run.
func (c *scaleCommand) summarize(runs []*report.Run) *page.Scale {
	s := &page.Scale{Runs: runs, Table: c.table(runs), Warning: quotaWarning(runs)}
	if c.Target == 0 {
		return s
	}

	s.Target = c.Target
	s.P99MS = milliseconds(c.P99)
	s.Warning = cmp.Or(s.Warning, c.noiseWarning(runs))

	goal := fmt.Sprintf("%.10g messages/s with a p99 of at most %s", c.Target, c.P99)
	sustained := slices.DeleteFunc(slices.Clone(runs), func(r *report.Run) bool { return c.shortfall(r) != "" })
	if len(sustained) == 0 {
		s.Conclusion = fmt.Sprintf("No tested partition count sustains %s.", goal)
		if runs[len(runs)-1].Cut != "" {
			s.Conclusion = fmt.Sprintf("The test was aborted before it found a partition count that sustains %s.", goal)
		}
		return s
	}

	smallest := slices.MinFunc(sustained, func(a, b *report.Run) int { return cmp.Compare(a.Partitions, b.Partitions) })
	s.Conclusion = fmt.Sprintf("The smallest tested partition count that sustains %s is %d.", goal, smallest.Partitions)
	s.Attributes = queueAttributes(smallest)
	return s
}

// noiseWarning returns a warning if a run missed only its latency bound, on an overloaded machine.
func (c *scaleCommand) noiseWarning(runs []*report.Run) string {
	for _, r := range runs {
		if m := r.Machine; m.LoadAfter > float64(m.Cores) && missedBound(r, c.P99, sizingErrors) == "p99" {
			return fmt.Sprintf("Warning: sqsload's machine had a load average of %.1f on %d cores, which may explain a missed p99.", m.LoadAfter, m.Cores)
		}
	}
	return ""
}

// shortfall says why a run did not sustain the load, or returns "".
func (c *scaleCommand) shortfall(r *report.Run) string {
	switch {
	case r.Cut != "":
		return "ABORTED: " + r.Cut
	case verdict(r) != nil:
		return "FAILED"
	case c.Target == 0 && r.Verdict().Missed:
		return "missed: rate"
	case c.Target == 0:
		return ""
	}

	if bound := missedBound(r, c.P99, sizingErrors); bound != "" {
		return "missed: " + bound
	}
	return ""
}

// queueAttributes returns the attributes of a run's queue in the syntax of the AWS CLI. It omits the maximum
// of partitions, so that the queue can grow.
func queueAttributes(r *report.Run) string {
	attributes := fmt.Sprintf("YdbMinActivePartitions=%d", r.Partitions)
	if r.FIFO {
		attributes = "FifoQueue=true," + attributes
	}
	if r.Shards > 0 {
		attributes += fmt.Sprintf(",YdbShards=%d", r.Shards)
	}
	if r.Shards > 0 && r.FIFO {
		attributes += ",DeduplicationScope=messageGroup"
	}
	return attributes
}

// table returns the headings and a row for each run.
func (c *scaleCommand) table(runs []*report.Run) [][]string {
	rows := [][]string{{"partitions", "messages/s", "p99 ms", "result", "ratio to first", "client us/call", "errors", "violations", "connections"}}
	for _, r := range runs {
		ratio := 0.0
		if first := runs[0].Figure(); first > 0 {
			ratio = r.Figure() / first
		}

		var violations int64
		if r.Checked {
			violations = r.Broken()
		}

		result := cmp.Or(c.shortfall(r), "ok")
		row := fmt.Sprintf("%d\t%.0f\t%.1f\t%s\t%.2f\t%.1f\t%d\t%d\t%d", r.Partitions, r.Figure(), r.Operation().P99MS, result,
			ratio, r.Client.CPUMicrosPerCall, r.TotalErrors(), violations, r.Operations.Connections)
		rows = append(rows, strings.Split(row, "\t"))
	}
	return rows
}

// printScale prints the verdicts of the runs that fell short, the table, and then the conclusion.
func printScale(out io.Writer, s *page.Scale) error {
	var b strings.Builder
	b.WriteString(flawedRuns(s.Runs))
	fmt.Fprintf(&b, "%s, %s byte bodies\n", report.ShownName(s.Runs[0].Scenario), s.Runs[0].Bodies())
	for _, row := range s.Table {
		fmt.Fprintf(&b, "%s\t\n", strings.Join(row, "\t"))
	}

	for _, line := range []string{s.Warning, s.Conclusion} {
		if line != "" {
			fmt.Fprintf(&b, "\n%s\n", line)
		}
	}
	if s.Attributes != "" {
		fmt.Fprintf(&b, "Create the queue with --attributes %s\n", s.Attributes)
	}

	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	_, err := io.WriteString(t, b.String())
	if err = cmp.Or(err, t.Flush()); err != nil {
		return fmt.Errorf("printing the table: %w", err)
	}
	return nil
}

// writeScalePage does nothing if path is empty.
func writeScalePage(path string, s *page.Scale) error {
	if path == "" {
		return nil
	}

	data, err := s.Render()
	if err != nil {
		return err
	}
	return report.WriteFile(path, data)
}
