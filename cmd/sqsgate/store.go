package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"sqsgate/internal/format"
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
	log := slog.New(slog.NewTextHandler(p.stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	found, err := topicd.VerifyStore(ctx, c.Dir, uint32(format.Latest), log)
	if err != nil {
		return err
	}
	return printStore(p.stdout, c.Dir, found)
}

func printStore(out io.Writer, dir string, found topicd.StoreReport) error {
	_, err := fmt.Fprintf(out, "%s is intact: %d topics, %d partitions, %d messages with %d bytes\n", dir, found.Topics, found.Partitions, found.Messages, found.Bytes)
	return err
}
