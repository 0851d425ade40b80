package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const (
	listed     = 15   // how many tests are listed, unless they are quick ones
	quickLimit = 0.25 // seconds that a quick test may take
)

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
	ended, skipped := summarize(events, show)
	show(list(ended, slices.Contains(args, "-short") && os.Getenv("TESTSIZE_SLOW") == ""))
	show(strings.Join(skipped, ""))

	return test.Wait()
}

// event is a line of "go test -json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// summarize reads events to their end, and returns the top-level tests and the list of the skipped ones. Meanwhile it shows
// the output of the tests that fail or do not end, and the result of each package.
func summarize(events io.Reader, show func(string)) (ended []event, skipped []string) {
	output := make(map[string][]event) // by package
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			show(string(line))
		}
		if err != nil {
			return ended, skipped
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
			own := slices.DeleteFunc(slices.Clone(output[e.Package]), func(o event) bool { return o.Test != e.Test })
			if e.Action == "fail" { // With -count, the test may pass later.
				show(textOf(own))
			}
			if e.Action == "skip" {
				skipped = appendSkipped(skipped, e, own)
			}
			output[e.Package] = slices.DeleteFunc(output[e.Package], func(o event) bool { return o.Test == e.Test })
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

func list(tests []event, quick bool) string {
	slices.SortStableFunc(tests, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	text, shown := "slowest tests:\n", tests[:min(listed, len(tests))]
	if quick {
		shown = slices.DeleteFunc(tests, func(e event) bool { return e.Elapsed <= quickLimit })
		text = fmt.Sprintf("%d quick tests took over %v s:\n", len(shown), quickLimit)
	}
	for _, e := range shown {
		text += fmt.Sprintf("%8.2f s  %s %s\n", e.Elapsed, e.Package, e.Test)
	}
	return text
}
