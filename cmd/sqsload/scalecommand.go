package main

import (
	"context"
	"errors"
	"fmt"
	"text/tabwriter"

	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// scaleCommand compares throughput across fixed partition counts.
type scaleCommand struct {
	endpointFlag
	loadFlags
	Partitions []int `group:"queue" default:"1,2,4,8" help:"Partition counts to measure, each on a new queue."`
}

// Run measures and reports a table.
func (c *scaleCommand) Run(ctx context.Context, s *streams) error {
	o, err := c.options(c.Endpoint)
	if err != nil {
		return err
	}
	if err := report.Writable(c.Report); err != nil {
		return err
	}
	var runs []*report.Run
	var broken error
	for _, n := range c.Partitions {
		if n < 1 {
			return fmt.Errorf("partitions: want at least 1, not %d", n)
		}
		o.Partitions = n
		r, err := c.load(ctx, s, o)
		if err != nil {
			broken = errors.Join(broken, fmt.Errorf("load %s on %d partitions: %w", c.Scenario, n, err))
		}
		if r != nil {
			runs = append(runs, r)
			broken = errors.Join(broken, verdict(r))
		}
		if r == nil || r.Cut != "" {
			break // The remaining counts would fail too.
		}
	}
	if len(runs) == 0 {
		return broken
	}
	if err := scaleTable(s, o, runs); err != nil {
		return err
	}
	if err := report.Write(c.Report, runs); err != nil {
		return err
	}
	return broken
}

func scaleTable(s *streams, o load.Options, runs []*report.Run) error {
	t := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', tabwriter.AlignRight)
	_, _ = fmt.Fprintf(t, "%s, %d connections, %d byte bodies\n", report.ShownName(string(o.Scenario)), o.Connections, o.BodyBytes) // Flush reports write errors.
	_, _ = fmt.Fprintln(t, "partitions\tmessages/s\tratio to first\tclient us/call\terrors\tviolations\t\t")
	for _, r := range runs {
		share := 0.0
		if first := runs[0].Figure(); first > 0 {
			share = r.Figure() / first
		}
		cut := ""
		if r.Cut != "" {
			cut = "ABORTED: " + r.Cut
		}
		_, _ = fmt.Fprintf(t, "%d\t%.0f\t%.2f\t%.1f\t%d\t%d\t%s\t\n",
			r.Partitions, r.Figure(), share, r.Client.CPUMicrosPerCall, r.TotalErrors(), r.Broken(), cut)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("printing the table: %w", err)
	}
	return nil
}
