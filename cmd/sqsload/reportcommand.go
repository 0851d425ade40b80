package main

import (
	"context"
	"fmt"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/page"
	"sqsgate/cmd/sqsload/report"
)

// reportCommand renders JSON reports as HTML.
type reportCommand struct {
	Reports []string `arg:"" help:"One JSON report of a run or of scale, or those of two runs to compare."`
	HTML    string   `group:"output" name:"html" type:"path" default:"report.html" placeholder:"FILE" help:"File to write. Default: report.html."`
}

// Run reads the reports and writes the page.
func (c *reportCommand) Run(context.Context, *cli.Streams) error {
	if len(c.Reports) > 2 {
		return cli.Usage(fmt.Errorf("want one report or two, not %d", len(c.Reports)))
	}
	if len(c.Reports) == 1 {
		return c.render(c.Reports[0])
	}

	runs, err := report.ReadAll(c.Reports)
	if err != nil {
		return err
	}
	return writePage(c.HTML, runs...)
}

// render writes the page of one report.
func (c *reportCommand) render(path string) error {
	runs, list, err := report.ReadRuns(path)
	if err != nil {
		return err
	}
	if !list {
		return writePage(c.HTML, runs...)
	}

	summary, err := restoreScale(runs)
	if err != nil {
		return fmt.Errorf("reading %s: %w", path, err)
	}
	return writeRendered(c.HTML, summary.Render)
}

func writePage(path string, runs ...*report.Run) error {
	data, err := page.New(runs...)
	if err != nil {
		return err
	}
	return report.WriteFile(path, data)
}
