package lease_test

import (
	"testing"

	"sqsgate/consumer/lease"
)

func TestWant(t *testing.T) {
	fill := func(m *lease.Machine, n int, group func(int) lease.Hash) {
		for range n {
			o := m.Cursor()
			m.Step(0, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: o, Delay: -1, Group: group(int(o))}})
		}
	}
	one := func(int) lease.Hash { return lease.Hash{} }

	m := lease.New(lease.Config{Window: 3000})
	check := func(when string, want int) {
		t.Helper()
		if got := m.Want(0); got != want {
			t.Errorf("%s: wants %d, want %d", when, got, want)
		}
	}
	check("standard, empty", 2000)
	fill(m, 999, one)
	check("not enough yet", 1001)
	fill(m, 1, one)
	check("enough", 0)
	m.Reserve(100)
	check("a reserve", 1200)
	m.Reserve(5000)
	check("a reserve beyond the window", 2000)
	m.Reserve(0)
	m.Step(0, lease.Input{Kind: lease.Receive, Max: 400, Visibility: 1000})
	check("600 left", 1400)
	fill(m, 1400, one)
	m.Step(0, lease.Input{Kind: lease.Receive, Max: 900, Visibility: 1000})
	check("1100 left", 0)
	m.Step(0, lease.Input{Kind: lease.Receive, Max: 700, Visibility: 1000})
	check("400 left", 600) // the window has no more room

	m = lease.New(lease.Config{FIFO: true, Window: 1500})
	check("FIFO, empty", 1500)
	fill(m, 600, one)
	check("a ready group", 900)
	m.Step(0, lease.Input{Kind: lease.Receive, Max: 1, Visibility: 1000})
	check("the only group is blocked", 900)
	fill(m, 900, one)
	check("window full", 0)
	m.Step(0, lease.Input{Kind: lease.Delete, Offset: 0, Attempt: 1})
	check("a group is ready again", 0)
}

// After a restart, 600 pending moves are announced in order.
func TestBacklogOfMoves(t *testing.T) {
	cfg := lease.Config{MaxReceives: 1}
	m := lease.New(cfg)
	load := func() {
		for range 600 {
			m.Step(0, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: m.Cursor(), Delay: -1}})
		}
	}
	load()
	m.Step(0, lease.Input{Kind: lease.Receive, Max: 600})
	moves := 0
	for steps := 0; moves < 600; steps++ {
		for _, e := range m.Step(0, lease.Input{Kind: lease.Receive, Max: 1}) {
			if e.Kind == lease.Move {
				moves++
			}
		}
		if steps > 3 {
			t.Fatalf("%d moves after %d steps", moves, steps)
		}
	}
	ops := m.TakeOps(nil)
	m = lease.New(cfg)
	for _, op := range ops {
		if err := m.Apply(op); err != nil {
			t.Fatal(err)
		}
	}
	m.Recovered(0)
	if got := m.Want(0); got != 2000 {
		t.Errorf("wants %d with moves not announced", got)
	}
	var sequence uint64
	for m.Cursor() < 600 {
		for _, e := range m.Step(0, lease.Input{Kind: lease.Load, Message: lease.Message{Offset: m.Cursor()}}) {
			if e.Kind != lease.Move || e.Sequence != sequence+1 {
				t.Fatalf("effect %+v after sequence %d", e, sequence)
			}
			sequence = e.Sequence
		}
	}
	if sequence != 600 {
		t.Errorf("announced up to %d", sequence)
	}
	m.Step(0, lease.Input{Kind: lease.Moved, Sequence: 599})
	if got := m.CommitOffset(); got != 599 {
		t.Errorf("commit offset %d, want 599", got)
	}
}

// A move that began before a restart resumes even if a full window of messages precedes its own, which
// happens when one read was larger than the window.
func TestMoveBehindAFullWindow(t *testing.T) {
	for name, cfg := range map[string]lease.Config{
		"standard": {MaxReceives: 1, Window: 3000},
		"FIFO":     {MaxReceives: 1, Window: 3000, FIFO: true},
	} {
		t.Run(name, func(t *testing.T) {
			const count, lost = 5000, 4990
			load := func(m *lease.Machine) (moves int) {
				o := m.Cursor()
				msg := lease.Message{Offset: o, Delay: -1, Group: lease.Hash{byte(o), byte(o >> 8)}}
				for _, e := range m.Step(0, lease.Input{Kind: lease.Load, Message: msg}) {
					if e.Kind == lease.Move {
						moves++
					}
				}
				return moves
			}
			m := lease.New(cfg)
			for range count {
				load(m)
			}
			m.Step(0, lease.Input{Kind: lease.Receive, Max: count, Visibility: 1000})
			m.Step(0, lease.Input{Kind: lease.Visibility, Offset: lost, Attempt: 1})
			m.Step(0, lease.Input{Kind: lease.Receive, Max: 1, Visibility: 1000})
			if c := m.Counts(); c.Moving != 1 || c.InFlight != count-1 {
				t.Fatalf("counts %+v", c)
			}

			again := lease.New(cfg)
			for _, op := range m.TakeOps(nil) {
				if err := again.Apply(op); err != nil {
					t.Fatal(err)
				}
			}
			again.Recovered(0)
			moves := 0
			for again.Cursor() < count && again.Want(0) > 0 {
				moves += load(again)
			}
			if moves != 1 || again.Cursor() != lost+1 {
				t.Errorf("%d moves with %d messages loaded, want 1 with %d", moves, again.Cursor(), lost+1)
			}
		})
	}
}
