package topicd

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd/store"
)

func TestCommitOfASessionSurvivesACrash(t *testing.T) {
	fs := vfs.NewCrashableMem()
	var crashed vfs.FS
	virtual(t, Options{FS: fs}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1, "c")
		ts.fill(t, "t", 0, 3)
		ts.holdPartitions(t, nil, 0).commitTo(0, 2)
		crashed = fs.CrashClone(vfs.CrashCloneCfg{})
	})

	virtual(t, Options{FS: crashed}, func(t *testing.T, ts *testServer) {
		ts.wantOffsets(t, "after the crash", 2)
	})
}

func TestCommitsThatWaitForTheStore(t *testing.T) {
	for name, c := range map[string]struct {
		commit func(*testing.T, *testServer, *holder)
		want   int64
	}{
		"a second range follows the first": {want: 3, commit: func(_ *testing.T, _ *testServer, h *holder) {
			h.commitTo(0, 1)
			h.commit(h.sessions[0], 1, 3)
		}},
		"a successor does not move the offset back": {want: 3, commit: func(t *testing.T, ts *testServer, h *holder) {
			h.commitTo(0, 3)
			testcheck.Must(t, h.stream.CloseSend())
			synctest.Wait()
			ts.holdPartitions(t, nil, 0).commitTo(0, 1)
		}},
		"a session does not undo CommitOffset": {want: 1, commit: func(t *testing.T, ts *testServer, h *holder) {
			go ts.commitTo(t, "t", "c", 1)
			synctest.Wait()
			h.commitTo(0, 3)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			control := NewControl()
			virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
				ts.createTopic(t, "t", 1, "c", "other")
				ts.fill(t, "t", 0, 3)
				h := ts.holdPartitions(t, nil, 0)

				// The other consumer's commit blocks the store.
				unblock := make(chan struct{})
				control.OnCommit(func(CommitEvent) { <-unblock })
				go ts.commitTo(t, "t", "other", 1)
				synctest.Wait()

				c.commit(t, ts, h)
				synctest.Wait()
				close(unblock)
				ts.wantOffsets(t, "once the store continues", c.want)
			})
		})
	}
}

// The reader had caught up while the partition was active. That must not count as having read the partition to its end.
func TestChildCommitSkipsNoMessageFromJustBeforeTheSplit(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		ts.createAuto(t, "t", scaleUp, 1, 2, "c")
		ts.holdPartitions(t, nil, 0)
		ts.fill(t, "t", 0, 3)
		ts.splitAndDescribe(t, control, 0)
		ts.fill(t, "t", 1, 2)

		ts.holdPartitions(t, nil, 1).commitTo(1, 2)
		ts.wantOffsets(t, "while the parent is unread", 0, 0, 0)
	})
}

// Time stands still in this test, so the parent's messages have exactly the consumer's starting time.
func TestChildCommitSkipsNoMessageFromTheStartingTime(t *testing.T) {
	for _, held := range [][]int64{{1}, {0, 1}} {
		withLineage(t, func(t *testing.T, ts *testServer, _ *Control) {
			wantStatus(t, success)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
				Path: "t", AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: "c", SetReadFrom: timestamppb.Now()}},
			}))

			ts.holdPartitions(t, nil, held...).commitTo(1, 2)
			ts.wantOffsets(t, "while the parent is unread", 0, 0, 0)
		})
	}
}

func TestSessionCanStartWithACommitAtTheEnd(t *testing.T) {
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1, "c")
		ts.fill(t, "t", 0, 3)

		r := ts.mustReader(t, "t", "c")
		end := int64(3)
		r.confirm(r.recvStart().GetPartitionSession().GetPartitionSessionId(), &end, &end)
		ts.wantOffsets(t, "after the start", end)
	})
}

func TestFailedCommitReturnsItsErrorAndKeepsTheOffset(t *testing.T) {
	ps := new(partSession)
	err := new(readSession).onCommitted(ps, 2, store.ErrDiskFull)
	if !errors.Is(err, store.ErrDiskFull) || ps.committed != 0 {
		t.Errorf("got %v and the committed offset %d, want the store's error and 0", err, ps.committed)
	}
}
