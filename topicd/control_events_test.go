package topicd

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func (ts *testServer) identityOf(t *testing.T, path string) TopicIdentity {
	t.Helper()
	created := ts.describe(t, path).GetSelf().GetCreatedAt()
	return TopicIdentity{PlanStep: created.GetPlanStep(), TxID: created.GetTxId()}
}

func TestOnCommit(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Profile: ProfileMain, Control: control}, func(t *testing.T, ts *testServer) {
		var got []CommitEvent
		control.OnCommit(func(e CommitEvent) { got = append(got, e) })
		ts.createLineage(t, control)
		identity := ts.identityOf(t, "t")
		event := func(partition, from, to, requested int64) CommitEvent {
			return CommitEvent{Path: "/local/t", Topic: identity, Consumer: "c", Partition: partition, Old: from, New: to, Requested: requested}
		}

		parentEnd := int64(3)
		h := ts.holdPartitions(t, &parentEnd, 0, 1)
		h.commitTo(1, 2) // also commits the skipped parent
		h.commitTo(0, 3) // changes nothing
		ts.commitOffsetOf(t, 0, 1)
		want := []CommitEvent{event(1, 0, 2, 1), event(0, 0, 3, 1), event(0, 3, 1, 0), event(1, 2, 0, 0)}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("events (-want +got):\n%s", diff)
		}
	})
}

func TestOnReadSession(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Profile: ProfileNewest, Control: control}, func(t *testing.T, ts *testServer) {
		var got []ReadSessionEvent
		control.OnReadSession(func(e ReadSessionEvent) { got = append(got, e) })
		ts.createLineage(t, control)
		ts.splitAndDescribe(t, control, 2) // partition 2 is empty, so it is finished
		identity := ts.identityOf(t, "t")
		event := func(named ...NamedPartition) ReadSessionEvent {
			return ReadSessionEvent{Path: "/local/t", Topic: identity, Consumer: "c", Reader: "reader of " + t.Name(), Partitions: named}
		}

		ts.mustReader(t, "t", "", 0)
		ts.holdPartitions(t, nil, 0, 3).commitTo(0, 3)
		ts.holdPartitions(t, nil, 4)
		ts.mustReader(t, "t", "c")
		want := []ReadSessionEvent{event(NamedPartition{0, false}, NamedPartition{3, true}), event(NamedPartition{4, false}), event()}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("events (-want +got):\n%s", diff)
		}
	})
}
