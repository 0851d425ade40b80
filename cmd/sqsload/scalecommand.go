package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// scaleCommand compares throughput across fixed partition counts, and finds the smallest that sustains a target.
type scaleCommand struct {
	endpointFlag
	loadFlags
	Partitions []int `group:"queue" default:"1,2,4,8" help:"Partition counts to measure, each on a new queue."`

	Target float64       `group:"sizing" default:"0" help:"Messages per second that the queue must sustain. The result is the smallest of --partitions that does."`
	P99    time.Duration `group:"sizing" name:"p99" default:"200ms" help:"With --target or --fail-on-miss, the maximum p99 latency of an operation, measured from its scheduled time."`
	HTML   string        `group:"output" name:"html" type:"path" placeholder:"FILE" help:"Write a self-contained HTML report with charts to this file."`
	gateFlag
}

// Run measures and reports a table.
func (c *scaleCommand) Run(ctx context.Context, s *cli.Streams) error {
	o, err := c.options(c.Endpoint)
	if err != nil {
		return err
	}
	if o.Rate, err = c.rate(); err != nil {
		return cli.Usage(err)
	}
	if c.FailOnMiss && o.Rate == 0 {
		return cli.Usage(errors.New("--fail-on-miss: give the load to sustain with --target or --rate"))
	}
	if err := errors.Join(report.Writable(c.Report), report.Writable(c.HTML)); err != nil {
		return err
	}

	var runs []*report.Run
	var broken error
	for _, n := range c.Partitions {
		if n < 1 {
			return fmt.Errorf("partitions: want at least 1, not %d", n)
		}
		o.Partitions = n
		r, err := c.bounds().measure(s, func() (*report.Run, error) { return c.LoadOnPartitions(ctx, s, o) })
		if err != nil {
			broken = errors.Join(broken, fmt.Errorf("load %s on %d partitions: %w", c.Scenario, n, err))
		}
		if r != nil {
			runs = append(runs, r)
			broken = errors.Join(broken, cli.Verdict(r))
		}
		if r == nil || r.Cut != "" {
			break // The remaining counts would fail too.
		}
	}
	if len(runs) == 0 {
		return broken
	}

	broken = errors.Join(broken, c.probe(ctx, s, o, runs))
	summary := c.summarize(runs)
	err = errors.Join(broken, printScale(s.Out, summary), report.Write(c.Report, runs), writeRendered(c.HTML, summary.Render))
	return c.gate(runs[len(runs)-1].Overall, err)
}

// bounds returns what each count must meet. A load without a rate only compares the counts.
func (c *scaleCommand) bounds() bounds {
	switch {
	case c.Target != 0 || c.FailOnMiss:
		return bounds{p99: c.P99, errorShare: sizingErrors}
	case c.Rate != 0:
		return bounds{errorShare: sizingErrors}
	}
	return bounds{none: true}
}

// rate returns the operations per second that --target or --rate asks for.
func (c *scaleCommand) rate() (float64, error) {
	switch {
	case c.Target == 0:
		return c.Rate, nil
	case !(c.Target > 0) || math.IsInf(c.Target, 0) || c.P99 <= 0:
		return 0, errors.New("want --target and --p99 above 0")
	case c.Rate != 0:
		return 0, errors.New("give either --target, in messages per second, or --rate, in operations per second")
	}

	switch cli.CanonicalScenario(string(c.Scenario)) {
	case load.Send, load.Cycle, load.Soak, load.HotKey:
		return c.Target, nil
	case load.SendBatch, load.CycleBatch:
		return c.Target / 10, nil
	case load.Drain, load.Backlog, load.Mixed:
	}
	return 0, fmt.Errorf("--target: scenario %s is not a steady load; use cycle or cycle-batch", c.Scenario)
}
