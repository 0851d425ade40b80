package lease_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sqsgate/consumer/lease"
)

// withBodies returns a machine that requires bodies, with one message for each of the groups; 0 = none.
func withBodies(fifo bool, groups ...int) *lease.Machine {
	m := lease.New(lease.Config{FIFO: fifo})
	m.RequireBodies()
	loadGroups(m, groups...)
	return m
}

func loadGroups(m *lease.Machine, groups ...int) {
	for _, g := range groups {
		msg := lease.Message{Offset: m.Cursor(), Delay: -1}
		if g > 0 {
			msg.Group = number(g)
		}
		m.Step(0, lease.Input{Kind: lease.Load, Message: msg})
	}
}

func receiveOffsets(m *lease.Machine, now int64, maxMessages int) (offsets []int64) {
	for _, e := range m.Step(now, lease.Input{Kind: lease.Receive, Max: maxMessages, Visibility: 1000}) {
		for _, d := range e.Deliveries {
			offsets = append(offsets, d.Offset)
		}
	}
	return offsets
}

func TestReceivePassesOverUnreadMessages(t *testing.T) {
	for fifo, want := range map[bool][2][]int64{false: {{0, 2, 4}, {1, 3}}, true: {{0}, {3, 4}}} {
		m := withBodies(fifo, 1, 1, 1, 2, 2)
		m.BodyEvicted(1)
		m.BodyEvicted(3)
		first := receiveOffsets(m, 0, 10)
		if m.Ready() || !m.AwaitsBodies() || m.Counts().Visible != 5-len(first) {
			t.Errorf("fifo %v: ready %v, awaits bodies %v, %+v", fifo, m.Ready(), m.AwaitsBodies(), m.Counts())
		}
		m.BodyRead(1)
		m.BodyRead(3)
		if second := receiveOffsets(m, 0, 10); !slices.Equal(first, want[0]) || !slices.Equal(second, want[1]) {
			t.Errorf("fifo %v: received %v and %v, want %v", fifo, first, second, want)
		}
	}
}

func TestTenantsTakeTurnsInBeingRead(t *testing.T) {
	m := withBodies(false, 1, 1, 1, 0, 2)
	receiveOffsets(m, 0, 5)
	m.Step(1000, lease.Input{Kind: lease.Tick})
	for offset := range int64(5) {
		m.BodyEvicted(offset)
	}
	var got []int64
	for range 4 {
		offset, _ := m.NextUnread()
		got = append(got, offset)
	}
	if want := []int64{0, 3, 4, 0}; !slices.Equal(got, want) {
		t.Errorf("read %v, want %v", got, want)
	}
}

// Offset 0 is a retry, so it waits for the messages that were unread before it.
func TestGroupsAreReadByOffset(t *testing.T) {
	m := withBodies(true, 1, 2, 3, 4)
	receiveOffsets(m, 0, 1)
	m.Step(1000, lease.Input{Kind: lease.Tick})
	for _, offset := range []int64{2, 0, 3, 1} {
		m.BodyEvicted(offset)
	}

	var got []int64
	for range 4 {
		offset, _ := m.NextUnread()
		m.BodyRead(offset)
		got = append(got, offset)
	}
	if want := []int64{1, 2, 0, 3}; !slices.Equal(got, want) {
		t.Errorf("read %v, want %v", got, want)
	}
}

func TestOverflowIsReadInOrder(t *testing.T) {
	m := withBodies(false, make([]int, 300)...)
	for offset := int64(299); offset >= 100; offset-- {
		m.BodyEvicted(offset)
	}
	if offset, _ := m.NextUnread(); offset != 100 {
		t.Errorf("offset %d is read first, want 100", offset)
	}
}

// Reading a message that stays undeliverable would evict the previous one, without end.
func TestHeldGroupIsNotRead(t *testing.T) {
	m := withBodies(true, 1, 2)
	m.Step(0, lease.Input{Kind: lease.Hold})
	m.Step(0, lease.Input{Kind: lease.HoldOnly, Groups: []lease.Hash{number(1)}})
	m.BodyEvicted(0)
	m.BodyEvicted(1)
	if offset, _ := m.NextUnread(); offset != 1 {
		t.Errorf("offset %d is read next, want 1", offset)
	}
}

// New messages come with their bodies. They would otherwise overtake the unread ones until those expire.
func TestNoisyTenantIsReadBeforeItsNewerMessages(t *testing.T) {
	m := withBodies(false, slices.Repeat([]int{1}, 60)...)
	m.BodyEvicted(40)
	receiveOffsets(m, 0, 45)
	if offset, ok := m.NextUnread(); !ok || offset != 40 {
		t.Errorf("offset %d is read next (%v), want 40", offset, ok)
	}
}

