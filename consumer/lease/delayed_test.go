package lease_test

import (
	"testing"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testsize"
)

const quarter = 15 * 60 * 1000

// feed loads as many messages of a standard queue as the machine wants. One in every ready messages is
// visible, and the others are delayed.
func feed(m *lease.Machine, now, upto, ready int64) {
	for m.Cursor() < upto && m.Want(1<<30) > 0 {
		msg := lease.Message{Offset: m.Cursor(), WriteTime: now, Delay: quarter}
		if msg.Offset%ready == ready-1 {
			msg.Delay = 0
		}
		m.Step(now, lease.Input{Kind: lease.Load, Message: msg})
	}
}

// Visible messages are delivered however many delayed messages precede them, before and after a
// restart. The restart reads only the visible ones.
func TestReadyBehindDelayed(t *testing.T) {
	testsize.Large(t)
	const count, every = 600_000, 200_000
	m := lease.New(lease.Config{})
	feed(m, 1000, count, every)
	if c := m.Counts(); c.Delayed != count-3 || c.Visible != 3 {
		t.Fatalf("counts %+v", c)
	}
	m.Step(1000, lease.Input{Kind: lease.Receive, Max: 1, Visibility: 1000})
	if m.Counts().InFlight != 1 {
		t.Errorf("counts %+v after a receive", m.Counts())
	}
	ops := m.TakeOps(nil)
	again := lease.New(lease.Config{})
	for _, op := range ops {
		if err := again.Apply(op); err != nil {
			t.Fatal(err)
		}
	}
	again.Recovered(2000)
	again.StartLoading()
	loaded := 0
	for again.Cursor() < count {
		again.Step(2000, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: again.Cursor(), WriteTime: 1000}})
		loaded++
	}
	if c := again.Counts(); loaded != 3 || c.Delayed != count-3 || c.Visible != 3 {
		t.Errorf("%d messages were read, counts %+v", loaded, c)
	}
	if err := again.Check(); err != nil {
		t.Error(err)
	}
	if at, ok := again.NextTimer(); !ok || at > 1000+quarter {
		t.Errorf("next timer %d %v", at, ok)
	}
	again.Step(1000+quarter, lease.Input{Kind: lease.Tick})
	if c := again.Counts(); c.Delayed != 0 || c.Visible != count {
		t.Errorf("counts %+v after the delay", c)
	}
	if err := again.Check(); err != nil {
		t.Error(err)
	}
}

// Without memory for more delayed messages, a partition loads only as many as fit in its window.
func TestDelayedWithoutRoom(t *testing.T) {
	m := lease.New(lease.Config{Window: 5000})
	for m.Want(0) > 0 {
		m.Step(0, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: m.Cursor(), Delay: quarter}})
	}
	if m.Cursor() != 5000 || m.Want(3) != 3 {
		t.Errorf("loaded up to %d, want %d with room for 3", m.Cursor(), m.Want(3))
	}
}

// The memory per message does not depend on how many messages around it were deleted.
func TestSparseWindow(t *testing.T) {
	const count, keep = 100_000, 64
	m := lease.New(lease.Config{Window: count, MaxInFlight: count})
	for range count {
		m.Step(0, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: m.Cursor()}})
	}
	for o := range int64(count) {
		m.Step(0, lease.Input{Kind: lease.Receive, Max: 1, Visibility: 1000})
		if o%keep != 0 {
			m.Step(0, lease.Input{Kind: lease.Delete, Offset: o, Attempt: 1})
		}
	}
	if err := m.Check(); err != nil {
		t.Fatal(err)
	}
	left := m.Counts().InFlight
	if left != (count+keep-1)/keep {
		t.Fatalf("counts %+v", m.Counts())
	}
	// The last chunks are not packed yet.
	if records := m.Records(); records > left+70*64 {
		t.Errorf("room for %d records of %d messages", records, left)
	}
	m.Step(1000, lease.Input{Kind: lease.Tick})
	if c := m.Counts(); c.Visible != left {
		t.Errorf("counts %+v when the leases are over", c)
	}
}
