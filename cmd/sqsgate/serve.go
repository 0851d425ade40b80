package main

import (
	"context"
	"log/slog"

	"sqsgate/config"
)

// serveCommand is the gateway.
type serveCommand struct {
	config.Config
}

// Run serves until a signal.
func (c *serveCommand) Run(ctx context.Context, p *process) error {
	cfg, err := c.Resolved()
	if err == nil {
		err = p.rejectLeftOpen(c.Auth)
	}
	if err != nil {
		p.warnOfIgnored(c.Auth)
		return err
	}
	reread := func(line *commandLine) (config.Config, error) { return line.Serve.Resolved() }
	return p.supervise(ctx, cfg, reread, func(ctx context.Context, log *slog.Logger, reloads <-chan config.Config) error {
		return runServe(ctx, cfg, log, reloads)
	})
}
