package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

// compareCommand alternates a load between two endpoints, so that noise on a shared
// machine affects both.
type compareCommand struct {
	loadFlags
	Endpoint []string `group:"sides" placeholder:"NAME=URL" help:"Named endpoint, such as a=http://127.0.0.1:9324."`
	Server   []string `group:"sides" placeholder:"NAME=BINARY" help:"Named sqsgate binary to start and stop."`
	DataRoot string   `group:"sides" type:"path" placeholder:"DIR" help:"Directory for the data of each --server. Default: the binary's directory if it is writable, or else the working directory."`
	TLS      string   `group:"sides" name:"tls" placeholder:"NAME" help:"Start the --server of this name with TLS and a throwaway certificate, to measure the cost of TLS."`
	Rounds   int      `group:"sides" default:"5" help:"Number of rounds. Each round loads both sides for --duration each."`
}

// Run measures and prints the ratios.
func (c *compareCommand) Run(ctx context.Context, console *cli.Streams) (err error) {
	if c.Scenario == load.Mixed {
		return cli.Usage(errors.New("--scenario=mixed: compare does not use the Topic API; compare the reports of two runs with 'sqsload report'"))
	}
	sides, err := c.sides()
	if err != nil {
		return cli.Usage(err)
	}
	if err := report.Writable(c.Report); err != nil {
		return err
	}
	var tlsServerFlags []string
	var tlsClient *tls.Config
	if c.TLS != "" {
		dir, err := os.MkdirTemp("", "sqsload-tls-")
		if err != nil {
			return fmt.Errorf("--tls: %w", err)
		}
		defer func() { _ = os.RemoveAll(dir) }() // the certificate is worthless afterwards
		if tlsServerFlags, tlsClient, err = throwawayTLS(dir); err != nil {
			return fmt.Errorf("--tls: %w", err)
		}
	}
	var options [2]load.Options
	for i, side := range sides {
		url := side.at
		pid := func() int { return c.PID }
		flags := []string{cli.QuotaOff}
		secure := side.name == c.TLS
		if secure {
			flags = append(flags, tlsServerFlags...)
		}
		if side.binary {
			binary := cli.ServerFlags{Server: side.at, DataRoot: c.DataRoot}
			server, startErr := binary.Start(ctx, flags...)
			if startErr != nil {
				return fmt.Errorf("%s: %w", side.name, startErr)
			}
			defer func() { err = errors.Join(err, server.Close()) }()
			url = server.Endpoint().String()
			pid = server.PID
		}
		if secure {
			url = strings.Replace(url, "http://", "https://", 1)
		}
		if options[i], err = c.options(url); err != nil {
			return cli.Usage(err)
		}
		options[i].ServerPID = pid
		if secure {
			options[i].Endpoint = options[i].Endpoint.WithTLS(tlsClient)
		}
	}
	out := report.NewComparison([2]string{sides[0].name, sides[1].name})
	err = c.measure(ctx, console, options, out)
	if len(out.Rounds) == 0 {
		return err
	}
	return errors.Join(err, out.Text(console.Out), report.Write(c.Report, out))
}

// side is one of the two compared targets: the URL of an endpoint or the path of a binary.
type side struct {
	name, at string
	binary   bool
}

// sides parses --server and --endpoint.
func (c *compareCommand) sides() (out []side, err error) {
	if n := len(c.Server) + len(c.Endpoint); n != 2 {
		return nil, fmt.Errorf("--server and --endpoint: want two in total, not %d", n)
	}
	if c.Rounds < 1 {
		return nil, fmt.Errorf("--rounds: want at least 1, not %d", c.Rounds)
	}
	for i, given := range append(slices.Clone(c.Server), c.Endpoint...) {
		name, at, found := strings.Cut(given, "=")
		if !found || name == "" || at == "" {
			return nil, fmt.Errorf("%q: want NAME=URL or NAME=BINARY", given)
		}
		out = append(out, side{name: name, at: at, binary: i < len(c.Server)})
	}
	if c.TLS != "" && !slices.ContainsFunc(out, func(s side) bool { return s.binary && s.name == c.TLS }) {
		return nil, fmt.Errorf("--tls: no --server is called %q", c.TLS)
	}
	if out[0].name == out[1].name {
		return nil, fmt.Errorf("both sides are called %q", out[0].name)
	}
	return out, nil
}

// measure runs the rounds. It stops at the first aborted round and discards that round.
func (c *compareCommand) measure(ctx context.Context, s *cli.Streams, options [2]load.Options, out *report.Comparison) error {
	var broken error
	for n := range c.Rounds {
		var round [2]*report.Run
		for i, o := range options {
			_, _ = fmt.Fprintf(s.Live, "round %d of %d, %s, %s\n", n+1, c.Rounds, out.Names[i], (o.Warmup + o.Duration).Round(time.Second)) // Progress output is best effort.
			r, err := c.Load(ctx, s, o)
			if r == nil || r.Cut != "" {
				out.Cut = true
				return errors.Join(broken, fmt.Errorf("load on %s: %w", out.Names[i], err))
			}
			broken = errors.Join(broken, err, cli.Verdict(r))
			round[i] = r
		}
		out.Add(round)
	}
	return broken
}
