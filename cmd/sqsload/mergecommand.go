package main

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// mergeCommand merges the reports of processes that shared a load.
type mergeCommand struct {
	Reports []string `arg:"" help:"JSON reports of all instances."`
	Report  string   `group:"output" type:"path" placeholder:"FILE" help:"Write the merged JSON report to this file."`
	HTML    string   `group:"output" name:"html" type:"path" placeholder:"FILE" help:"Write a self-contained HTML report with charts to this file."`
}

// Run reads and merges the reports, and prints the result.
func (c *mergeCommand) Run(_ context.Context, s *cli.Streams) error {
	runs, err := report.ReadAll(c.Reports)
	if err != nil {
		return err
	}
	r, err := report.Merge(runs)
	if err != nil {
		return err
	}

	bounds{p99: storedP99(runs[0])}.judge(r)
	if r.Cut != "" {
		err = fmt.Errorf("%w: %s", load.ErrCut, r.Cut)
	}
	return errors.Join(err, r.Text(s.Out), cli.Verdict(r), keep(r, c.Report, c.HTML))
}
