package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/process"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/retry"
)

// Command runs the project's standard benchmarks.
type Command struct {
	cli.ServerFlags
	Duration time.Duration `group:"load" default:"8s" help:"Duration of the measurement in each run. Runs with a distant topic server, and those of wide, take a quarter of it."`
	Warmup   time.Duration `group:"load" default:"2s" help:"Duration of the warm-up before each measurement."`
	Repeat   int           `group:"load" default:"3" help:"Number of runs of each benchmark. The tables show the median run."`
	Messages int           `group:"load" default:"1000000" help:"Backlog size for the memory benchmark, which follows the send and cycle benchmarks; 0 skips it."`
	Only     []string      `group:"load" placeholder:"NAME" help:"Run only these benchmarks: send, send-batch, cycle, cycle-batch, ydb (those four with a separate topic server), single, round-trips, distance, sns, shards, wide, quota, backlogs. wide/PREFIX, quota/PREFIX and backlogs/PREFIX select the workloads whose names begin with PREFIX."`
	Profiles string        `group:"output" type:"path" placeholder:"DIR" help:"Write the server's CPU and heap profiles to this directory. They come from an extra run that does not count."`

	BacklogScale float64 `group:"load" default:"1" help:"Factor for the sizes of the backlogs in the benchmark backlogs, from 0.01 to 100."`
}

// Help returns the details and examples for --help.
func (*Command) Help() string {
	return `After Ctrl-C or an error, the command prints and saves the results that are finished. The send and send-batch workloads receive nothing, so they do not check for loss.

The quota benchmark drains backlogs of 100 MiB under the quotas of a public cloud, and measures how long other messages wait beside a backlog. It runs once, for three to five minutes, and the load flags do not apply to it.

Examples:

	sqsload bench --server bin/sqsgate
	sqsload bench --server bin/sqsgate --only send --messages 0
	sqsload bench --server bin/sqsgate --only ydb
	sqsload bench --server bin/sqsgate --only round-trips,distance
	sqsload bench --server bin/sqsgate --only quota
	sqsload bench --server bin/sqsgate --only quota/backoff-small`
}

// aims returns the throughput targets for two cores shared with the load generator.
func aims() []report.Aim {
	return []report.Aim{
		{Name: "SendMessage", Scenario: string(load.Send), Want: 10_000},
		{Name: "SendMessageBatch(10)", Scenario: string(load.SendBatch), Want: 50_000},
		{Name: "lives, one by one", Scenario: string(load.Cycle), Want: 4_000},
		{Name: "lives, in tens", Scenario: string(load.CycleBatch), Want: 20_000},
	}
}

// benchmark is a part of the command that --only can select. run adds its results to the report.
// It must add only finished results, because the report is also printed after an error.
type benchmark struct {
	name string
	run  func(context.Context, *cli.Streams, *report.Bench) error
}

// benchmarks returns all benchmarks, in the order in which they run. Each workload runs with --ydb
// right after it ran with the embedded server, because the machine's speed varies.
func (c *Command) benchmarks() (all []benchmark) {
	for _, aim := range aims() {
		all = append(all, benchmark{report.ShownName(aim.Scenario), func(ctx context.Context, s *cli.Streams, b *report.Bench) error {
			return c.embeddedThroughput(ctx, s, aim, b)
		}})
		all = append(all, benchmark{"ydb", func(ctx context.Context, s *cli.Streams, b *report.Bench) error {
			return c.ydbThroughput(ctx, s, aim, b)
		}})
	}
	return append(all,
		benchmark{"single", c.single},
		benchmark{"round-trips", c.roundTrips},
		benchmark{"distance", c.distance},
		benchmark{"sns", c.fanOut},
		benchmark{"shards", c.shards},
		benchmark{"wide", c.wide},
		benchmark{"quota", c.quota},
		benchmark{"backlogs", c.backlogs},
	)
}

