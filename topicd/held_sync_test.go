package topicd

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

// heldSync is how long a sync of the write-ahead log takes on a slow disk.
const heldSync = 100 * time.Millisecond

// onSlowDisk runs a test in virtual time. Once the test has called slowDown, each sync takes heldSync.
func onSlowDisk(t *testing.T, test func(t *testing.T, ts *testServer, slowDown func())) {
	t.Helper()
	onSlowDiskWith(t, "", test)
}

func onSlowDiskWith(t *testing.T, profile Profile, test func(t *testing.T, ts *testServer, slowDown func())) {
	t.Helper()
	var slow atomic.Bool
	disk := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		isSync := op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData
		if isSync && strings.HasSuffix(op.Path, ".log") && slow.Load() {
			testcheck.Sleep(heldSync)
		}
		return nil
	}))

	virtual(t, Options{Profile: profile, FS: disk, Control: NewControl()}, func(t *testing.T, ts *testServer) {
		defer testcheck.Elapse(heldSync)
		defer slow.Store(false)

		test(t, ts, func() { slow.Store(true) })
	})
}

func TestNothingShowsAWriteBeforeItsSync(t *testing.T) {
	for name, observe := range map[string]func(*testing.T, *testServer, *writer){
		"the acknowledgement": func(_ *testing.T, _ *testServer, w *writer) { w.acks() },
		"a new session of the producer": func(t *testing.T, ts *testServer, _ *writer) {
			if got := ts.mustWriter(t, "t", "p", 0).init.GetLastSeqNo(); got != 7 {
				t.Errorf("the last sequence number is %d, want 7", got)
			}
		},
		"a reader": func(t *testing.T, ts *testServer, _ *writer) {
			r := ts.mustReader(t, "t", "c")
			r.accept(0)
			r.credit(1 << 20)
			r.take(1)
		},
	} {
		onSlowDisk(t, func(t *testing.T, ts *testServer, slowDown func()) {
			ts.createTopic(t, "t", 1, "c")
			w := ts.mustWriter(t, "t", "p", 0)
			slowDown()

			began := time.Now()
			w.request(1, message(7, "m"))
			testcheck.Elapse(heldSync / 2)
			observe(t, ts, w)

			if took := time.Since(began); took < heldSync {
				t.Errorf("%s showed the write after %v, want at least %v", name, took, heldSync)
			}
		})
	}
}

func TestNothingShowsASplitBeforeItsSync(t *testing.T) {
	onSlowDisk(t, func(t *testing.T, ts *testServer, slowDown func()) {
		ts.createAuto(t, "t", scaleUp, 1, 4, "c")
		w := ts.mustWriter(t, "t", "p", 0)
		slowDown()

		split := make(chan error, 1)
		go func() { split <- ts.opts.Control.Split("t", 0) }()
		testcheck.Elapse(heldSync / 2)
		if got := len(ts.describe(t, "t").GetPartitions()); got != 1 {
			t.Errorf("during the sync, the topic has %d partitions, want 1", got)
		}

		w.request(1, message(1, "late"))
		if got := w.recv().GetStatus(); got != Ydb.StatusIds_OVERLOADED {
			t.Errorf("a write to the parent got %v, want OVERLOADED", got)
		}
		if got := len(ts.describe(t, "t").GetPartitions()); got != 3 {
			t.Errorf("the rejected writer finds %d partitions, want 3", got)
		}
		testcheck.Must(t, <-split)
	})
}

// The reader releases its partition during the sync of its first commit. A second commit waits behind that sync.
func TestNextReaderStartsAfterTheCommitsInFlight(t *testing.T) {
	t.Run("one commit", func(t *testing.T) { releaseDuringCommits(t, "", 1, 3) })
	t.Run("two commits", func(t *testing.T) { releaseDuringCommits(t, "", 2, 1, 3) })
	for _, profile := range Profiles() {
		t.Run(string(profile)+" discards the second", func(t *testing.T) { releaseDuringCommits(t, profile, 1, 1, 3) })
	}
}

// releaseDuringCommits commits up to each of the ends, releases the partition, and checks that the next reader starts after
// the given number of those commits.
func releaseDuringCommits(t *testing.T, profile Profile, stored int, ends ...int64) {
	t.Helper()
	onSlowDiskWith(t, profile, func(t *testing.T, ts *testServer, slowDown func()) {
		ts.createTopic(t, "t", 2, "c")
		ts.fill(t, "t", 0, 3)
		ts.fill(t, "t", 1, 4)
		first := ts.mustReader(t, "t", "c")
		first.accept(0)
		first.accept(1)
		first.credit(1 << 20)
		first.take(7)

		next := ts.mustReader(t, "t", "c")
		session := first.recv().GetStopPartitionSessionRequest().GetPartitionSessionId()
		slowDown()
		began := time.Now()
		var from int64
		for _, end := range ends {
			first.commit(session, from, end)
			from = end
			testcheck.Elapse(heldSync / 4)
		}
		first.send(&readFromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StopPartitionSessionResponse{
			StopPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StopPartitionSessionResponse{PartitionSessionId: session},
		}})

		got := next.recvStart().GetCommittedOffset()
		syncs := time.Duration(stored) * heldSync
		if took := time.Since(began); got != ends[stored-1] || took < syncs {
			t.Errorf("the next reader starts at %d after %v, want %d after at least %v", got, took, ends[stored-1], syncs)
		}
	})
}
