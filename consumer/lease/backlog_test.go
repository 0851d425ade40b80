package lease_test

import (
	"slices"
	"testing"

	"sqsgate/consumer/lease"
)

// Backlog IDs are restored from ops and from a snapshot, mark nothing as a duplicate, and are dropped
// when their messages are loaded or they expire.
func TestBacklogIDs(t *testing.T) {
	const now = 1_000_000
	cfg := lease.Config{FIFO: true}
	id := func(offset int64) lease.BacklogID {
		return lease.BacklogID{Hash: lease.Hash{byte(offset + 1)}, Offset: offset, Time: now + offset}
	}
	load := func(m *lease.Machine, offset int64) {
		m.Step(now, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: offset, WriteTime: now, Group: lease.Hash{1}, Deduplication: id(offset).Hash}})
	}
	live, replayed, restored := lease.New(cfg), lease.New(cfg), lease.New(cfg)
	load(live, 0)
	live.NoteBacklog([]lease.BacklogID{id(5), id(0), id(1)})
	live.NoteBacklog([]lease.BacklogID{id(2), id(5)})
	for _, op := range live.TakeOps(nil) {
		if err := replayed.Apply(op); err != nil {
			t.Fatal(err)
		}
	}
	if err := restored.Restore(live.Snapshot(nil)); err != nil {
		t.Fatal(err)
	}
	for name, m := range map[string]*lease.Machine{"live": live, "replayed": replayed, "restored": restored} {
		want := func(checked int64, ids ...lease.BacklogID) {
			t.Helper()
			if got := m.Backlog(); !slices.Equal(got, ids) || m.CheckedUpTo() != checked {
				t.Errorf("%s: %v, checked below %d; want %v, %d", name, got, m.CheckedUpTo(), ids, checked)
			}
		}
		want(1, id(1), id(2), id(5))
		load(m, 0)
		load(m, 1)
		want(2, id(2), id(5))
		m.Step(now+300_002, lease.Input{Kind: lease.Tick})
		want(2, id(5))
	}
}

// A backlog entry holds 32-bit differences, but a partition lives for months and for billions of messages.
func TestBacklogIDsFarApart(t *testing.T) {
	m := lease.New(lease.Config{FIFO: true})
	for _, base := range []int64{1000, 1<<31 + 999, 1 << 40} {
		ids := []lease.BacklogID{{Hash: lease.Hash{1}, Offset: base, Time: base}, {Hash: lease.Hash{2}, Offset: base + 5, Time: base + 5}}
		m.Step(base, lease.Input{Kind: lease.Tick})
		m.NoteBacklog(slices.Clone(ids))
		if got := m.Backlog(); !slices.Equal(got, ids) {
			t.Errorf("the backlog is %v, want %v", got, ids)
		}
	}
}
