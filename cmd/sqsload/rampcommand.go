package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// rampCommand searches for the highest rate that a queue sustains.
type rampCommand struct {
	endpointFlag
	loadFlags
	topicFlags
	mixedFlags
	Partitions []int         `group:"ramp" default:"0" help:"Partition counts, each of which gets its own ramp (sqsgate only); 0 means the server's default."`
	From       float64       `group:"ramp" default:"100" help:"Initial rate in operations per second."`
	Factor     float64       `group:"ramp" default:"1.5" help:"Factor by which each step multiplies the rate."`
	Steps      int           `group:"ramp" default:"20" help:"Maximum number of steps."`
	P99        time.Duration `group:"ramp" name:"p99" default:"200ms" help:"Maximum p99 latency of an operation, measured from its scheduled time."`
	Errors     float64       `group:"ramp" default:"0.001" help:"Maximum fraction of calls that may fail."`
	HTML       string        `group:"output" name:"html" type:"path" placeholder:"FILE" help:"Write a self-contained HTML report with charts to this file."`
	gateFlag
}

// Run ramps and prints a table.
func (c *rampCommand) Run(ctx context.Context, s *cli.Streams) error {
	o, err := c.options(c.Endpoint)
	if err != nil {
		return err
	}
	if err := c.check(); err != nil {
		return cli.Usage(err)
	}
	if err := errors.Join(report.Writable(c.Report), report.Writable(c.HTML)); err != nil {
		return err
	}
	disconnect, err := c.mix(ctx, &o, &c.topicFlags, &c.loadFlags)
	if err != nil {
		return err
	}
	defer disconnect()

	var ramps []ramp
	var broken error
	for _, n := range c.Partitions {
		o.Partitions = n
		one, err := c.climb(s, func(rate float64) (*report.Run, error) {
			o.Rate = rate
			return c.LoadOnPartitions(ctx, s, o)
		})
		broken = errors.Join(broken, err)
		if len(one.steps) > 0 {
			ramps = append(ramps, one)
		}
		if one.aborted {
			break
		}
	}
	if len(ramps) == 0 {
		return broken
	}

	summary := c.summarize(ramps)
	runs := summary.Runs
	result := runs[len(runs)-1].Overall
	result.Passed = result.Passed && broken == nil
	err = errors.Join(broken, c.print(s.Out, ramps, summary), report.Write(c.Report, runs), writeRendered(c.HTML, summary.Render))
	return c.gate(result, err)
}

// ramp is the steps on one partition count.
type ramp struct {
	steps   []*report.Run
	highest float64 // the rate of the last step that met the bounds; 0 if none did
	aborted bool
}

// climb raises the rate until a step misses a bound or is aborted, or no step is left.
func (c *rampCommand) climb(s *cli.Streams, load func(rate float64) (*report.Run, error)) (one ramp, broken error) {
	rate := c.From
	for range c.Steps {
		r, err := c.bounds().measure(s, func() (*report.Run, error) { return load(rate) })
		if r != nil {
			one.steps = append(one.steps, r)
		}
		if r == nil || r.Cut != "" {
			one.aborted = true
			return one, errors.Join(broken, fmt.Errorf("ramp at %.0f/s: %w", rate, err))
		}

		broken = errors.Join(broken, err, cli.Verdict(r))
		if len(r.Result.Missed) > 0 {
			break
		}
		one.highest = rate
		rate *= c.Factor
	}
	return one, broken
}

func (c *rampCommand) bounds() bounds { return bounds{p99: c.P99, errorShare: c.Errors} }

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
