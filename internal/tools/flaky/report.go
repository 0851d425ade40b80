package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
)

// wholeProcess stands for the test's name if a run has failed without a failed test.
const wholeProcess = "(a crash, a timeout, or a leaked goroutine or process)"

// verdictLine matches the result of a top-level test. The results of subtests are indented.
var verdictLine = regexp.MustCompile(`(?m)^--- (PASS|FAIL): (\S+)`)

// report collects the results of the runs. It is safe for concurrent use.
type report struct {
	logs string // the directory for the output of failed runs

	mu       sync.Mutex
	out      io.Writer
	runs     map[string]int      // by package and test
	failures map[string][]string // the round and the log of each, by package and test
}

func newReport(out io.Writer, logs string) *report {
	return &report{logs: logs, out: out, runs: make(map[string]int), failures: make(map[string][]string)}
}

// begin shows the progress.
func (r *report) begin(next round) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.printf("%v\n", next)
}

// add counts the tests of a run. If the run has failed, add keeps its output and shows the failures at once.
func (r *report) add(run result) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	var failed []string
	for _, verdict := range verdictLine.FindAllSubmatch(run.output, -1) {
		test := run.importPath + " " + string(verdict[2])
		r.runs[test]++
		if string(verdict[1]) == "FAIL" {
			failed = append(failed, test)
		}
	}
	if !run.failed {
		return nil
	}
	if len(failed) == 0 {
		failed = append(failed, run.importPath+" "+wholeProcess)
	}

	log := filepath.Join(r.logs, fmt.Sprintf("%s.%d.log", fileName(run.importPath), int(run.round)))
	for _, test := range failed {
		r.failures[test] = append(r.failures[test], fmt.Sprintf("%v: %s", run.round, log))
		r.printf("FAIL %s: %s\n", test, log)
	}

	if err := os.MkdirAll(r.logs, 0o750); err != nil {
		return err
	}
	return os.WriteFile(log, run.output, 0o600)
}

// conclude lists the failures of each test. It returns nil only if tests have run and none has failed.
func (r *report) conclude() error {
	r.mu.Lock()
	defer r.mu.Unlock()

	total := 0
	for _, count := range r.runs {
		total += count
	}
	r.printf("\ntests: %d, runs: %d, tests with failures: %d\n", len(r.runs), total, len(r.failures))

	for _, test := range slices.Sorted(maps.Keys(r.failures)) {
		r.printf("%s, failures: %d\n", test, len(r.failures[test]))
		for _, failure := range r.failures[test] {
			r.printf("    %s\n", failure)
		}
	}

	switch {
	case len(r.failures) > 0:
		return errFailures
	case total == 0:
		return errNoTests
	default:
		return nil
	}
}

// printf writes to the output. r.mu is held.
func (r *report) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(r.out, format, args...) // The exit status does not depend on the output.
}
