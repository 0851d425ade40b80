package topicd

import (
	"testing"
	"testing/synctest"
)

// A commit on a child commits a parent that the session started at its end, but not one that it read.
func TestCommitAncestors(t *testing.T) {
	for from, want := range map[int64]int64{0: 0, 3: 3} {
		control := NewControl()
		control.CommitAncestors()
		virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
			ts.createAuto(t, "t", scaleUp, 1, 0, "c")
			ts.fill(t, "t", 0, 3)
			if err := control.Split("t", 0); err != nil {
				t.Fatal(err)
			}
			ts.mustWriter(t, "t", "other", 1).write(1, "x")
			r, _ := ts.openReader(t, &readInit{Consumer: "c", AutoPartitioningSupport: true, TopicsReadSettings: []*topicToRead{{Path: "t"}}})
			r.credit(1 << 20)
			r.confirm(r.recvStart().GetPartitionSession().GetPartitionSessionId(), &from, nil)
			var child int64
			for child == 0 {
				if ps := r.recv().GetStartPartitionSessionRequest().GetPartitionSession(); ps.GetPartitionId() == 1 {
					child = ps.GetPartitionSessionId()
				}
			}
			r.confirm(child, nil, nil)
			r.commit(child, 0, 1)
			go func() {
				for _, err := r.stream.Recv(); err == nil; {
					_, err = r.stream.Recv()
				}
			}()
			synctest.Wait()
			if got := ts.describeConsumer(t, "t", "c").GetPartitions()[0].GetPartitionConsumerStats().GetCommittedOffset(); got != want {
				t.Errorf("read from %d, the parent is committed to %d, want %d", from, got, want)
			}
		})
	}
}
