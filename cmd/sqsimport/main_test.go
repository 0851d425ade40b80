package main

import (
	"strings"
	"testing"

	"sqsgate/internal/testing/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

func TestUsageErrorsEscapeControlCharacters(t *testing.T) {
	var stderr strings.Builder
	status := 0
	parseFlags([]string{"--red\x1b[31m"}, &stderr, func(code int) { status = code })

	const want = `sqsimport: error: unknown flag --red\x1b[31m` + "\n"
	if got := stderr.String(); got != want || status != 80 {
		t.Errorf("got %q and status %d, want %q and 80", got, status, want)
	}
}
