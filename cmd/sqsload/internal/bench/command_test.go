package bench

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/testing/testcheck"
)

func TestOnlyTakesTheNamesOfTheHelp(t *testing.T) {
	for name, known := range map[string]bool{"cycle": true, "cycle-batch": true, "send": true, "life": false, "life-batch": false} {
		c := Command{Only: []string{name}}
		if err := c.checkOnly(); (err == nil) != known {
			t.Errorf("bench --only=%s: got %v, want it to be known: %t", name, err, known)
		}
		for _, b := range c.benchmarks() {
			if got := c.wants(b.name); got != (b.name == name) {
				t.Errorf("bench --only=%s: selects %s is %t", name, b.name, got)
			}
		}
	}
}

func TestFinishedResultsAreReportedAfterAFailure(t *testing.T) {
	for _, failure := range []error{context.Canceled, errors.New("the server exited early")} {
		all := []benchmark{
			{"first", func(_ context.Context, _ *cli.Streams, b *report.Bench) error {
				lossy := &report.Run{Checked: true, Ledger: ledger.Result{Lost: 1}}
				b.Figures = []report.Figure{{Aim: aims()[0], Runs: []*report.Run{lossy}}}
				return nil
			}},
			{"second", func(context.Context, *cli.Streams, *report.Bench) error { return failure }},
			{"third", func(context.Context, *cli.Streams, *report.Bench) error {
				t.Error("a benchmark ran after the failure")
				return nil
			}},
		}
		var c Command
		c.Report = filepath.Join(t.TempDir(), "report.json")

		var out strings.Builder
		err := c.measureAndReport(t.Context(), &cli.Streams{Out: &out}, all)
		if !errors.Is(err, failure) || !errors.Is(err, cli.ErrBroken) {
			t.Errorf("got %v, want %q and the loss in the first benchmark", err, failure)
		}
		if !strings.Contains(out.String(), "SendMessage") {
			t.Errorf("printed %q, want the result for SendMessage", &out)
		}

		data, err := os.ReadFile(c.Report)
		testcheck.Must(t, err)
		var saved report.Bench
		testcheck.Must(t, json.Unmarshal(data, &saved))
		if len(saved.Figures) != 1 {
			t.Errorf("saved %d results, want 1", len(saved.Figures))
		}
	}
}

// The server cannot start, so no benchmark has anything to show.
func TestUnfinishedBenchmarksReportNothing(t *testing.T) {
	for _, one := range new(Command).benchmarks() {
		dir := t.TempDir()
		c := Command{
			Only: []string{one.name}, Repeat: 1, BacklogScale: 1,
			Server: filepath.Join(dir, "missing"),
			Report: filepath.Join(dir, "report.json"),
		}

		var out strings.Builder
		err := c.Run(t.Context(), &cli.Streams{Out: &out})
		if !errors.Is(err, os.ErrNotExist) || out.Len() > 0 {
			t.Errorf("%s: printed %q and returned %v, want only an error about the binary", one.name, &out, err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s: left %v (%v), want no file", one.name, left, err)
		}
	}
}
