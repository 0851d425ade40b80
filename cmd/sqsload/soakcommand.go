package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/topic"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
)

// soakCommand holds a load for a long time, across crashes of the server.
type soakCommand struct {
	cli.ServerFlags
	Duration time.Duration `group:"load" default:"1h" help:"Duration of the load."`
	Rate     float64       `group:"load" default:"100" help:"Messages per second. Each is sent, received and deleted."`
	Kill     time.Duration `group:"server" name:"kill-every" default:"0s" help:"Kill and restart the server at this interval; 0s means never."`
	FIFO     bool          `group:"queue" name:"fifo" help:"Use a FIFO queue."`
	skewFlag
	Fail    float64       `group:"load" default:"0.01" help:"Fraction of received messages to leave undeleted."`
	Visible time.Duration `group:"queue" name:"visibility" default:"30s" help:"Visibility timeout of the queue."`
	HTML    string        `group:"output" name:"html" type:"path" placeholder:"FILE" help:"Write a self-contained HTML report with charts to this file."`
}

// minKillInterval gives the server time to start between two kills.
const minKillInterval = 2 * time.Second

// Run starts the server and holds the load.
func (c *soakCommand) Run(ctx context.Context, s *cli.Streams) error {
	if !(c.Rate > 0) {
		return cli.Usage(fmt.Errorf("--rate: want above 0, not %g", c.Rate))
	}
	if c.Kill != 0 && c.Kill < minKillInterval {
		return cli.Usage(fmt.Errorf("--kill-every: want at least %s, not %s", minKillInterval, c.Kill))
	}
	if err := errors.Join(report.Writable(c.Report), report.Writable(c.HTML)); err != nil {
		return err
	}
	return c.Observe(ctx, func(server *process.Server, topics *topic.Connection) error {
		o := c.Options(server)
		o.Scenario = load.Soak
		o.Duration = c.Duration
		o.Rate = c.Rate
		o.FIFO = c.FIFO
		o.Skew = c.Skew
		o.Fail = c.Fail
		o.Source = topics.Source
		o.Visibility = c.Visible
		if c.Kill > 0 {
			o.Beside = func(ctx context.Context, note func(string)) error { return c.kill(ctx, server.Restart, note) }
		}
		r, err := c.Load(ctx, s, o)
		if r == nil {
			return err
		}
		return errors.Join(err, r.Text(s.Out), cli.Verdict(r), keep(r, c.Report, c.HTML))
	})
}

// kill restarts the server periodically until the load ends. A restart in progress is completed,
// because the remaining messages must still be received.
func (c *soakCommand) kill(ctx context.Context, restart func(context.Context) error, note func(string)) error {
	tick := time.NewTicker(c.Kill)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		note(fmt.Sprintf("kill %d", n))
		if err := restart(context.WithoutCancel(ctx)); err != nil {
			return err
		}
	}
}
