package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/page"
	"sqsgate/cmd/sqsload/report"
)

const (
	// sizingErrors is the fraction of calls that may fail in a sustained load.
	sizingErrors = 0.001

	// Stored reports are recognized by these phrases of the overall verdict, so they must not change.
	countReason = "Partition count "                 // begins the reason for each count
	goalPhrase  = "messages/s with a p99 of at most" // is in the answer to --target

	// These are the gateway's defaults for YdbMaxActivePartitions and limits.partitions_per_queue.
	defaultMaximum         = 10
	defaultMaximumPerShard = 4
	defaultPartitionLimit  = 100
)

// summarize builds what scale prints and draws, and stores the overall verdict. There is at least one run.
func (c *scaleCommand) summarize(runs []*report.Run) *page.Scale {
	d := newDemand(runs)
	s := &page.Scale{Runs: runs, Table: c.table(runs, d), Target: d.rate, Findings: sentences(d.group.String(), d.storage)}
	if d.known() {
		s.Utilization = d.utilization
	}

	passed := slices.DeleteFunc(slices.Clone(runs), func(r *report.Run) bool { return c.bounds().shortfall(r) != "" })
	punctual := slices.DeleteFunc(slices.Clone(passed), late)
	var smallest *report.Run
	if c.Target != 0 {
		s.P99MS = cli.Milliseconds(c.P99)
		smallest = cmp.Or(fewestPartitions(d.within(punctual, tightShare)), fewestPartitions(d.within(punctual, 1)))
	}

	warnings := []string{d.quotaWarning(runs), d.burstWarning(passed), probeWarning(runs), unmeasuredWarning(runs)}
	lateness := c.lateCounts(runs, d)
	switch why := c.inconclusive(runs, d, smallest); {
	case why != "":
		s.Inconclusive = true
		s.Conclusion = why
	case c.Target == 0:
		s.Conclusion = cmp.Or(d.hotGroup(), d.lagging)
		warnings = append(warnings, lateness, c.comparisonWarning(runs))
	default:
		c.conclude(s, d, smallest, len(punctual) > 0)
		s.Conclusion = strings.Join(sentences(s.Conclusion, lateness), " ")
		warnings = append(warnings, d.reserveWarning(punctual))

		// A pause does not excuse a load that is over a limit.
		if d.lagging == "" {
			warnings = append(warnings, c.pauseWarning(d.within(runs, 1), smallest))
		}
	}
	if !s.Inconclusive {
		s.Findings = append(s.Findings, sentences(d.workerAdvice()...)...)
		warnings = append(warnings, d.slowedWarning())
	}
	s.Warning = strings.Join(sentences(warnings...), "\n")

	// The exit status judges the tested server, which may accept more than a cluster.
	var misses []*report.Run
	if len(passed) == 0 {
		misses = runs
	}

	reasons := append([]string{s.Conclusion, s.Warning}, s.Findings...)
	if s.Inconclusive && c.Target != 0 {
		reasons = append(reasons, fmt.Sprintf("The target was %s.", c.goal()))
	}
	for _, r := range runs {
		reasons = append(reasons, fmt.Sprintf("%s%d: %s.", countReason, r.Partitions, c.result(r, d)))
	}
	c.bounds().overall(runs, misses, reasons...)
	return s
}

// fewestPartitions returns the run with the smallest count, or nil if there is no run.
func fewestPartitions(runs []*report.Run) *report.Run {
	if len(runs) == 0 {
		return nil
	}
	return slices.MinFunc(runs, byPartitions)
}

func byPartitions(a, b *report.Run) int { return cmp.Compare(a.Partitions, b.Partitions) }

// sentences returns those that are not empty.
func sentences(all ...string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s == "" })
}

// goal describes --target and --p99.
func (c *scaleCommand) goal() string { return fmt.Sprintf("%.10g %s %s", c.Target, goalPhrase, c.P99) }

// conclude adds the answer to --target. smallest is nil if no count sustains it, which may be so although a run passed.
func (c *scaleCommand) conclude(s *page.Scale, d *demand, smallest *report.Run, anyPassed bool) {
	goal := c.goal()
	switch {
	case d.lagging != "":
		s.Conclusion = fmt.Sprintf("No tested partition count sustains %s. %s", goal, d.lagging)
	case smallest != nil:
		s.Conclusion = fmt.Sprintf("The smallest tested partition count that sustains %s is %d.", goal, smallest.Partitions)
		s.Findings = append(s.Findings, d.remarks(smallest)...)
		s.Commands = c.commands(smallest)
	case anyPassed:
		s.Conclusion = fmt.Sprintf("No tested partition count sustains %s without a split.", goal)
	default:
		s.Conclusion = fmt.Sprintf("No tested partition count sustains %s.", goal)
	}

	if len(d.within(s.Runs, 1)) == 0 {
		s.Conclusion += " " + d.advice()
	}
}

// commands returns lines on how to create the queue of a run, and how to check it.
func (c *scaleCommand) commands(r *report.Run) string {
	lines := []string{"Create the queue:", createCommand(r, r.Endpoint, c.TrustFile)}
	if len(r.Check) > 0 { // The reports of earlier releases lack it.
		lines = append(lines, "Check the answer on a temporary queue that may split:")
		lines = append(lines, r.Check...)
	}
	return strings.Join(lines, "\n")
}

