package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"
)

// timeout bounds all cases with one binary.
const timeout = 2 * time.Minute

func main() {
	record := flag.Bool("record", false, "rewrite the table with the statuses of the binaries, from the oldest release to the latest")
	flag.Parse()
	if err := run(*record, flag.Args()); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(record bool, args []string) error {
	if len(args) < 2 || (!record && len(args) > 2) {
		return errors.New("usage: statuses TABLE BINARY, or statuses -record TABLE RELEASED_BINARY")
	}
	text, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	t, err := parseTable(string(text))
	if err != nil {
		return err
	}
	if !record {
		return compare(t, args[1])
	}
	for _, r := range t.rows {
		r.released = nil
	}
	for _, binary := range args[1:] {
		err := runCases(binary, t.rows, func(r *row, got outcome) { r.released = append(r.released, got.status) })
		if err != nil {
			return err
		}
	}
	return os.WriteFile(args[0], []byte(t.String()), 0o600)
}

// compare returns an error that lists the cases whose status has changed.
func compare(t *table, binary string) error {
	var changes []error
	err := runCases(binary, t.rows, func(r *row, got outcome) {
		if want := r.want(); got.status != want {
			changes = append(changes, fmt.Errorf("status changed: %s: got %s, want %s: %.300s", r.input, got.status, want, strings.TrimSpace(got.output)))
		}
	})
	return errors.Join(append(changes, err)...)
}

// runCases passes the outcome of each row with a binary to visit.
func runCases(binary string, rows []*row, visit func(*row, outcome)) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	s, err := startServer(ctx, binary)
	if err != nil {
		return fmt.Errorf("starting %s: %w", binary, err)
	}
	defer s.stop()
	for i, r := range rows {
		got, err := s.runCase(ctx, fmt.Sprint("q", i), r.input)
		if err != nil {
			return fmt.Errorf("%s: %s: %w", binary, r.input, err)
		}
		visit(r, got)
	}
	return nil
}
