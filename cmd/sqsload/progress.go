package main

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/charmbracelet/x/term"

	"sqsgate/cmd/sqsload/live"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// viewFlags select the progress output.
type viewFlags struct {
	Plain bool `group:"output" help:"Print one progress line per second instead of the live view. This is the default without a terminal."`
	Quiet bool `group:"output" help:"Disable progress output."`
}

// load runs a load and shows its progress.
func (f viewFlags) load(ctx context.Context, s *streams, o load.Options) (*report.Run, error) {
	switch out := terminal(s.out); {
	case f.Quiet:
	case f.Plain || out == nil:
		o.Watch = live.Plain(s.live)
	default:
		screen := live.NewScreen(ctx, out, report.ShownName(string(o.Scenario))+" on "+o.Endpoint.String(), o.Warmup+o.Duration)
		o.Watch = screen.Show
		r, err := load.Run(ctx, o)
		return r, errors.Join(err, screen.Close())
	}
	return load.Run(ctx, o)
}

// terminal returns out if it is a terminal that can show the live view, and otherwise nil.
func terminal(out io.Writer) *os.File {
	f, ok := out.(*os.File)
	if !ok || !term.IsTerminal(f.Fd()) || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return f
}
