package main

import (
	"context"
	"fmt"
	"log/slog"

	"sqsgate/topicd"
)

// storeCommand groups the commands for the data directory of a stopped server.
type storeCommand struct {
	Verify verifyCommand `cmd:"" help:"Check a data directory for corruption and summarize its contents, without changing it. The server must be stopped."`
}

// verifyCommand reads a data directory.
type verifyCommand struct {
	Dir string `arg:"" type:"existingdir" help:"Data directory of serve or topicd."`
}

// Run prints a summary. If the directory is corrupt, the error names the file.
func (c *verifyCommand) Run(ctx context.Context, p *process) error {
	found, err := topicd.VerifyStore(ctx, c.Dir, slog.New(slog.NewTextHandler(p.stderr, &slog.HandlerOptions{Level: slog.LevelWarn})))
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(p.stdout, "%s is intact: %d topics, %d partitions, %d messages with %d bytes\n", c.Dir, found.Topics, found.Partitions, found.Messages, found.Bytes)
	return err
}
