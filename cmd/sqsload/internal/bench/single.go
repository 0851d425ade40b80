package bench

import (
	"context"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/limits"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
)

// single measures one request at a time, as a test suite sends them. Each run directly follows a
// measurement of the machine with one connection.
func (c *Command) single(ctx context.Context, s *cli.Streams, b *report.Bench) error {
	for _, row := range []report.Single{
		{Scenario: string(load.Send), InMemory: true},
		{Scenario: string(load.Cycle), InMemory: true},
		{Scenario: string(load.Send)},
		{Scenario: string(load.Cycle)},
	} {
		var flags []string
		if row.InMemory {
			flags = []string{process.InMemory}
		}
		err := c.withServer(ctx, func(server *process.Server) error {
			o := c.Options(server)
			o.Scenario = load.Scenario(row.Scenario)
			o.Connections = 1
			o.Warmup = c.Warmup / 4
			o.Duration = c.Duration / 4
			for range c.Repeat {
				machine, err := limits.Measure(ctx, limits.Options{Dir: c.DataRoot, Body: int(c.Body), Connections: 1, Duration: o.Duration / 2, Echo: cli.EchoCommand()})
				if err != nil {
					return err
				}
				run, err := c.Load(ctx, s, o)
				if err != nil {
					return err
				}
				row.Add(run, machine)
			}

			b.Single = append(b.Single, row)
			return c.profile(ctx, s, server, o, row.Name())
		}, flags...)
		if err != nil {
			return err
		}
	}
	return nil
}
