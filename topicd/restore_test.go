package topicd

import (
	"encoding/json"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd/store"
)

// startOnDisk starts a server on a disk, in virtual time.
func startOnDisk(t *testing.T, disk vfs.FS) *testServer {
	t.Helper()
	ts := inProcess(newServer(t, Options{FS: disk, DataDir: "data", BlobBytes: 1}))
	t.Cleanup(func() { runtime.KeepAlive(ts) }) // The finalizer of an open stream would run outside the bubble.
	return ts
}

// markedCopy returns the disk of a stopped server that is marked as restored. Its topic t has three messages.
func markedCopy(t *testing.T, consumers ...*Ydb_Topic.Consumer) *vfs.MemFS {
	t.Helper()
	disk := vfs.NewCrashableMem()
	ts := startOnDisk(t, disk)
	ts.createRetained(t, 0, consumers...)
	w := ts.mustWriter(t, "t", "p", 0)
	for seqNo := range int64(3) {
		w.write(seqNo+1, "m")
	}

	testcheck.Must(t, ts.Close())
	testcheck.Must(t, store.MarkRestored(store.Options{FS: disk, Dir: "data"}, time.Time{}))
	return disk.CrashClone(vfs.CrashCloneCfg{})
}

// restoresOf reads the history of restores as a client does.
func (ts *testServer) restoresOf(t *testing.T) (history []restoreRecord) {
	t.Helper()
	path := ts.describe(t, "t").GetAttributes()[restoresAttribute]
	testcheck.Must(t, json.Unmarshal([]byte(ts.describe(t, path).GetAttributes()[restoresAttribute]), &history))
	return history
}

func TestRestoreBeginsRetentionAgain(t *testing.T) {
	for _, period := range []time.Duration{time.Hour, 2 * time.Hour} { // of the topic, and of its consumer
		synctest.Test(t, func(t *testing.T) {
			consumer := &Ydb_Topic.Consumer{Name: "c"}
			if period > time.Hour {
				consumer.AvailabilityPeriod = durationpb.New(period)
			}
			disk := markedCopy(t, consumer)
			testcheck.Sleep(3 * time.Hour)

			first := startOnDisk(t, disk)
			testcheck.Sleep(period / 2)
			testcheck.Must(t, first.Close())

			ts := startOnDisk(t, disk)
			testcheck.Sleep(period/2 - time.Minute)
			ts.wantStart(t, "just before the period ends", 0)
			testcheck.Sleep(5 * time.Minute)
			ts.wantStart(t, "after the period", 2)
		})
	}
}

// A power failure after any step of the first start leaves the restore marked or recorded.
func TestRestoreSurvivesACrashDuringTheFirstStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := markedCopy(t)
		written := time.Now().UnixMilli()
		testcheck.Sleep(time.Hour)

		crashes := make(chan *vfs.MemFS, 1000)
		watched := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
			isSync := slices.Contains([]errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData}, op.Kind)
			if isSync || op.Kind == errorfs.OpRemove {
				crashes <- disk.CrashClone(vfs.CrashCloneCfg{})
			}
			return nil
		}))
		first := startOnDisk(t, watched)
		started := disk.CrashClone(vfs.CrashCloneCfg{})
		testcheck.Must(t, first.Close())
		close(crashes)

		check := func(crashed *vfs.MemFS) int {
			ts := startOnDisk(t, crashed)
			history := ts.restoresOf(t)
			var last uint64
			for _, r := range history {
				if r.ID <= last || r.SavedMs != written || !slices.Equal(r.Topics["/local/t"].Ends, []int64{3}) {
					t.Errorf("the history is %+v, want rising IDs, the time %d and the end 3", history, written)
				}
				last = r.ID
			}
			testcheck.Must(t, ts.Close())
			return len(history)
		}

		for crashed := range crashes {
			if n := check(crashed); n != 1 {
				t.Errorf("a crash during the start leaves %d restores, want 1", n)
			}
		}
		if n := check(started); n != 1 {
			t.Errorf("a crash after the start leaves %d restores, want 1", n)
		}
	})
}

// A client that has seen nothing after the copy was made has lost no data, but does not know of the restore.
func TestRestoreRejectsEveryEarlierClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := markedCopy(t)
		ts := startOnDisk(t, disk)
		before := ts.store.Position()
		testcheck.Must(t, ts.Close())
		testcheck.Must(t, store.MarkRestored(store.Options{FS: disk, Dir: "data"}, time.Time{}))

		var after store.Position
		for _, when := range []string{"restore", "restart"} {
			ts = startOnDisk(t, disk)
			if ts.store.Contains(before) || !ts.store.Contains(after) {
				t.Errorf("after the %s, the store must lack %v and contain %v", when, before, after)
			}
			after = ts.store.Position()
			testcheck.Must(t, ts.Close())
		}
	})
}

func TestRestoreForgetsOnlyDroppedTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ts := startOnDisk(t, markedCopy(t))
		history := ts.restoresOf(t)
		history[0].Topics["/local/dropped"] = restoredTopic{Created: "1/2", Ends: []int64{1}}

		kept := ts.withRestore(history, time.Time{})[0].Topics
		if len(kept) != 1 || !slices.Equal(kept["/local/t"].Ends, []int64{3}) {
			t.Errorf("the earlier record keeps %v, want only t", kept)
		}
	})
}

// A mark that stayed would make every restart a restore.
func TestServerDoesNotStartWithAMarkThatItCannotRemove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := errorfs.Wrap(markedCopy(t), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpRemove && strings.HasSuffix(op.Path, "RESTORED") {
				return errorfs.ErrInjected
			}
			return nil
		}))
		if _, err := New(Options{FS: disk, DataDir: "data"}); !errors.Is(err, errorfs.ErrInjected) {
			t.Errorf("New returned %v, want the error of the removal", err)
		}
	})
}
