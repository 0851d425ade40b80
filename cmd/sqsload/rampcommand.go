package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// rampCommand searches for the highest rate that a queue sustains.
type rampCommand struct {
	endpointFlag
	loadFlags
	topicFlags
	Partitions []int         `group:"ramp" default:"0" help:"Partition counts, each of which gets its own ramp (sqsgate only); 0 means the server's default."`
	From       float64       `group:"ramp" default:"100" help:"Initial rate in operations per second."`
	Factor     float64       `group:"ramp" default:"1.5" help:"Factor by which each step multiplies the rate."`
	Steps      int           `group:"ramp" default:"20" help:"Maximum number of steps."`
	P99        time.Duration `group:"ramp" name:"p99" default:"200ms" help:"Maximum p99 latency of an operation, measured from its scheduled time."`
	Errors     float64       `group:"ramp" default:"0.001" help:"Maximum fraction of calls that may fail."`
}

// Run ramps and prints a table.
func (c *rampCommand) Run(ctx context.Context, s *streams) error {
	o, err := c.options(c.Endpoint)
	if err != nil {
		return err
	}
	if err := c.check(); err != nil {
		return usageError{err}
	}
	if err := report.Writable(c.Report); err != nil {
		return err
	}
	partitions, err := c.connect(ctx, c.AllowRemote, c.tlsFlags)
	if err != nil {
		return err
	}
	if partitions != nil {
		defer partitions.Close()
		o.Source = partitions.Source
	}
	t := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', tabwriter.AlignRight)
	_, _ = fmt.Fprintln(t, "partitions\ttarget/s\tachieved/s\tp99 ms\terrors\tbound missed\t") // Flush reports write errors.
	var runs []*report.Run
	var broken error
	for _, n := range c.Partitions {
		o.Partitions = n
		highest := 0.0
		rate := c.From
		for range c.Steps {
			o.Rate = rate
			r, err := c.load(ctx, s, o)
			if r == nil || r.Cut != "" {
				return errors.Join(broken, fmt.Errorf("ramp at %.0f/s: %w", rate, err), t.Flush())
			}
			runs = append(runs, r)
			broken = errors.Join(broken, err, verdict(r))
			why := missedBound(r, c.P99, c.Errors)
			call := r.Operation()
			_, _ = fmt.Fprintf(t, "%s\t%.0f\t%.0f\t%.1f\t%d\t%s\t\n", active(r, n), rate, call.CallsPerSecond, call.P99MS, r.TotalErrors(), why)
			if why != "" {
				break
			}
			highest = rate
			rate *= c.Factor
		}
		_, _ = fmt.Fprintf(t, "%s\tsustained: %.0f\t\t\t\t\t\n", asked(n), highest)
	}

	// The table is buffered until Flush, so the verdicts come first.
	verdicts := flawedRuns(runs)
	if warning := quotaWarning(runs); warning != "" {
		verdicts += warning + "\n\n"
	}
	_, err = fmt.Fprint(s.out, verdicts)
	if err := errors.Join(err, t.Flush()); err != nil {
		return fmt.Errorf("printing the table: %w", err)
	}
	return errors.Join(broken, report.Write(c.Report, runs))
}

func (c *rampCommand) check() error {
	validRates := c.From > 0 && c.Factor > 1 && c.Steps >= 1
	validBounds := c.P99 > 0 && c.Errors >= 0
	switch {
	case c.Rate != 0:
		return errors.New("--rate: ramp chooses the rates itself; set the first with --from")
	case c.Scenario == load.Drain:
		return errors.New("--scenario=drain: ramp needs a scenario that sends at a rate")
	case !validRates || !validBounds:
		return errors.New("want --from above 0, --factor above 1, --steps of at least 1, --p99 above 0 and --errors of at least 0")
	}
	for _, n := range c.Partitions {
		if n < 0 {
			return fmt.Errorf("--partitions: want at least 0, not %d", n)
		}
	}
	return nil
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
