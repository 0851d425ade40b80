package topicd

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

func (r *reader) release(session int64) {
	r.send(&readFromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StopPartitionSessionResponse{
		StopPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StopPartitionSessionResponse{PartitionSessionId: session},
	}})
}

// recvStop returns the partition session of the next stop request, and skips all other messages.
func (r *reader) recvStop() int64 {
	for {
		if stop := r.recv().GetStopPartitionSessionRequest(); stop != nil {
			return stop.GetPartitionSessionId()
		}
	}
}

// discard receives until the stream ends, so that the server never waits for the client.
func (r *reader) discard() {
	for {
		if _, err := r.stream.Recv(); err != nil {
			return
		}
	}
}

// withFinishedParent runs a test on the topic of createLineage under a profile. The reader has received the parent's
// messages and its end without committing, and so holds all partitions. sessions has their IDs.
func withFinishedParent(t *testing.T, test func(t *testing.T, ts *testServer, r *reader, sessions []int64)) {
	t.Helper()
	control := NewControl()
	virtual(t, Options{Profile: ProfileNewest, Control: control}, func(t *testing.T, ts *testServer) {
		ts.createLineage(t, control)
		r := ts.splitAwareReader(t)
		parent := r.accept(0)
		r.credit(1)
		for n := 0; n < 3; {
			got, size := r.recvData(t)
			n += got
			r.credit(size)
		}
		r.recvEnd(parent)
		sessions := []int64{parent}
		for range 2 {
			sessions = append(sessions, r.recvStart().GetPartitionSession().GetPartitionSessionId())
		}
		test(t, ts, r, sessions)
	})
}

// The second session precedes the first, so it takes the only family, but not before all of it is released.
func TestFamilyMovesTogether(t *testing.T) {
	withFinishedParent(t, func(t *testing.T, ts *testServer, first *reader, sessions []int64) {
		ts.splitAwareReader(t)
		if stopped := []int64{first.recvStop(), first.recvStop(), first.recvStop()}; !slices.Equal(stopped, sessions) {
			t.Fatalf("the partition sessions %v are stopped, want %v", stopped, sessions)
		}

		first.release(sessions[0])
		first.release(sessions[1])
		ts.wantHeld(t, "while one child is not released", "[[] [2]]")
		first.release(sessions[2])
		ts.wantHeld(t, "once all are released", "[[0] []]")
	})
}

func TestNamingPartOfFamilyGetsNothing(t *testing.T) {
	withFinishedParent(t, func(t *testing.T, ts *testServer, first *reader, sessions []int64) {
		ts.mustReader(t, "t", "c", 1)
		synctest.Wait()
		first.wantNothing(sessions[0])

		first.commit(sessions[0], 0, 3)
		if got := first.recvStop(); got != sessions[1] {
			t.Errorf("after the parent's commit, partition session %d is stopped, want %d", got, sessions[1])
		}
	})
}

// The session is not told of a CommitOffset call with its ID, so it goes on waiting for the parent.
func TestChildWaitsForAcknowledgementOfParent(t *testing.T) {
	withFinishedParent(t, func(t *testing.T, ts *testServer, r *reader, sessions []int64) {
		id := ts.describeConsumer(t, "t", "c").GetPartitions()[0].GetPartitionConsumerStats().GetReadSessionId()
		wantStatus(t, success)(ts.client.CommitOffset(t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: "t", Consumer: "c", Offset: 3, ReadSessionId: id}))
		r.confirm(sessions[1], nil, nil)
		r.commit(sessions[1], 0, 1)
		ts.wantOffsets(t, "before the session has committed the parent", 3, 0, 0)

		r.commit(sessions[0], 0, 3)
		go r.discard()
		ts.wantOffsets(t, "afterwards", 3, 1, 0)
	})
}

func TestRewoundParentStaysFinishedWhileSessionsRemain(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Profile: ProfileNewest, Control: control}, func(t *testing.T, ts *testServer) {
		ts.createLineage(t, control)
		ts.commitOffsetOf(t, 0, 3)
		r := ts.splitAwareReader(t)
		ts.wantHeld(t, "before the rewind", "[[0 1 2]]")
		ts.commitOffsetOf(t, 0, 0)
		ts.findGroup(t).rebalance()
		ts.wantHeld(t, "after the rewind", "[[0 1 2]]")
		for range 3 {
			r.recvStart()
		}
		r.wantNothing(1)

		testcheck.Must(t, r.stream.CloseSend())
		synctest.Wait()
		ts.splitAwareReader(t)
		ts.wantHeld(t, "once the consumer had no session", "[[0]]")
	})
}

func TestChildrenOfEmptyPartitionAreFreeEarly(t *testing.T) {
	virtual(t, Options{Profile: ProfileMain}, func(t *testing.T, ts *testServer) {
		ts.raiseBehindBacklog(t)
		idle := ts.splitAwareReader(t)
		idle.recvStart()
		r := ts.splitAwareReader(t)
		idle.release(idle.recvStop())
		ts.wantHeld(t, "while partition 0 is unread", "[[0] []]")

		// Partitions 0 to 2 are one family, and each of the others is one.
		r.accept(0)
		r.credit(1 << 20)
		go r.discard()
		ts.wantHeld(t, "while partition 0 is read but not committed", "[[0 1 2 4 6] [3 5]]")
	})
}

func TestChildrenOfEmptiedParentAreFree(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		ts.splitAwareReader(t)
		ts.wantHeld(t, "while the parent has messages", "[[0]]")

		testcheck.Must(t, control.Expire("t"))
		want := "[[0 1 2]]"
		if profile == "" {
			want = "[[0]]"
		}
		ts.wantHeld(t, "once they are removed", want)
	})
}
