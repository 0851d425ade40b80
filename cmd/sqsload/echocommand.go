package main

import (
	"context"
	"io"
	"os"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/limits"
)

// echoCommand runs the bare HTTP server of the limits command in a separate process.
// It exits when its standard input is closed.
type echoCommand struct{}

// Run serves.
func (*echoCommand) Run(ctx context.Context, s *cli.Streams) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // A read error also stops the server.
		cancel()
	}()
	return limits.Serve(ctx, s.Out)
}
