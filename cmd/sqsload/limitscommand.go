package main

import (
	"context"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/limits"
	"sqsgate/cmd/sqsload/report"
)

// limitsCommand measures the machine.
type limitsCommand struct {
	Dir         string        `group:"load" type:"path" default:"." help:"Directory on the disk to measure."`
	Connections int           `group:"load" default:"64" help:"Number of HTTP connections, and of writers in the group commit."`
	Body        cli.Size      `group:"load" default:"1KiB" help:"Message body size."`
	Duration    time.Duration `group:"load" default:"2s" help:"Duration of each of the three measurements."`
	Report      string        `group:"output" type:"path" placeholder:"FILE" help:"Write the JSON report to this file."`
}

// Run measures and prints.
func (c *limitsCommand) Run(ctx context.Context, s *cli.Streams) error {
	if err := report.Writable(c.Report); err != nil {
		return err
	}
	l, err := limits.Measure(ctx, limits.Options{Dir: c.Dir, Body: int(c.Body), Connections: c.Connections, Duration: c.Duration, Echo: cli.EchoCommand()})
	if err != nil {
		return err
	}
	if err := l.Text(s.Out); err != nil {
		return err
	}
	return report.Write(c.Report, l)
}