func TestNoisyTenantIsReadBesideItsFailingMessages(t *testing.T) {
	m := withBodies(false, slices.Repeat([]int{1}, 51)...)
	m.BodyEvicted(50)
	receiveOffsets(m, 0, 40)
	for range 2 {
		m.Step(0, lease.Input{Kind: lease.Receive, Max: 10})
		m.Step(0, lease.Input{Kind: lease.Tick})
	}
	receiveOffsets(m, 0, 1)
	if offset, ok := m.NextUnread(); !ok || offset != 50 || !m.Ready() {
		t.Errorf("offset %d is read next (%v), want 50; ready: %v", offset, ok, m.Ready())
	}
}

func TestUnreadMessagesMoveInTheOrderOfTheLog(t *testing.T) {
	const count = 200
	groups := slices.Repeat([]int{1, 2, 3, 3}, count/4)
	for _, fifo := range []bool{false, true} {
		m := withBodies(fifo, groups...)
		for offset := int64(count - 1); offset >= 0; offset-- {
			m.BodyEvicted(offset)
		}
		var moved []int64
		for _, e := range m.Step(0, lease.Input{Kind: lease.MoveOut, Max: count, Target: 7}) {
			if e.Kind == lease.Move {
				moved = append(moved, e.Offset)
			}
		}
		if len(moved) != count || !slices.IsSorted(moved) {
			t.Errorf("fifo %v: moved %v", fifo, moved)
		}
	}
}

func TestMessagesBehindOneInFlightAreSetAside(t *testing.T) {
	m := withBodies(true, 1, 2, 3)
	receiveOffsets(m, 0, 3)
	loadGroups(m, 1, 2, 3, 4, 4)
	if got := m.SetAside(); got != 4 {
		t.Errorf("%d messages are set aside, want 4", got)
	}
}

func TestReadDoesNotBeginInABlockedGroup(t *testing.T) {
	m := withBodies(true, 1, 1, 1, 2)
	receiveOffsets(m, 0, 1)
	for offset := int64(1); offset < 4; offset++ {
		m.BodyEvicted(offset)
	}
	if from, upto := m.MissingRun(3, 100); from != 3 || upto != 4 {
		t.Errorf("[%d, %d) is read, want [3, 4)", from, upto)
	}
}

func TestNoisyTenantIsNotReadWhileItCanDeliverOlderMessages(t *testing.T) {
	m := withBodies(false, slices.Repeat([]int{1}, 50)...)
	m.BodyEvicted(49)
	receiveOffsets(m, 0, 40)
	if offset, ok := m.NextUnread(); ok {
		t.Errorf("offset %d is read although its tenant can deliver older messages", offset)
	}
	if m.Queued() != 0 {
		t.Errorf("%d messages of a noisy tenant hold back the readahead", m.Queued())
	}
	receiveOffsets(m, 0, 9)
	if offset, _ := m.NextUnread(); offset != 49 {
		t.Errorf("offset %d is read next, want 49", offset)
	}
}

// The readahead waits for a backlog that did not fit into the cache, but not for redeliveries.
func TestOnlyOverflowHoldsBackTheReadahead(t *testing.T) {
	const count = 1500
	groups := make([]int, count)
	for i := range groups {
		groups[i] = i + 1
	}
	for _, fifo := range []bool{false, true} {
		for _, received := range []bool{false, true} {
			m := withBodies(fifo, groups...)
			if received {
				receiveOffsets(m, 0, count)
				m.Step(1000, lease.Input{Kind: lease.Tick})
			}
			for offset := range int64(count) {
				m.BodyEvicted(offset)
			}
			if want := m.Want(1_000_000); (want > 0) != received {
				t.Errorf("fifo %v, received %v: wants %d", fifo, received, want)
			}
		}
	}
}

func TestMissingRun(t *testing.T) {
	m := withBodies(false, make([]int, 300)...)
	for _, offset := range []int64{10, 11, 13, 100, 200, 201, 203} {
		m.BodyEvicted(offset)
	}
	m.Step(0, lease.Input{Kind: lease.Discard, Picks: []lease.Pick{{Offset: 12}}})
	for reach, want := range map[int64][2]int64{0: {200, 202}, 99: {200, 202}, 100: {100, 101}, 1000: {10, 14}} {
		if from, upto := m.MissingRun(200, reach); [2]int64{from, upto} != want {
			t.Errorf("reach %d: [%d, %d), want %v", reach, from, upto, want)
		}
	}
}

func TestOrder(t *testing.T) {
	m := withBodies(true, 1, 1, 1, 2, 2, 3)
	receiveOffsets(m, 0, 1)
	m.Step(400, lease.Input{Kind: lease.Discard, Picks: []lease.Pick{{Offset: 5}}})
	order := m.Order()
	for offset, want := range []int64{0, 0, 0, -2, 0} {
		if wait, live := order(int64(offset)); wait != want || !live {
			t.Errorf("offset %d: wait %d, live %v, want %d", offset, wait, live, want)
		}
	}
	if _, live := order(5); live {
		t.Error("a deleted message is live")
	}
}

