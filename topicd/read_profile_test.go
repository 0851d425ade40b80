package topicd

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

func TestOldestPartitionIsServedFirst(t *testing.T) {
	for profile, want := range map[Profile]string{"": "[1 2 1 2 2]", ProfileNewest: "[2 2 2 1 1]"} {
		virtual(t, Options{Profile: profile}, func(t *testing.T, ts *testServer) {
			ts.createTopic(t, "t", 2, "c")
			ts.fill(t, "t", 1, 3)
			testcheck.Sleep(time.Second)
			ts.fill(t, "t", 0, 2)
			r := ts.mustReader(t, "t", "c")
			r.accept(0)
			r.accept(1)
			synctest.Wait()

			var sessions []int64
			r.credit(1)
			for range 5 {
				response := r.recv().GetReadResponse()
				sessions = append(sessions, response.GetPartitionData()[0].GetPartitionSessionId())
				r.credit(response.GetBytesSize())
			}
			if got := fmt.Sprint(sessions); got != want {
				t.Errorf("profile %q: the partition sessions are served in the order %s, want %s", profile, got, want)
			}
		})
	}
}

func TestRestartedPartitionForgetsItsByteCounts(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		ts.holdPartitions(t, nil, 0).credit(1 << 20)
		synctest.Wait()
		control.RestartPartition("t", 0, false)

		p := ts.describeConsumer(t, "t", "c").GetPartitions()[0]
		written := p.GetPartitionStats().GetBytesWritten().GetPerDay()
		read := p.GetPartitionConsumerStats().GetBytesRead().GetPerDay()
		if kept := profile == ""; (written > 0) != kept || (read > 0) != kept {
			t.Errorf("after a restart, %d bytes count as written and %d as read", written, read)
		}
	})
}

func TestCommitOfStartResponseIsNotAcknowledged(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		r := ts.mustReader(t, "t", "c", 0)
		session := r.recvStart().GetPartitionSession().GetPartitionSessionId()
		r.confirm(session, new(int64(1)), new(int64(1)))
		ts.wantOffsets(t, "after the start", 1, 0, 0)

		r.commit(session, 1, 2)
		want := int64(2)
		if profile == "" {
			want = 1
		}
		if got := r.recvCommitted(); got != want {
			t.Errorf("the first acknowledgement is for offset %d, want %d", got, want)
		}
	})
}

func TestFirstCommitOfChildIsLostWithItsSession(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		ts.commitOffsetOf(t, 0, 3)
		h := ts.holdPartitions(t, nil, 1)
		h.commit(h.sessions[1], 0, 1)
		testcheck.Elapse(transactionDelay / 2)
		testcheck.Must(t, h.stream.CloseSend())

		want := int64(0)
		if profile == "" || profile == Profile244 {
			want = 1
		}
		ts.wantOffsets(t, "after the session has ended", 3, want, 0)
	})
}
