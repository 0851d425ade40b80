package topicd

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/topicd/store"
)

func startWithClock(t *testing.T, disk vfs.FS, offset time.Duration) (*testServer, *testfault.Clock) {
	t.Helper()
	clock := new(testfault.Clock)
	clock.Set(offset)
	ts := inProcess(newServer(t, Options{FS: disk, DataDir: "data", BlobBytes: 1, Clock: clock}))
	t.Cleanup(func() { runtime.KeepAlive(ts) }) // The finalizer of an open stream would run outside the bubble.
	return ts, clock
}

func TestRestoreWithAWrongClockKeepsMessagesForOnePeriod(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct{ atRestore, atRestart time.Duration }{
		"ahead at the restore": {atRestore: day},
		"ahead at both starts": {atRestore: day, atRestart: day},
		"behind at a restart":  {atRestart: -day},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disk := markedCopy(t)
				testcheck.Sleep(3 * time.Hour)
				first, _ := startWithClock(t, disk, c.atRestore)
				testcheck.Must(t, first.Close())

				ts, clock := startWithClock(t, disk, c.atRestart)
				testcheck.Sleep(5 * time.Minute)
				clock.Set(0)
				testcheck.Sleep(54 * time.Minute)
				ts.wantStart(t, "just before the period ends", 0)
				testcheck.Sleep(5 * time.Minute)
				ts.wantStart(t, "after the period", 2)
			})
		})
	}
}

func TestClockBehindTheBackupDoesNotUseUpTheRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := markedCopy(t)
		testcheck.Sleep(3 * time.Hour)

		slow := new(testfault.Clock)
		slow.Set(-5 * time.Hour)
		_, err := New(Options{FS: disk, DataDir: "data", BlobBytes: 1, Clock: slow})
		if err == nil || !strings.Contains(err.Error(), "the clock is 2h0m0s behind the backup") {
			t.Fatalf("starting with a slow clock: %v", err)
		}

		ts, _ := startWithClock(t, disk, 0)
		testcheck.Sleep(59 * time.Minute)
		ts.wantStart(t, "just before the period ends", 0)
	})
}

func TestClockIsComparedWithTheTimeOfTheBackupIfThatIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := startOnDisk(t, vfs.NewMem())
		checkpoint, err := source.Checkpoint(t.Context())
		testcheck.Must(t, err)
		var archive bytes.Buffer
		testcheck.Must(t, errors.Join(checkpoint.Archive(&archive), checkpoint.Close()))

		disk := vfs.NewMem()
		open := func() (io.Reader, error) { return bytes.NewReader(archive.Bytes()), nil }
		_, err = store.ReceiveBackup(t.Context(), store.Options{FS: disk, Dir: "data"}, open)
		testcheck.Must(t, err)

		slow := new(testfault.Clock)
		slow.Set(-time.Hour)
		_, err = New(Options{FS: disk, DataDir: "data", Clock: slow})
		if err == nil || !strings.Contains(err.Error(), "the clock is 1h0m0s behind the backup") {
			t.Errorf("starting with a slow clock: %v", err)
		}
	})
}

func TestCopyWithAWriteFromAFastClockStartsOnceItIsDated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		ts, clock := startWithClock(t, disk, 0)
		ts.createRetained(t, 0)
		clock.Set(30 * time.Minute)
		ts.mustWriter(t, "t", "p", 0).write(1, "m")
		testcheck.Must(t, ts.Close())

		options := store.Options{FS: disk, Dir: "data"}
		testcheck.Must(t, store.MarkRestored(options, time.Time{}))
		if _, err := New(Options{FS: disk, DataDir: "data"}); err == nil || !strings.Contains(err.Error(), "30m0s behind") {
			t.Fatalf("starting on the undated copy: %v", err)
		}

		testcheck.Must(t, store.MarkRestored(options, time.Now()))
		ts, _ = startWithClock(t, disk, 0)
		if history := ts.restoresOf(t); len(history) != 1 || history[0].SavedMs != time.Now().UnixMilli() {
			t.Errorf("the restores are %+v, want one that was saved now", history)
		}
	})
}

func TestRestoreAllowsTheSkewBetweenTwoMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ts, _ := startWithClock(t, markedCopy(t), -restoreClockSkew)
		if history := ts.restoresOf(t); len(history) != 1 {
			t.Errorf("the restores are %+v, want one", history)
		}
	})
}
