package main

import (
	"context"
	"log/slog"

	"sqsgate/config"
)

// topicdCommand is the embedded topic server without a gateway.
type topicdCommand struct {
	config.Process
	config.Topicd
}

// Run serves until a signal.
func (c *topicdCommand) Run(ctx context.Context, p *process) error {
	cfg, err := c.resolved()
	if err == nil {
		err = p.rejectLeftOpen(config.Auth{})
	}
	if err != nil {
		p.warnOfIgnored(config.Auth{})
		return err
	}
	reread := func(line *commandLine) (config.Config, error) { return line.Topicd.resolved() }
	return p.supervise(ctx, cfg, reread, func(ctx context.Context, log *slog.Logger, reloads <-chan config.Config) error {
		return runTopicd(ctx, cfg, log, reloads)
	})
}

func (c *topicdCommand) resolved() (config.Config, error) {
	return config.Config{Process: c.Process, Topicd: c.Topicd}.ResolvedTopicd()
}
