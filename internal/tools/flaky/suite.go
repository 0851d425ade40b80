package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// runTimeout bounds one run of a package's tests. It is the default of "go test".
	runTimeout = 10 * time.Minute
	// outputWait bounds the wait for the output of processes that a test has left behind.
	outputWait = 10 * time.Second
)

// round is the number of a repetition, from 1.
type round int

// threads returns the round's value of GOMAXPROCS.
func (r round) threads() int {
	counts := []int{1, 2, 8}
	return counts[(int(r)-1)%len(counts)]
}

func (r round) String() string { return fmt.Sprintf("round %d, GOMAXPROCS=%d", int(r), r.threads()) }

// suite is the compiled tests of one package.
type suite struct {
	importPath string
	dir        string
	binary     string
}

// result is the outcome of one run of a suite.
type result struct {
	importPath string
	round      round
	failed     bool
	output     []byte
}

// compile builds the test binaries of the packages that match the patterns, in the given directory.
func compile(ctx context.Context, patterns []string, binaries string) ([]suite, error) {
	const withTests = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Dir}}{{end}}"
	listed, err := goCommand(ctx, append([]string{"list", "-f", withTests}, patterns...)...)
	if err != nil {
		return nil, fmt.Errorf("listing the packages: %w", err)
	}

	var suites []suite
	for line := range strings.Lines(listed) {
		importPath, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		binary := filepath.Join(binaries, fileName(importPath)+".test")
		suites = append(suites, suite{importPath: importPath, dir: dir, binary: binary})
	}

	builds, building := errgroup.WithContext(ctx)
	builds.SetLimit(runtime.GOMAXPROCS(0))
	for _, s := range suites {
		builds.Go(func() error { return s.build(building) })
	}
	return suites, builds.Wait()
}

// build links without debug information, as "go test" does when it runs the binary itself.
func (s suite) build(ctx context.Context) error {
	if _, err := goCommand(ctx, "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", s.binary, s.importPath); err != nil {
		return fmt.Errorf("compiling the tests of %s: %w", s.importPath, err)
	}
	return nil
}

// run runs the tests that match only, with -short. A failed test is not an error.
func (s suite) run(ctx context.Context, r round, only string) (result, error) {
	args := []string{"-test.v", "-test.short", "-test.shuffle=on", "-test.paniconexit0", "-test.timeout=" + runTimeout.String(), "-test.run=" + only}
	tests := exec.CommandContext(ctx, s.binary, args...) //nolint:gosec // this command has built the binary
	tests.Dir = s.dir
	tests.Env = append(tests.Environ(), "GOMAXPROCS="+strconv.Itoa(r.threads()))
	tests.WaitDelay = outputWait

	output, err := tests.CombinedOutput()
	if ctx.Err() != nil {
		return result{}, ctx.Err()
	}

	_, exited := errors.AsType[*exec.ExitError](err)
	failed := exited || errors.Is(err, exec.ErrWaitDelay)
	if err != nil && !failed {
		return result{}, fmt.Errorf("running the tests of %s: %w", s.importPath, err)
	}
	return result{importPath: s.importPath, round: r, failed: failed, output: output}, nil
}

// goCommand runs the go command and returns its standard output.
func goCommand(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, "go", args...) //nolint:gosec // the caller's own arguments
	command.Stderr = os.Stderr

	output, err := command.Output()
	return string(output), err
}

// fileName turns an import path into the name of a file.
func fileName(importPath string) string { return strings.ReplaceAll(importPath, "/", "_") }
