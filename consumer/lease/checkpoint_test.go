package lease_test

import (
	"maps"
	"testing"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
)

var passThrough = lease.Config{FIFO: true, PassThrough: true}

// A journal can end after any op. No cursor may then be ahead of where it really was.
func TestCheckpointIsSafeAfterEachOp(t *testing.T) {
	live, replayed := lease.New(passThrough), lease.New(passThrough)
	for _, step := range []struct {
		head    int64
		cursors map[uint64]int64
	}{{10, map[uint64]int64{1: 3}}, {20, map[uint64]int64{1: 4, 2: 15}}, {30, map[uint64]int64{3: 20}}, {40, nil}} {
		live.SetCheckpoint(step.head, step.cursors)
		for _, op := range live.TakeOps(nil) {
			if err := replayed.Apply(op); err != nil {
				t.Fatal(err)
			}
			head, cursors := replayed.Checkpoint()
			for id, actual := range step.cursors {
				if at, listed := cursors[id]; listed && at > actual || !listed && head > actual {
					t.Errorf("after %+v: cursor %d is at %d, but the checkpoint is %d, %v", op, id, actual, head, cursors)
				}
			}
		}
		restored := lease.New(passThrough)
		if err := restored.Restore(live.Snapshot(nil)); err != nil {
			t.Fatal(err)
		}
		for name, m := range map[string]*lease.Machine{"replayed": replayed, "restored": restored} {
			if head, cursors := m.Checkpoint(); head != step.head || !maps.Equal(cursors, step.cursors) {
				t.Errorf("%s: %d, %v; want %+v", name, head, cursors, step)
			}
		}
	}
}

func TestDuplicatesStayUntilTheyAreReleased(t *testing.T) {
	const hour = 3_600_000
	m := lease.New(passThrough)
	load := func(offset, at int64, id int) {
		m.Step(at, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: offset, WriteTime: at, Group: number(1), Deduplication: number(id)}})
	}
	load(0, 1, 1)
	load(1, 2, 1)
	load(2, hour, 2)
	if !m.Duplicate(1) || m.CommitOffset() != 3 || m.Counts().Visible != 0 {
		t.Errorf("duplicate: %v, finished below %d, %+v", m.Duplicate(1), m.CommitOffset(), m.Counts())
	}
	m.FreeDuplicates(2)
	load(3, hour, 3)
	if m.Duplicate(1) {
		t.Error("a released duplicate is still kept")
	}
}

func TestCursorTimeLastsAsLongAsItsCursor(t *testing.T) {
	live, recovered := lease.New(passThrough), lease.New(passThrough)
	for _, step := range []struct {
		cursors, times, want map[uint64]int64
	}{
		{map[uint64]int64{1: 3, 2: 4}, map[uint64]int64{1: 1000, 2: 0, 3: 1000}, map[uint64]int64{1: 1000}},
		{map[uint64]int64{1: 5, 2: 6}, map[uint64]int64{2: 2000}, map[uint64]int64{1: 1000, 2: 2000}},
		{nil, nil, nil},
	} {
		live.SetCheckpoint(10, step.cursors)
		live.SetCursorTimes(step.times)
		for _, op := range live.TakeOps(nil) {
			testcheck.Must(t, recovered.Apply(op))
		}
		snapshot := live.Snapshot(nil)
		restored := lease.New(passThrough)
		testcheck.Must(t, restored.Restore(snapshot))
		if !maps.Equal(recovered.CursorTimes(), step.want) || !maps.Equal(restored.CursorTimes(), step.want) {
			t.Errorf("the ops give %v and the snapshot %v, want %v", recovered.CursorTimes(), restored.CursorTimes(), step.want)
		}
	}
}
