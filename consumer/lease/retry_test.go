package lease_test

import (
	"slices"
	"testing"

	"sqsgate/consumer/lease"
)

func TestRetriesAreNotQueued(t *testing.T) {
	for _, fifo := range []bool{false, true} {
		m := withBodies(fifo, slices.Repeat([]int{0}, 3000)...)
		receiveOffsets(m, 0, 3000)
		m.Step(1000, lease.Input{Kind: lease.Tick})
		if !m.Ready() || m.Queued() != 0 || m.Want(0) == 0 {
			t.Errorf("fifo %v: ready %v, %d queued, wants %d", fifo, m.Ready(), m.Queued(), m.Want(0))
		}
	}
}

func TestFailingMessagesGetAFifthOfTheDeliveries(t *testing.T) {
	for _, failing := range []int64{9, 100} {
		m := withBodies(false, make([]int, 3000)...)
		failures := 0
		for round := range 300 {
			for _, offset := range receiveOffsets(m, 0, 10) {
				if offset >= failing {
					continue
				}
				m.Step(0, lease.Input{Kind: lease.Visibility, Offset: offset, Attempt: 1})
				if round >= 200 {
					failures++
				}
			}
		}
		if failures != 200 {
			t.Errorf("%d failing messages got %d of the last 1000 deliveries, want 200", failing, failures)
		}
	}
}

// In group 1 the first message keeps failing, and group 2 lacks the body of its second.
func TestBodiesOfStalledGroupsRankLast(t *testing.T) {
	m := withBodies(true, 1)
	receiveOffsets(m, 0, 1)
	receiveOffsets(m, 1000, 1)
	loadGroups(m, 1, 2, 2, 2, 3, 3)
	m.BodyEvicted(3)

	var last []int64
	order := m.Order()
	for _, offset := range []int64{0, 1, 2, 4, 5, 6} {
		if wait, _ := order(offset); wait > 0 {
			last = append(last, offset)
		}
	}
	if want := []int64{1, 4}; !slices.Equal(last, want) {
		t.Errorf("the offsets %v rank last, want %v", last, want)
	}
}

// Tenant 1 becomes noisy, and all messages of tenant 2 fail.
func TestFailingTenantDoesNotStarveANoisyOne(t *testing.T) {
	m := withBodies(false, slices.Concat(slices.Repeat([]int{2}, 20), slices.Repeat([]int{1}, 500))...)
	for range 100 {
		for _, offset := range receiveOffsets(m, 0, 10) {
			if offset < 20 {
				m.Step(0, lease.Input{Kind: lease.Visibility, Offset: offset, Attempt: 1})
			}
		}
	}
	if got := m.Counts().InFlight; got != 500 {
		t.Errorf("the noisy tenant got %d messages, want 500", got)
	}
}

func TestFailingMessagesShareOneTurnInBeingRead(t *testing.T) {
	m := withBodies(false, 1, 1, 2, 3)
	receiveOffsets(m, 0, 4)
	receiveOffsets(m, 1000, 4)
	m.Step(2000, lease.Input{Kind: lease.Tick})
	loadGroups(m, 1)
	for offset := range int64(5) {
		m.BodyEvicted(offset)
	}

	first, _ := m.NextUnread()
	second, _ := m.NextUnread()
	if first != 0 || second != 4 {
		t.Errorf("the offsets %d and %d are read, want 0 and 4", first, second)
	}
}
