package audit

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// disk is a destination that can be full or stalled.
type disk struct {
	mu      sync.Mutex
	text    []byte
	room    int
	synced  int
	stalled chan struct{}
}

func (d *disk) Write(p []byte) (int, error) {
	if d.stalled != nil {
		<-d.stalled
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	n := min(len(p), d.room-len(d.text))
	d.text = append(d.text, p[:n]...)
	if n < len(p) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

func (d *disk) Sync() error  { d.synced = len(d.text); return nil }
func (d *disk) Close() error { return nil }

func (d *disk) log(t *testing.T) *Log {
	testsize.LimitVirtualTime(t)

	l, err := start(nil, func() (destination, error) { return d, nil })
	testcheck.Must(t, err)
	return l
}

// count returns how many events the records stand for, by action.
func count(t *testing.T, text []byte) map[string]int {
	t.Helper()
	counts := make(map[string]int)
	for line := range strings.Lines(string(text)) {
		var e Event
		testcheck.Must(t, json.Unmarshal([]byte(line), &e))
		counts[e.Action] += max(e.Count, 1)
	}
	return counts
}

func TestFloodIsBoundedAndCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &disk{room: 1 << 30}
		l := d.log(t)
		for i := range 1000 {
			l.Record(Event{Action: "loud", Outcome: Denied, Source: fmt.Sprint("192.0.2.1:", i)})
		}
		l.Record(Event{Action: "quiet", Outcome: Denied, Source: "192.0.2.2:1"})
		for i := range 1000 {
			l.Record(Event{Action: "spread", Outcome: Denied, Source: fmt.Sprintf("[2001:db8::%x]:1", i)})
		}
		l.Record(Event{Action: "change", Outcome: Success, Source: "192.0.2.1:1"})
		testcheck.Elapse(tick)
		l.Record(Event{Action: "later", Outcome: Denied, Source: "192.0.2.1:1"})
		testcheck.Must(t, l.Close())
		want := map[string]int{"loud": 20, "quiet": 1, "spread": 79, "change": 1, "later": 1, "RecordsSuppressed": 1901}
		if got := count(t, d.text); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestFullDiskIsReportedAndLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &disk{room: 100} // ends inside the second record
		l := d.log(t)
		for range 10 {
			l.Record(Event{Action: "change", Outcome: Success})
			testcheck.Elapse(tick)
		}
		if err := l.Err(); err == nil || !strings.Contains(err.Error(), "no space") {
			t.Errorf("Err: %v", err)
		}
		d.mu.Lock()
		d.room = 1 << 30
		d.mu.Unlock()
		testcheck.Elapse(tick)
		testcheck.Must(t, l.Err())
		testcheck.Must(t, l.Close())
		if got := count(t, d.text); got["change"] != 10 || len(got) != 1 || d.synced != len(d.text) {
			t.Errorf("got %v, with %d of %d bytes synced", got, d.synced, len(d.text))
		}
	})
}

func TestStalledLogBlocksNoCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &disk{room: 1 << 30, stalled: make(chan struct{})}
		l := d.log(t)
		const records = 10_000
		for range records {
			l.Record(Event{Action: "change", Outcome: Success, Detail: strings.Repeat("x", 10_000)})
			synctest.Wait()
		}
		testcheck.Elapse(stallAfter)
		if l.Err() == nil || l.Close() == nil {
			t.Error("the stall is not reported")
		}
		close(d.stalled)
		<-l.done
		if got := count(t, d.text); got["change"]+got["RecordsDropped"] != records || got["RecordsDropped"] == 0 || len(d.text) > maxWaiting+2000 {
			t.Errorf("got %v in %d bytes", got, len(d.text))
		}
	})
}

func TestReopen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		path, rotated := filepath.Join(dir, "audit.log"), filepath.Join(dir, "audit.log.1")
		l, err := Open(Options{Path: path})
		testcheck.Must(t, err)
		testcheck.Must(t, os.Rename(path, rotated))
		testcheck.Must(t, os.Mkdir(path, 0o700)) // cannot be opened
		l.Reopen()
		synctest.Wait()
		l.Record(Event{Action: "old", Outcome: Success, Resource: "a\n{\"action\":\"forged\"}\xff"})
		testcheck.Elapse(tick)
		if l.Err() == nil {
			t.Error("the failure to reopen is not reported")
		}
		testcheck.Must(t, os.Remove(path))
		testcheck.Elapse(tick)
		l.Record(Event{Action: "new", Outcome: Success})
		testcheck.Must(t, l.Close())
		for file, action := range map[string]string{rotated: "old", path: "new"} {
			text, err := os.ReadFile(file)
			testcheck.Must(t, err)
			info, err := os.Stat(file)
			testcheck.Must(t, err)
			if got := count(t, text); len(got) != 1 || got[action] != 1 || info.Mode().Perm() != 0o600 {
				t.Errorf("%s has mode %v and %s", file, info.Mode(), text)
			}
		}
	})
}

func TestIncompleteLastLineIsEnded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	testcheck.Must(t, os.WriteFile(path, []byte(`{"time":"20`), 0o600))
	l, err := Open(Options{Path: path})
	testcheck.Must(t, err)
	l.Record(Event{Action: "next", Outcome: Denied})
	testcheck.Must(t, l.Close())
	text, err := os.ReadFile(path)
	testcheck.Must(t, err)
	if _, rest, _ := strings.Cut(string(text), "\n"); count(t, []byte(rest))["next"] != 1 {
		t.Errorf("the log has %s", text)
	}
}
