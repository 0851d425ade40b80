package main

import (
	"context"
	"fmt"

	"sqsgate/config"
)

// checkCommand takes the settings of serve and starts nothing.
type checkCommand struct {
	config.Config
	Offline bool `name:"offline" help:"Validate only the settings. By default, check also tests the listen addresses and directories and, with --ydb, the database, by creating and dropping topics and a coordination node under the state root."`
}

// Run prints the settings that serve would use as YAML, and the features of the --ydb database as
// comments.
func (c *checkCommand) Run(ctx context.Context, p *process) error {
	cfg, err := c.Resolved()
	if err != nil {
		return err
	}
	if err := checkSettings(cfg); err != nil {
		return err
	}
	if !c.Offline {
		if err := checkMachine(ctx, cfg); err != nil {
			return err
		}
	}
	for _, name := range p.lookalikes {
		// Standard output is reserved for the settings.
		_, _ = fmt.Fprintf(p.stderr, "sqsgate: warning: unknown environment variable is ignored: %s\n", name)
	}
	for _, w := range cfg.Warnings() {
		_, _ = fmt.Fprintf(p.stderr, "sqsgate: warning: %s %s\n", w.Setting(), w.Text)
	}
	for _, text := range declarationWarnings(cfg) {
		_, _ = fmt.Fprintf(p.stderr, "sqsgate: warning: %s\n", text)
	}
	if err := cfg.WriteYAML(p.stdout); err != nil || cfg.Embedded() || c.Offline {
		return err
	}
	return checkCluster(ctx, cfg, p.stdout)
}
