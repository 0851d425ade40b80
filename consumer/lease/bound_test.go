package lease_test

import (
	"slices"
	"testing"

	"sqsgate/consumer/lease"
)

// rejectMoves runs a round of a move task whose target rejects everything, and returns the offsets that it has tried.
func rejectMoves(m *lease.Machine, now int64, maxMessages int) (offsets []int64) {
	effects := m.Step(now, lease.Input{Kind: lease.MoveOut, Max: maxMessages, Target: 1, Upto: m.Cursor()})
	for _, e := range effects {
		if e.Kind == lease.Move {
			offsets = append(offsets, e.Offset)
		}
	}

	for _, offset := range offsets {
		m.Step(now, lease.Input{Kind: lease.Unmovable, Offset: offset, Visibility: 1000})
	}
	m.Step(now, lease.Input{Kind: lease.Moved, Sequence: m.LastMove()})
	m.Step(now+1000, lease.Input{Kind: lease.Tick})
	return offsets
}

func TestRejectedMessagesHoldUpNoOthers(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		m := withBodies(fifo, 1, 2, 3)
		tried := rejectMoves(m, 0, 2)
		if c := m.CensusBelow(3); c.Visible != 1 || c.Delayed != 2 {
			t.Errorf("fifo %v: the census is %+v, want one untried message and two rejected ones", fifo, c)
		}

		for round := int64(1); round <= 3; round++ {
			tried = append(tried, rejectMoves(m, round*1000, 2)...)
		}
		if !slices.Equal(tried, []int64{0, 1, 2, 0, 1, 2, 0, 1}) {
			t.Errorf("fifo %v: tried %v, want the messages in turn", fifo, tried)
		}
		if m.Queued() != 0 {
			t.Errorf("fifo %v: %d rejected messages count as queued", fifo, m.Queued())
		}
	}
}

func TestReleasedMessageCountsAsUntried(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		m := lease.New(lease.Config{FIFO: fifo, Delay: 900_000})
		loadGroups(m, 1, 2)
		m.Step(0, lease.Input{Kind: lease.ReleasePicks, Picks: []lease.Pick{{Offset: 0}, {Offset: 1}}})

		rejectMoves(m, 0, 1)
		if c := m.CensusBelow(2); c.Visible != 1 || c.Delayed != 1 {
			t.Errorf("fifo %v: the census is %+v, want one untried message and one rejected one", fifo, c)
		}
	}
}