// remarks returns sentences on what a user must know about the queue of a run.
func (d *demand) remarks(r *report.Run) (out []string) {
	if d.known() {
		out = append(out, fmt.Sprintf("With a partition count of %d, %s.", r.Partitions, d.busiest(r.Partitions)))
	}
	if r.Skew > 0 && r.Partitions > 1 {
		out = append(out, "Other group IDs can put more busy groups on one partition, which must then split.")
	}
	if maxPartitions := roomToGrow(r); maxPartitions > defaultPartitionLimit {
		out = append(out, fmt.Sprintf("The attributes need a limits.partitions_per_queue of at least %d.", maxPartitions))
	}
	return out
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

// roomToGrow returns the partition count times a power of two, which allows whole rounds of splits, and is not below the default.
// It stays within the default limit of a gateway if that leaves any room.
func roomToGrow(r *report.Run) int {
	maxPartitions := 2 * r.Partitions
	for maxPartitions < max(defaultMaximum, defaultMaximumPerShard*min(r.Shards, r.Partitions)) {
		maxPartitions *= 2
	}

	if r.Partitions < defaultPartitionLimit {
		return min(maxPartitions, defaultPartitionLimit)
	}
	return maxPartitions
}

// queueAttributes returns the attributes of a run's queue in the syntax of the AWS CLI.
func queueAttributes(r *report.Run) string {
	attributes := fmt.Sprintf("YdbMinActivePartitions=%d,YdbMaxActivePartitions=%d", r.Partitions, roomToGrow(r))
	if r.FIFO {
		attributes = "FifoQueue=true," + attributes
	}
	if r.Shards > 0 {
		attributes += fmt.Sprintf(",YdbShards=%d", r.Shards)
	}
	if r.Shards > 0 && r.FIFO {
		attributes += ",DeduplicationScope=messageGroup"
	}
	if r.WriteSpeed > 0 {
		attributes += fmt.Sprintf(",YdbPartitionWriteSpeedBytes=%d", r.WriteSpeed)
	}
	return attributes
}

// result says in a few words whether a count sustains the load.
func (c *scaleCommand) result(r *report.Run, d *demand) string {
	shortfall := c.bounds().shortfall(r)
	switch {
	case c.starved(r, d):
		return starvedResult
	case shortfall != "":
		return shortfall
	case nothingCompleted(r):
		return "nothing completed"
	case d.strain(r.Partitions) > 1:
		return d.overload(r.Partitions)
	case d.lagging != "":
		return "group falls behind"
	case d.mayLag:
		return starvedResult
	case late(r):
		return lateResult
	case d.strain(r.Partitions) > tightShare:
		return "no reserve"
	}
	return "ok"
}

// overload says in a few words why a count is too low.
func (d *demand) overload(partitions int) string {
	if d.fits(partitions) {
		return "would split"
	}
	return "over the limit"
}

// table returns the headings, and a row for each skipped count and each run.
func (c *scaleCommand) table(runs []*report.Run, d *demand) [][]string {
	rows := [][]string{{"partitions", "messages/s", "p99 ms", "result", "ratio to first", "client us/call", "errors", "violations", "connections"}}
	if d.known() {
		rows[0] = append(rows[0], "busiest partition")
		for _, n := range slices.Sorted(slices.Values(skippedCounts(runs))) {
			rows = append(rows, []string{strconv.Itoa(n), "-", "-", "skipped: " + d.overload(n), "-", "-", "-", "-", "-", d.percentage(n)})
		}
	}

	for _, r := range runs {
		ratio := 0.0
		if first := runs[0].Figure(); first > 0 {
			ratio = r.Figure() / first
		}

		var connections int
		if r.Operations != nil { // The reports of earlier releases lack them.
			connections = r.Operations.Connections
		}

		result := c.result(r, d)
		row := fmt.Sprintf("%d\t%.0f\t%.1f\t%s\t%.2f\t%.1f\t%d\t%d\t%d", r.Partitions, r.Figure(), r.Operation().P99MS, result,
			ratio, r.Client.CPUMicrosPerCall, r.TotalErrors(), r.Broken(), connections)
		if d.known() {
			row += "\t" + d.percentage(r.Partitions)
		}
		rows = append(rows, strings.Split(row, "\t"))
	}
	return rows
}

func (d *demand) percentage(partitions int) string {
	return fmt.Sprintf("%.0f%% of limit", 100*d.utilization(partitions))
}

// printScale prints the verdicts of the runs that fell short, the table, and then the conclusion.
func printScale(out io.Writer, s *page.Scale) error {
	var b strings.Builder
	b.WriteString(flawedRuns(s.Runs))
	fmt.Fprintf(&b, "%s, %s byte bodies\n", report.ShownName(s.Runs[0].Scenario), s.Runs[0].Bodies())
	for _, row := range s.Table {
		fmt.Fprintf(&b, "%s\t\n", strings.Join(row, "\t"))
	}

	for _, line := range []string{strings.Join(s.Findings, "\n"), s.Warning, s.Conclusion} {
		if line != "" {
			fmt.Fprintf(&b, "\n%s\n", line)
		}
	}
	if s.Commands != "" {
		fmt.Fprintf(&b, "\n%s\n", s.Commands)
	}

	return printTable(out, b.String())
}

// printTable prints text in which a tab ends each cell of right-aligned columns.
func printTable(out io.Writer, text string) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	_, err := io.WriteString(t, text)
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