// A large cache is ranked during several steps. Here, the predecessor of the next body returns meanwhile.
func TestOrderAcrossSteps(t *testing.T) {
	m := withBodies(true, 1, 1)
	m.Step(0, lease.Input{Kind: lease.Receive, Max: 1, Visibility: 1000})
	order := m.Order()
	order(0)

	m.Step(2000, lease.Input{Kind: lease.Tick})
	if m.Counts().InFlight != 0 {
		t.Fatal("the lease has not expired")
	}
	if wait, live := order(1); wait != 0 || !live {
		t.Errorf("wait %d, live %v, want 0", wait, live)
	}
}

// The first message of each group is deliverable, and counts towards no limit.
func TestSlowGroupsKeepOnlyPartOfTheCache(t *testing.T) {
	tenGroups := []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}
	for name, c := range map[string]struct {
		groups      []int // in turn, for 200 messages
		room, front int64
		from, upto  int64 // the offsets that rank last
	}{
		"one group":                {[]int{1}, 150, 0, 1 + 30, 200},
		"one group, a small cache": {[]int{1}, 30, 0, 1 + 20, 200},
		"groups behind the read":   {tenGroups, 150, 180, 10 + 100, 180},
		"groups at the read":       {tenGroups, 150, 0, 0, 0},
	} {
		m := withBodies(true, slices.Repeat(c.groups, 200/len(c.groups))...)
		order := m.OrderWithin(c.room, c.front)
		for offset := range int64(200) {
			wait, _ := order(offset)
			if last := c.from <= offset && offset < c.upto; (wait > 0) != last {
				t.Fatalf("%s: offset %d has the wait %d, want only [%d, %d) to rank last", name, offset, wait, c.from, c.upto)
			}
		}
	}
}

// Whatever is evicted, a receive delivers only messages with bodies and keeps the order of FIFO groups. Reading what
// NextUnread names lets the queue drain.
func TestRandomEvictions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fifo := rapid.Bool().Draw(t, "fifo")
		m := withBodies(fifo)
		var now int64
		var groups []int
		evicted := make(map[int64]bool)
		finished := make(map[int64]bool)
		receive := func(maxMessages int, visibility int64, finish bool) {
			var deliveries []lease.Delivery
			for _, e := range m.Step(now, lease.Input{Kind: lease.Receive, Max: maxMessages, Visibility: visibility}) {
				deliveries = append(deliveries, e.Deliveries...)
			}
			seen := make(map[int64]bool)
			for _, d := range deliveries {
				if evicted[d.Offset] || finished[d.Offset] {
					t.Fatalf("delivered offset %d, evicted %v", d.Offset, evicted[d.Offset])
				}
				seen[d.Offset] = true
				for earlier := range d.Offset {
					if fifo && groups[earlier] == groups[d.Offset] && !finished[earlier] && !seen[earlier] {
						t.Fatalf("offset %d overtook offset %d", d.Offset, earlier)
					}
				}
				if finish {
					m.Step(now, lease.Input{Kind: lease.Delete, Offset: d.Offset, Attempt: d.Receives})
					finished[d.Offset] = true
				}
			}
		}
		read := func() {
			if offset, ok := m.NextUnread(); ok {
				m.BodyRead(offset)
				delete(evicted, offset)
				if !m.Ready() {
					t.Fatalf("offset %d was read, but nothing is deliverable", offset)
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"load": func(t *rapid.T) {
				more := slices.Repeat([]int{rapid.IntRange(0, 3).Draw(t, "group")}, rapid.IntRange(1, 40).Draw(t, "count"))
				groups = append(groups, more...)
				loadGroups(m, more...)
			},
			"evict": func(t *rapid.T) {
				from := rapid.Int64Range(0, m.Cursor()).Draw(t, "from")
				for offset := from; offset < min(m.Cursor(), from+20); offset++ {
					m.BodyEvicted(offset)
					evicted[offset] = true
				}
			},
			"read":   func(*rapid.T) { read() },
			"finish": func(*rapid.T) { receive(10, 1000, true) },
			"fail":   func(t *rapid.T) { receive(40, rapid.SampledFrom([]int64{0, 1000}).Draw(t, "visibility"), false) },
			"wait":   func(*rapid.T) { now += 600 },
			"move": func(*rapid.T) {
				for _, e := range m.Step(now, lease.Input{Kind: lease.MoveOut, Max: 3, Target: 7}) {
					if e.Kind == lease.Move {
						finished[e.Offset] = true
					}
				}
				m.Step(now, lease.Input{Kind: lease.Moved, Sequence: m.LastMove()})
			},
			"": func(t *rapid.T) {
				if err := m.Check(); err != nil {
					t.Fatal(err)
				}
			},
		})
		now += 1000
		for range len(groups) + 1 {
			read()
			receive(10, 1000, true)
		}
		if len(finished) != len(groups) {
			t.Fatalf("%d of %d messages were finished", len(finished), len(groups))
		}
	})
}
