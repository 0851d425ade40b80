package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"sqsgate/internal/format"
	"sqsgate/topicd"
)

// storeCommand groups the commands for the data directory of a stopped server.
type storeCommand struct {
	Verify       verifyCommand       `cmd:"" help:"Check a data directory for corruption and summarize its contents, without changing it. The server must be stopped."`
	MarkRestored markRestoredCommand `cmd:"" help:"Mark a restored snapshot or copy of a data directory before the server starts on it, so that new messages get new IDs and old ones do not expire at once."`
}

// verifyCommand reads a data directory.
type verifyCommand struct {
	Dir string `arg:"" type:"existingdir" help:"Data directory of serve or topicd."`
}

// Run prints a summary. If the directory is corrupt, the error names the file.
func (c *verifyCommand) Run(ctx context.Context, p *process) error {
	found, err := topicd.VerifyStore(ctx, c.Dir, uint32(format.Latest), storeLogger(p))
	if err != nil {
		return err
	}
	return printStore(p.stdout, c.Dir, found)
}

// markRestoredCommand marks a data directory as sqsgate backup marks its copies.
type markRestoredCommand struct {
	Dir   string    `arg:"" type:"existingdir" help:"Data directory of serve or topicd."`
	Saved time.Time `placeholder:"TIME" help:"When the copy was made, such as 2027-01-05T12:00:00Z. Set it only if the copy has times from a clock that was ahead. Default: the time of the backup, or of the last write."`
}

// Run marks the directory, unless it is in use, corrupt or no data directory.
func (c *markRestoredCommand) Run(p *process) error {
	if err := topicd.MarkRestored(c.Dir, c.Saved, uint32(format.Latest), storeLogger(p)); err != nil {
		return err
	}
	_, err := fmt.Fprintf(p.stdout, "%s is marked as restored\n", c.Dir)
	return err
}

func storeLogger(p *process) *slog.Logger {
	return slog.New(slog.NewTextHandler(p.stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

func printStore(out io.Writer, dir string, found topicd.StoreReport) error {
	_, err := fmt.Fprintf(out, "%s is intact: %d topics, %d partitions, %d messages with %d bytes\n", dir, found.Topics, found.Partitions, found.Messages, found.Bytes)
	return err
}
