package main

import (
	"io"
	"strings"
	"testing"

	"sqsgate/internal/testing/testenv"
	"sqsgate/internal/version"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

func TestUsageErrorsEscapeControlCharacters(t *testing.T) {
	var stderr strings.Builder
	status := 0
	parseFlags([]string{"--red\x1b[31m"}, io.Discard, &stderr, func(code int) { status = code })

	const want = `sqsimport: error: unknown flag --red\x1b[31m` + "\n"
	if got := stderr.String(); got != want || status != 80 {
		t.Errorf("got %q and status %d, want %q and 80", got, status, want)
	}
}

func TestVersionNeedsNoSource(t *testing.T) {
	t.Parallel()
	var stdout strings.Builder
	var statuses []int
	parseFlags([]string{"--version"}, &stdout, io.Discard, func(code int) { statuses = append(statuses, code) })

	want := version.Line("sqsimport") + "\n"
	if got := stdout.String(); got != want || len(statuses) == 0 || statuses[0] != 0 {
		t.Errorf("got %q and the statuses %v, want %q and first 0", got, statuses, want)
	}
}
