package main

import (
	"context"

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
	// Each kind of warning is printed as early as possible, because it may explain the next error.
	p.warnOfVariables(c.Auth)
	cfg, err := c.Resolved()
	if err != nil {
		return err
	}
	for _, w := range cfg.Warnings() {
		p.warn(w.Setting() + " " + w.Text)
	}
	if err := checkSettings(cfg); err != nil {
		return err
	}
	for _, text := range declarationWarnings(cfg) {
		p.warn(text)
	}

	if !c.Offline {
		if err := checkMachine(ctx, cfg); err != nil {
			return err
		}
	}

	if err := cfg.WriteYAML(p.stdout); err != nil || cfg.Embedded() || c.Offline {
		return err
	}
	return checkCluster(ctx, cfg, p.stdout)
}
