package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"sqsgate/cmd/sqsload/internal/page"
	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/report"
)

// summarize builds what ramp draws, and stores the overall verdict. There is at least one ramp, and each has a step.
func (c *rampCommand) summarize(ramps []ramp) *page.Ramp {
	p := &page.Ramp{Table: [][]string{{"partitions", "target/s", "achieved/s", "p99 ms", "errors", "bound missed"}}}
	var misses []*report.Run
	var warnings []string
	for _, one := range ramps {
		for _, r := range one.steps {
			p.Runs = append(p.Runs, r)
			p.Table = append(p.Table, c.row(r))
		}

		p.Conclusions = append(p.Conclusions, c.conclusion(one))
		warnings = append(warnings, one.lateWarning())
		if one.highest == 0 {
			misses = append(misses, one.steps[0])
		}
	}

	warnings = append(warnings, newDemand(p.Runs).quotaWarning(p.Runs))
	p.Warning = strings.Join(sentences(warnings...), "\n")
	c.bounds().overall(p.Runs, misses, append(p.Conclusions, p.Warning)...)
	return p
}

func (c *rampCommand) row(r *report.Run) []string {
	why := c.bounds().cause(r)
	if r.Cut != "" {
		why = "ABORTED"
	}

	call := r.Operation()
	row := fmt.Sprintf("%s\t%.0f\t%.0f\t%.1f\t%d\t%s", active(r, r.Partitions), r.Rate, call.CallsPerSecond, call.P99MS, r.TotalErrors(), why)
	return strings.Split(row, "\t")
}

// conclusion says what a ramp sustained, and why it ended.
func (c *rampCommand) conclusion(one ramp) string {
	last := one.steps[len(one.steps)-1]
	queue := "The queue"
	if last.Partitions > 0 {
		queue = fmt.Sprintf("A partition count of %d", last.Partitions)
	}

	text := fmt.Sprintf("%s sustained %s.", queue, stepRate(last, one.highest))
	if one.highest == 0 {
		text = queue + " sustained no tested rate."
	}

	missed := strings.Join(c.bounds().missed(last), ", ")
	switch {
	case one.aborted:
		return text + " The ramp was aborted."
	case missed == "":
		return text + " The ramp ran out of steps before it found a limit; raise --steps."
	case c.bounds().paused(last):
		return fmt.Sprintf("%s The result is uncertain, because each attempt at %s had a pause or a short spike of latency.", text, stepRate(last, last.Rate))
	case last.Starvation() != "":
		return fmt.Sprintf("%s The step at %s missed its bounds (%s), but that need not be the queue's limit, because %s.",
			text, stepRate(last, last.Rate), missed, last.Starvation())
	default:
		return fmt.Sprintf("%s The step at %s missed its bounds: %s.", text, stepRate(last, last.Rate), missed)
	}
}

// stepRate formats operations per second of r's scenario as messages. It adds the operations if they differ.
func stepRate(r *report.Run, rate float64) string {
	batch := payload.Messages(r.Scenario)
	if batch == 1 {
		return fmt.Sprintf("%.6g messages/s", rate)
	}
	return fmt.Sprintf("%.6g messages/s (%.6g operations/s)", rate*batch, rate)
}

// print prints the verdicts of the steps that fell short, the table, and then the conclusions.
func (c *rampCommand) print(out io.Writer, ramps []ramp, p *page.Ramp) error {
	var b strings.Builder
	b.WriteString(flawedRuns(p.Runs))
	if p.Warning != "" {
		fmt.Fprintf(&b, "%s\n\n", p.Warning)
	}

	fmt.Fprintf(&b, "%s\t\n", strings.Join(p.Table[0], "\t"))
	for _, one := range ramps {
		for _, r := range one.steps {
			fmt.Fprintf(&b, "%s\t\n", strings.Join(c.row(r), "\t"))
		}
		if !one.aborted {
			fmt.Fprintf(&b, "%s\tsustained: %.0f\t\t\t\t\t\n", asked(one.steps[0].Partitions), one.highest)
		}
	}
	if last := p.Runs[len(p.Runs)-1]; last.BusiestGroup != nil {
		fmt.Fprintf(&b, "\nLast step: %s\n", last.BusiestGroup)
	}
	fmt.Fprintf(&b, "\n%s\n", strings.Join(p.Conclusions, "\n"))

	return printTable(out, b.String())
}

// active returns the observed partition count of a run, or all successive counts if partitions split.
func active(r *report.Run, wanted int) string {
	if r.Series == nil {
		return asked(wanted)
	}
	var numbers []string
	for _, stage := range r.Series.Stages() {
		numbers = append(numbers, strconv.Itoa(stage.Partitions))
	}
	if len(numbers) == 0 {
		return asked(wanted)
	}
	return strings.Join(numbers, ", ")
}

func asked(partitions int) string {
	if partitions == 0 {
		return "default"
	}
	return strconv.Itoa(partitions)
}
