package topicd

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/testing/testcheck"
)

// withLineage runs a test on the topic of createLineage, without a profile.
func withLineage(t *testing.T, test func(t *testing.T, ts *testServer, control *Control)) {
	t.Helper()
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		ts.createLineage(t, control)
		test(t, ts, control)
	})
}

func (ts *testServer) wantOffsets(t *testing.T, when string, want ...int64) {
	t.Helper()
	if got := ts.offsets(t); !slices.Equal(got, want) {
		t.Errorf("%s, the committed offsets are %v, want %v", when, got, want)
	}
}

func (ts *testServer) wantHeld(t *testing.T, when, want string) {
	t.Helper()
	if got := fmt.Sprint(ts.heldBy(t)); got != want {
		t.Errorf("%s, the sessions hold %s, want %s", when, got, want)
	}
}

// Stable versions of YDB after 24.4 accept no commit on the child of an uncommitted parent, even if the parent is empty.
func TestCommitOnChildOfEmptiedParent(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		testcheck.Must(t, control.Expire("t"))
		ts.holdPartitions(t, nil, 0, 1).commitTo(1, 2)

		want := map[Profile][]int64{
			"":            {3, 2, 0},
			Profile244:    {0, 2, 0},
			ProfileNewest: {0, 0, 0},
			ProfileMain:   {3, 2, 0},
		}
		ts.wantOffsets(t, "after the commit", want[commitsLike(profile)]...)
	})
}

func TestWaitingCommitProceedsWhenParentIsEmptied(t *testing.T) {
	withLineage(t, func(t *testing.T, ts *testServer, control *Control) {
		ts.holdPartitions(t, nil, 1).commitTo(1, 2)
		ts.wantOffsets(t, "while the parent has messages", 0, 0, 0)

		testcheck.Must(t, control.Expire("t"))
		ts.wantOffsets(t, "once the parent is empty", 3, 2, 0)
	})
}

func TestWaitingCommitProceedsWhenReaderOfEmptiedParentLeaves(t *testing.T) {
	withLineage(t, func(t *testing.T, ts *testServer, control *Control) {
		slow := ts.holdPartitions(t, nil, 0)
		slow.credit(1 << 20)
		synctest.Wait()
		testcheck.Must(t, control.Expire("t"))

		ts.holdPartitions(t, nil, 1).commitTo(1, 2)
		ts.wantOffsets(t, "while a reader has the parent's messages", 0, 0, 0)

		testcheck.Must(t, slow.stream.CloseSend())
		ts.wantOffsets(t, "once that reader has left", 3, 2, 0)
	})
}

func TestNamedChildCommitsIfConsumerSkipsParent(t *testing.T) {
	withLineage(t, func(t *testing.T, ts *testServer, _ *Control) {
		testcheck.Sleep(time.Second)
		wantStatus(t, success)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: "t", AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: "c", SetReadFrom: timestamppb.Now()}},
		}))

		ts.holdPartitions(t, nil, 1).commitTo(1, 2)
		ts.wantOffsets(t, "after the commit", 3, 2, 0)
	})
}

func TestChildrenWaitForReceivedMessagesOfEmptiedParent(t *testing.T) {
	withLineage(t, func(t *testing.T, ts *testServer, control *Control) {
		slow := ts.mustReader(t, "t", "c")
		parent := slow.accept(0)
		slow.credit(1)
		slow.recvData(t)
		ts.mustReader(t, "t", "c")

		testcheck.Must(t, control.Expire("t"))
		slow.credit(1 << 20)
		ts.wantHeld(t, "while the received message is uncommitted", "[[0] []]")

		slow.commit(parent, 0, 1)
		ts.wantHeld(t, "once it is committed", "[[0 1 2] []]")
	})
}

func TestReadOffsetBelowCommitOfParent(t *testing.T) {
	for from := range int64(2) {
		t.Run(fmt.Sprint("offset ", from), func(t *testing.T) { checkReadOffsetBelowCommit(t, from) })
	}
}

func checkReadOffsetBelowCommit(t *testing.T, from int64) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		ts.commitOffsetOf(t, 0, 3)

		want := Ydb.StatusIds_BAD_REQUEST
		if got := ts.holdPartitions(t, &from, 0).lastStatus(); got != want {
			t.Errorf("while the parent has messages, the status is %v, want %v", got, want)
		}

		testcheck.Must(t, control.Expire("t"))
		if profile == "" {
			want = success
		}
		if got := ts.holdPartitions(t, &from, 0).lastStatus(); got != want {
			t.Errorf("once the parent is empty, the status is %v, want %v", got, want)
		}
	})
}
