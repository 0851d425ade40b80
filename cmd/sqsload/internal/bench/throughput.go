package bench

import (
	"context"
	"crypto/rand"
	"errors"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/limits"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
)

// embeddedThroughput measures one scenario on a fresh server with the embedded topic server.
func (c *Command) embeddedThroughput(ctx context.Context, s *cli.Streams, aim report.Aim, b *report.Bench) error {
	return c.withServer(ctx, func(server *process.Server) error {
		return c.measureThroughput(ctx, s, server, aim, report.ShownName(aim.Scenario), &b.Figures)
	})
}

// ydbThroughput measures one scenario on a fresh gateway that reaches a separate topic server over gRPC.
func (c *Command) ydbThroughput(ctx context.Context, s *cli.Streams, aim report.Aim, b *report.Bench) (err error) {
	topics, err := process.StartTopicd(ctx, c.Server, c.DataRoot, cli.QuotaOff)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, topics.Close()) }()
	gateway, err := topics.StartGateway(ctx, "--peer-secret="+rand.Text())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, gateway.Close()) }()
	aim.Want = 0 // The targets are for the embedded server.
	return c.measureThroughput(ctx, s, gateway, aim, "ydb-"+report.ShownName(aim.Scenario), &b.YDB)
}

// measureThroughput measures one scenario on server, each run on a new queue, and appends to results.
// It measures the machine first, because the machine's capacity varies from minute to minute.
//
// Each HTTP/1.1 connection sends one request at a time in the JSON protocol. The cycles fail if a message is lost, duplicated
// or corrupt. The queues are standard queues, so no order is checked.
func (c *Command) measureThroughput(ctx context.Context, s *cli.Streams, server *process.Server, aim report.Aim, profileName string, results *[]report.Figure) error {
	machine, err := limits.Measure(ctx, limits.Options{Dir: c.DataRoot, Body: int(c.Body), Connections: c.Connections, Echo: cli.EchoCommand()})
	if err != nil {
		return err
	}
	o := c.Options(server)
	o.Scenario = load.Scenario(aim.Scenario)
	o.Warmup = c.Warmup
	o.Duration = c.Duration
	f := report.Figure{Aim: aim, Limits: &machine}
	for range c.Repeat {
		r, err := c.Load(ctx, s, o)
		if err != nil {
			return err
		}
		f.Runs = append(f.Runs, r)
	}

	*results = append(*results, f)
	return c.profile(ctx, s, server, o, profileName)
}
