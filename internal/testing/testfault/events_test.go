package testfault

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// loggingTest is a test whose cleanups the caller runs, and whose log it reads.
type loggingTest struct {
	testing.TB
	failed   bool
	cleanups []func()
	log      strings.Builder
}

func (l *loggingTest) Cleanup(f func())                { l.cleanups = append(l.cleanups, f) }
func (l *loggingTest) Failed() bool                    { return l.failed }
func (l *loggingTest) Logf(format string, args ...any) { fmt.Fprintf(&l.log, format, args...) }

// search records one event more than is printed, ends the test and returns its log.
func search(t *testing.T, failed bool) string {
	t.Helper()
	test := &loggingTest{TB: t, failed: failed}
	events := RecordEvents(test)
	for n := range printedEvents + 1 {
		events.Notef("event %d.", n)
	}

	for _, cleanup := range test.cleanups {
		cleanup()
	}
	return test.log.String()
}

func TestOnlyAFailedSearchPrintsItsEvents(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(historiesVariable, dir)

	if log := search(t, false); log != "" {
		t.Errorf("a search that passed has logged %q", log)
	}

	log := search(t, true)
	if strings.Contains(log, "event 0.") || strings.Count(log, " event ") != printedEvents {
		t.Errorf("the log does not have the last %d events:\n%s", printedEvents, log)
	}

	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("files %q, want one; %v", files, err)
	}
	text, err := os.ReadFile(files[0])
	if strings.Count(string(text), " event ") != printedEvents+1 {
		t.Errorf("the file does not have all events: %q; %v", text, err)
	}
}
