package testfault

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// printedEvents is the number of events that a failed test prints. The file has all of them.
const printedEvents = 200

// Events is the history of a search that has no history of its own. It is safe for concurrent use.
type Events struct {
	mu    sync.Mutex
	began time.Time
	lines []string
}

// RecordEvents returns an empty history. If the test fails, it prints the last events, and keeps all of them as
// [KeepHistory] does. Call it outside the bubble.
func RecordEvents(t testing.TB) *Events {
	t.Helper()
	e := new(Events)

	keep := KeepHistory(t)
	keep(func() string { return strings.Join(e.all(), "\n") })

	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		lines := e.all()
		last := lines[max(0, len(lines)-printedEvents):]
		t.Logf("the last %d of %d events:\n%s", len(last), len(lines), strings.Join(last, "\n"))
	})
	return e
}

// Notef adds an event, with the seconds since the first one.
func (e *Events) Notef(format string, args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()

	if len(e.lines) == 0 {
		e.began = time.Now()
	}
	e.lines = append(e.lines, fmt.Sprintf("%10.6f %s", time.Since(e.began).Seconds(), fmt.Sprintf(format, args...)))
}

func (e *Events) all() []string {
	e.mu.Lock()
	defer e.mu.Unlock()

	return slices.Clone(e.lines)
}