// checkOnly rejects a name in --only that selects no benchmark.
func (c *Command) checkOnly() error {
	var names []string
	for _, b := range c.benchmarks() {
		if !slices.Contains(names, b.name) {
			names = append(names, b.name)
		}
	}
	for _, only := range c.Only {
		var err error
		switch benchmark, prefix, hasPrefix := strings.Cut(only, "/"); {
		case hasPrefix && benchmark == "quota":
			err = checkQuotaPrefix(prefix)
		case hasPrefix && benchmark == "wide":
			err = checkSelection(only, benchmark, wideRows(), func(row report.Wide) string { return row.Name() })
		case hasPrefix && benchmark == "backlogs":
			err = checkSelection(only, benchmark, backlogsWorkloads(), backlogsWorkload.name)
		case !slices.Contains(names, only):
			err = cli.Usage(fmt.Errorf("--only: unknown benchmark %q; want %s", only, strings.Join(names, ", ")))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkSelection rejects a value of --only that selects none of a benchmark's workloads.
func checkSelection[W any](only, benchmark string, workloads []W, name func(W) string) error {
	var names []string
	for _, w := range workloads {
		if selects(only, benchmark, name(w)) {
			return nil
		}
		names = append(names, name(w))
	}
	return cli.Usage(fmt.Errorf("--only: %q selects no workload; want %s", only, strings.Join(names, ", ")))
}

// selects reports whether a value of --only selects a workload. BENCHMARK/PREFIX selects those whose names begin with PREFIX.
func selects(only, benchmark, workload string) bool {
	name, prefix, _ := strings.Cut(only, "/")
	return name == benchmark && strings.HasPrefix(workload, prefix)
}

// wantsWorkload reports whether --only selects a workload of a benchmark.
func (c *Command) wantsWorkload(benchmark, workload string) bool {
	return len(c.Only) == 0 || slices.ContainsFunc(c.Only, func(only string) bool { return selects(only, benchmark, workload) })
}

const memoryAim = 1 << 30 // bytes

// Run measures and reports a table.
func (c *Command) Run(ctx context.Context, s *cli.Streams) error {
	if c.Repeat < 1 {
		return fmt.Errorf("repeat: want at least 1, not %d", c.Repeat)
	}
	if inRange := c.BacklogScale >= 0.01 && c.BacklogScale <= 100; !inRange {
		return cli.Usage(fmt.Errorf("--backlog-scale: want 0.01 to 100, not %g", c.BacklogScale))
	}
	if err := errors.Join(c.checkOnly(), report.Writable(c.Report)); err != nil {
		return err
	}
	if c.Profiles != "" {
		if err := os.MkdirAll(c.Profiles, 0o755); err != nil {
			return fmt.Errorf("creating the profile directory: %w", err)
		}
	}

	root, err := cli.DataRoot(c.DataRoot, c.Server)
	if err != nil {
		return err
	}
	c.DataRoot = root

	c.Connections = cmp.Or(c.Connections, 64) // No benchmark has a rate.
	return c.measureAndReport(ctx, s, c.benchmarks())
}

// measureAndReport runs the selected benchmarks. It also reports the finished results after an interrupt or an error.
func (c *Command) measureAndReport(ctx context.Context, s *cli.Streams, all []benchmark) error {
	b := &report.Bench{Body: int(c.Body), Connections: c.Connections, Repeat: c.Repeat, MemoryAim: memoryAim}
	failure := c.measure(ctx, s, all, b)

	var tables strings.Builder
	_ = b.Text(&tables) // A Builder does not fail.
	if failure != nil {
		if tables.Len() == 0 {
			return failure // An empty report must not replace an earlier one.
		}
		failure = fmt.Errorf("%w; only the finished results are reported", failure)
	}

	// Save first, because writing to a closed pipe can end this process.
	saveErr := report.Write(c.Report, b)
	_, printErr := io.WriteString(s.Out, tables.String())
	return errors.Join(failure, saveErr, printErr, c.verdict(b))
}

// measure adds the results of the selected benchmarks to b, until one fails.
func (c *Command) measure(ctx context.Context, s *cli.Streams, all []benchmark, b *report.Bench) error {
	for _, one := range all {
		if !c.wants(one.name) {
			continue
		}
		if err := one.run(ctx, s, b); err != nil {
			return fmt.Errorf("benchmark %s: %w", one.name, err)
		}
	}

	if c.Messages > 0 && len(b.Figures) > 0 {
		if err := c.memory(ctx, s, b); err != nil {
			return fmt.Errorf("memory benchmark: %w", err)
		}
	}
	return nil
}

// verdict returns why the results fail the command, or nil.
func (c *Command) verdict(b *report.Bench) error {
	if b.Broken() > 0 {
		return cli.ErrBroken
	}
	if len(c.Only) > 0 && slices.ContainsFunc(b.Backlogs, showsFault) {
		return errBacklogsMissed
	}
	return nil
}

func (c *Command) wants(benchmark string) bool {
	return len(c.Only) == 0 || slices.ContainsFunc(c.Only, func(only string) bool {
		name, _, _ := strings.Cut(only, "/")
		return name == benchmark
	})
}

// profile takes the server's CPU profile over the measured time of one more run, if --profiles is set.
func (c *Command) profile(ctx context.Context, s *cli.Streams, server *process.Server, o load.Options, name string) error {
	if c.Profiles == "" {
		return nil
	}
	group, both := errgroup.WithContext(ctx)
	group.Go(func() error {
		_, err := c.Load(both, s, o)
		return err
	})
	group.Go(func() error {
		if !retry.Wait(both, o.Warmup, nil) {
			return both.Err()
		}
		page := fmt.Sprintf("profile?seconds=%d", max(1, int(o.Duration/time.Second)))
		return server.Profile(both, page, filepath.Join(c.Profiles, name+".cpu.pprof"))
	})
	if err := group.Wait(); err != nil {
		return err
	}
	return server.Profile(ctx, "allocs", filepath.Join(c.Profiles, name+".allocs.pprof"))
}

// memory fills a queue and reads the server's resident memory.
func (c *Command) memory(ctx context.Context, s *cli.Streams, b *report.Bench) error {
	return c.withServer(ctx, func(server *process.Server) error {
		o := c.Options(server)
		o.Scenario = load.SendBatch
		o.Duration = time.Hour
		o.Messages = c.Messages
		o.Keep = true
		r, err := c.Load(ctx, s, o)
		if err != nil {
			return err
		}
		b.Waiting = r.Ledger.Sent
		b.ResidentBytes, b.PeakBytes = process.Resident(server.PID())
		if c.Profiles == "" {
			return nil
		}
		return server.Profile(ctx, "heap", filepath.Join(c.Profiles, "memory.heap.pprof"))
	})
}

// withServer calls use with a new server that has these additional flags.
func (c *Command) withServer(ctx context.Context, use func(*process.Server) error, flags ...string) error {
	server, err := c.Start(ctx, append(flags, cli.QuotaOff)...)
	if err != nil {
		return err
	}
	return errors.Join(use(server), server.Close())
}
