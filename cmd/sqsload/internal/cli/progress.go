package cli

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/charmbracelet/x/term"
	"github.com/dustin/go-humanize/english"

	"sqsgate/cmd/sqsload/internal/live"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// Streams are the outputs of a command.
type Streams struct {
	Out  io.Writer // reports
	Live io.Writer // progress and errors
}

// ViewFlags select the progress output.
type ViewFlags struct {
	Plain bool `group:"output" help:"Print one progress line per second instead of the live view. This is the default without a terminal."`
	Quiet bool `group:"output" help:"Disable progress output."`
}

// Load runs a load and shows its progress.
func (f ViewFlags) Load(ctx context.Context, s *Streams, o load.Options) (*report.Run, error) {
	return f.loadWithPrefix(ctx, s, o, "")
}

// LoadOnPartitions is Load for a command that compares partition counts. The progress output names the current count.
func (f ViewFlags) LoadOnPartitions(ctx context.Context, s *Streams, o load.Options) (*report.Run, error) {
	return f.loadWithPrefix(ctx, s, o, english.Plural(o.Partitions, "partition", "")+": ")
}

// loadWithPrefix is Load with a prefix for each progress line, or for the title of the live view.
func (f ViewFlags) loadWithPrefix(ctx context.Context, s *Streams, o load.Options, prefix string) (*report.Run, error) {
	switch out := Terminal(s.Out); {
	case f.Quiet:
	case f.Plain || out == nil:
		o.Watch = live.Plain(prefixWriter{out: s.Live, prefix: prefix})
	default:
		screen := live.NewScreen(ctx, out, prefix+report.ShownName(string(o.Scenario))+" on "+o.Endpoint.String(), o.Warmup+o.Duration)
		o.Watch = screen.Show
		r, err := load.Run(ctx, o)
		return r, errors.Join(err, screen.Close())
	}
	return load.Run(ctx, o)
}

// prefixWriter puts a prefix in front of each write, which must be one whole line.
type prefixWriter struct {
	out    io.Writer
	prefix string
}

func (w prefixWriter) Write(line []byte) (int, error) {
	n, err := io.WriteString(w.out, w.prefix+string(line))
	return max(0, n-len(w.prefix)), err
}

// Terminal returns out if it is a terminal that can show the live view, and otherwise nil.
func Terminal(out io.Writer) *os.File {
	f, ok := out.(*os.File)
	if !ok || !term.IsTerminal(f.Fd()) || os.Getenv("TERM") == "dumb" {
		return nil
	}
	return f
}
