package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"sqsgate/cmd/sqsload/page"
	"sqsgate/cmd/sqsload/report"
)

// sizingErrors is the fraction of calls that may fail in a sustained load.
const sizingErrors = 0.001

// summarize builds what scale prints and draws, and stores the overall verdict. There is at least one run.
func (c *scaleCommand) summarize(runs []*report.Run) *page.Scale {
	s := &page.Scale{Runs: runs, Table: c.table(runs), Warning: quotaWarning(runs)}

	var smallest *report.Run
	for _, r := range runs {
		if c.bounds().shortfall(r) == "" && (smallest == nil || r.Partitions < smallest.Partitions) {
			smallest = r
		}
	}
	if c.Target != 0 {
		c.conclude(s, smallest)
	}

	var misses []*report.Run
	if smallest == nil {
		misses = runs
	}

	reasons := []string{s.Conclusion, s.Warning}
	for _, r := range runs {
		reasons = append(reasons, fmt.Sprintf("Partition count %d: %s.", r.Partitions, cmp.Or(c.bounds().shortfall(r), "ok")))
	}
	c.bounds().overall(runs, misses, reasons...)
	return s
}

// conclude adds the answer to --target. smallest is nil if no count sustains it.
func (c *scaleCommand) conclude(s *page.Scale, smallest *report.Run) {
	s.Target = c.Target
	s.P99MS = milliseconds(c.P99)
	s.Warning = cmp.Or(s.Warning, c.noiseWarning(s.Runs))
	s.Warning = strings.TrimSpace(c.pauseWarning(s.Runs, smallest) + "\n" + s.Warning)

	goal := fmt.Sprintf("%.10g messages/s with a p99 of at most %s", c.Target, c.P99)
	switch {
	case smallest != nil:
		s.Conclusion = fmt.Sprintf("The smallest tested partition count that sustains %s is %d.", goal, smallest.Partitions)
		s.Attributes = queueAttributes(smallest)
	case s.Runs[len(s.Runs)-1].Cut != "":
		s.Conclusion = fmt.Sprintf("The test was aborted before it found a partition count that sustains %s.", goal)
	default:
		s.Conclusion = fmt.Sprintf("No tested partition count sustains %s.", goal)
	}
}

// pauseWarning returns a warning if a count below the smallest that sustains the target may have missed it only in a pause.
func (c *scaleCommand) pauseWarning(runs []*report.Run, smallest *report.Run) string {
	for _, r := range runs {
		if c.bounds().paused(r) && (smallest == nil || r.Partitions < smallest.Partitions) {
			return fmt.Sprintf("Warning: the result is uncertain. A partition count of %d may suffice, because each of its attempts had a pause or a short spike of latency.", r.Partitions)
		}
	}
	return ""
}

// noiseWarning returns a warning if a run missed only its latency bound, on an overloaded machine.
func (c *scaleCommand) noiseWarning(runs []*report.Run) string {
	for _, r := range runs {
		if m := r.Machine; m.LoadAfter > float64(m.Cores) && c.bounds().first(r) == "p99" {
			return fmt.Sprintf("Warning: sqsload's machine had a load average of %.1f on %d cores, which may explain a missed p99.", m.LoadAfter, m.Cores)
		}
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

		result := cmp.Or(c.bounds().shortfall(r), "ok")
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

// writeRendered writes a page. It does nothing if path is empty.
func writeRendered(path string, render func() ([]byte, error)) error {
	if path == "" {
		return nil
	}

	data, err := render()
	if err != nil {
		return err
	}
	return report.WriteFile(path, data)
}
