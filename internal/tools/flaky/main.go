package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sync/errgroup"
)

var (
	errFailures = errors.New("some tests have failed")
	errNoTests  = errors.New("no quick test was selected")
)

// options are the flags and arguments of the command.
type options struct {
	rounds   int
	only     string
	logs     string
	patterns []string // of packages
}

func main() {
	var o options
	flag.IntVar(&o.rounds, "rounds", 20, "how often each test runs")
	flag.StringVar(&o.only, "run", "", "run only the tests that match this regular expression")
	flag.StringVar(&o.logs, "logs", "bin/repeat", "directory for the output of failed runs")
	flag.Parse()
	o.patterns = flag.Args()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := repeat(ctx, o, os.Stdout)
	stop()

	if err != nil {
		fmt.Fprintln(os.Stderr, "flaky:", err)
		os.Exit(1)
	}
}

// repeat compiles and repeats the tests, and writes the report to out.
func repeat(ctx context.Context, o options, out io.Writer) error {
	if o.rounds < 1 {
		return fmt.Errorf("the number of rounds is %d, but must be at least 1", o.rounds)
	}

	binaries, err := os.MkdirTemp("", "flaky")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(binaries) }() // The result does not depend on temporary files.

	suites, err := compile(ctx, o.patterns, binaries)
	if err != nil {
		return err
	}

	results := newReport(out, o.logs)
	err = runRounds(ctx, o, suites, results)
	verdict := results.conclude()
	return errors.Join(err, verdict)
}

// runRounds runs as many suites at a time as "go test" does. A round overlaps the next, so that no CPU becomes idle.
func runRounds(ctx context.Context, o options, suites []suite, results *report) error {
	stop := occupyCPU()
	defer stop()

	runs, running := errgroup.WithContext(ctx)
	runs.SetLimit(runtime.GOMAXPROCS(0))

	for r := round(1); int(r) <= o.rounds && running.Err() == nil; r++ {
		results.begin(r)
		for _, s := range suites {
			runs.Go(func() error {
				ended, err := s.run(running, r, o.only)
				if err != nil {
					return err
				}
				return results.add(ended)
			})
		}
	}

	if err := runs.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// occupyCPU keeps one CPU busy until stop is called.
func occupyCPU() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())

	var spinning sync.WaitGroup
	spinning.Go(func() {
		for ctx.Err() == nil {
			continue
		}
	})

	return func() {
		cancel()
		spinning.Wait()
	}
}
