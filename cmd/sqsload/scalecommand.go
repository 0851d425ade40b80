package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// maxMessageWork is the longest time for which SQS keeps a message in flight.
const maxMessageWork = 12 * time.Hour

// scaleCommand compares throughput across fixed partition counts, and finds the smallest that sustains a target.
type scaleCommand struct {
	endpointFlag
	loadFlags
	topicFlags
	mixedFlags
	Partitions []int `group:"queue" placeholder:"N" help:"Partition counts to measure, each on a new queue. Default: 1,2,4,8 for each shard, and the lowest count that is calculated to carry --target."`

	Target      float64       `group:"sizing" default:"0" help:"Messages per second that the queue must sustain. The result is the smallest tested partition count that does."`
	P99         time.Duration `group:"sizing" name:"p99" default:"200ms" help:"With --target or --fail-on-miss, the maximum p99 latency of an operation, measured from its scheduled time."`
	MessageWork time.Duration `group:"sizing" name:"work-per-message" default:"0s" help:"Time that your worker takes to process one message. The advice then says how many workers the load needs, and whether the busiest group keeps up. It is not simulated, so --p99 excludes it."`
	HTML        string        `group:"output" name:"html" type:"path" placeholder:"FILE" help:"Write a self-contained HTML report with charts to this file."`
	gateFlag
}

// Run measures and reports a table.
func (c *scaleCommand) Run(ctx context.Context, s *cli.Streams, line *kong.Context) error {
	o, err := c.options(c.Endpoint)
	if err != nil {
		return err
	}
	if o.Rate, err = c.rate(); err != nil {
		return cli.Usage(err)
	}
	if err := c.check(o.Rate); err != nil {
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

	runs, broken := c.measureCounts(ctx, s, o)
	if len(runs) == 0 {
		return broken
	}
	if c.Target != 0 {
		slices.SortStableFunc(runs, byPartitions)
		for _, r := range runs {
			r.Check = append([]string{c.checkCommand(os.Args[0], line, r)}, c.checkHints(line)...)
		}
	}

	summary := c.summarize(runs)
	err = errors.Join(broken, printScale(s.Out, summary), report.Write(c.Report, runs), writeRendered(c.HTML, summary.Render))
	return c.gate(runs[len(runs)-1].Overall, err)
}

func (c *scaleCommand) check(rate float64) error {
	switch {
	case c.FailOnMiss && rate == 0:
		return errors.New("--fail-on-miss: give the load to sustain with --target or --rate")
	case c.Target != 0 && c.Writers != 0:
		return errors.New("--topic-writers: with --target, give the writers' part of it with --topic-share")
	case slices.Min(c.counts()) < 1:
		return fmt.Errorf("--partitions: want at least 1, not %d", slices.Min(c.counts()))
	}
	return c.checkMessageWork(rate)
}

func (c *scaleCommand) checkMessageWork(rate float64) error {
	switch {
	case c.MessageWork == 0:
		return nil
	case c.MessageWork < 0 || c.MessageWork > maxMessageWork:
		return fmt.Errorf("--work-per-message: want 0 to 12h, not %s", c.MessageWork)
	case c.Work != 0:
		return errors.New("give either --work-per-message, or --work, which is simulated for each receive")
	case rate == 0:
		return errors.New("--work-per-message: give the load with --target")
	case slices.Contains([]load.Scenario{load.Send, load.SendBatch, load.Drain, load.Backlog}, c.Scenario):
		return fmt.Errorf("--work-per-message: scenario %s has no steady receives; use cycle or cycle-batch", c.Scenario)
	}
	return nil
}

// counts returns the partition counts of the command line, or the default ones.
func (c *scaleCommand) counts() []int {
	if len(c.Partitions) > 0 {
		return slices.Clone(c.Partitions)
	}

	shards := max(c.Shards, 1)
	return []int{shards, 2 * shards, 4 * shards, 8 * shards}
}

// measureCounts runs the load on each count that is not skipped. It may return runs together with an error.
func (c *scaleCommand) measureCounts(ctx context.Context, s *cli.Streams, o load.Options) (runs []*report.Run, broken error) {
	counts := c.counts()
	if c.Target != 0 {
		// The highest count is the most likely to carry the load, and its run shows which others can.
		slices.Sort(counts)
		slices.Reverse(counts)
	}

	for i := 0; i < len(counts); i++ {
		o.Partitions = counts[i]
		r, err := c.bounds().measure(s, func() (*report.Run, error) { return c.LoadOnPartitions(ctx, s, o) })
		if err != nil {
			broken = errors.Join(broken, fmt.Errorf("load %s on %d partitions: %w", c.Scenario, o.Partitions, err))
		}
		if r == nil {
			noteInterrupt(ctx, runs)
			break // The remaining counts would fail too.
		}

		runs = append(runs, r)
		broken = errors.Join(broken, cli.Verdict(r))
		r.MessageRate = runs[0].MessageRate
		r.MessageWork = c.MessageWork.Seconds()
		if r.Cut != "" {
			break
		}
		if i > 0 {
			continue
		}

		if err := c.probe(ctx, s, o, runs); err != nil {
			noteInterrupt(ctx, runs)
			return runs, errors.Join(broken, err)
		}
		counts = append(counts[:1], c.plan(r, counts[1:])...)
	}
	return runs, broken
}

// noteInterrupt records an interrupt that came between two runs, so that it has aborted none of them.
func noteInterrupt(ctx context.Context, runs []*report.Run) {
	if ctx.Err() != nil && len(runs) > 0 {
		runs[len(runs)-1].InterruptedAfter = true
	}
}

// plan returns the counts to test after the first run, and stores the skipped ones in that run.
func (c *scaleCommand) plan(first *report.Run, others []int) (tested []int) {
	if c.Target == 0 {
		return others
	}

	d := newDemand([]*report.Run{first}, others...)
	for _, n := range others {
		if d.strain(n) > 1 {
			first.Skipped = append(first.Skipped, n)
		} else {
			tested = append(tested, n)
		}
	}

	fewest := d.fewest(1)
	isNew := fewest != first.Partitions && !slices.Contains(tested, fewest)
	if len(c.Partitions) == 0 && d.known() && isNew && fewest > 0 && fewest <= defaultPartitionLimit {
		tested = append(tested, fewest)
	}
	return tested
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
	case load.SendBatch, load.CycleBatch, load.Mixed:
		return c.Target / 10, nil
	case load.Drain, load.Backlog:
	}
	return 0, fmt.Errorf("--target: scenario %s is not a steady load; use cycle or cycle-batch", c.Scenario)
}
