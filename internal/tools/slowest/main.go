package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// listed is how many tests are listed.
const listed = 15

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "go test:", err)
		os.Exit(1)
	}
}

func run(args []string, out io.Writer) error {
	test := exec.CommandContext(context.Background(), "go", append([]string{"test", "-json"}, args...)...) //nolint:gosec // the caller's own arguments
	test.Stderr = os.Stderr
	events, err := test.StdoutPipe()
	if err != nil {
		return err
	}
	if err := test.Start(); err != nil {
		return err
	}
	show := func(text string) { _, _ = io.WriteString(out, text) } // The exit status does not depend on the output.
	slowest, skipped := summarize(events, show)
	show(slowest)

	return errors.Join(test.Wait(), reportSkipped(skipped, show))
}

// event is a line of "go test -json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// summarize reads events to their end, and returns the lists of the slowest and of the skipped tests. Meanwhile it shows
// the output of the tests that fail or do not end, and the result of each package.
func summarize(events io.Reader, show func(string)) (slowest string, skipped []string) {
	var ended []event
	output := make(map[string][]event) // by package
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			show(string(line))
		}
		if err != nil {
			return list(ended), skipped
		}
		switch e.Action {
		case "build-output":
			show(e.Output)
		case "output":
			output[e.Package] = append(output[e.Package], e)
		case "pass", "skip", "fail":
			if e.Test == "" {
				show(textOf(output[e.Package]))
				delete(output, e.Package)
				continue
			}
			own := func(o event) bool { return o.Test == e.Test }
			if e.Action == "fail" { // With -count, the test may pass later.
				show(textOf(slices.DeleteFunc(slices.Clone(output[e.Package]), func(o event) bool { return !own(o) })))
			}
			if e.Action == "skip" {
				skipped = appendSkipped(skipped, e, output[e.Package])
			}
			output[e.Package] = slices.DeleteFunc(output[e.Package], own)
			if !strings.Contains(e.Test, "/") {
				ended = append(ended, e)
			}
		}
	}
}

// textOf returns the output that "go test" would print without -v.
func textOf(output []event) string {
	var b strings.Builder
	for _, e := range output {
		if !strings.HasPrefix(e.Output, "=== ") && e.Output != "PASS\n" {
			b.WriteString(e.Output)
		}
	}
	return b.String()
}

func list(tests []event) string {
	slices.SortStableFunc(tests, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	var b strings.Builder
	b.WriteString("slowest tests:\n")
	for _, e := range tests[:min(listed, len(tests))] {
		fmt.Fprintf(&b, "%8.1f s  %s %s\n", e.Elapsed, e.Package, e.Test)
	}
	return b.String()
}
