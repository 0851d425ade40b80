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

// A noisy tenant lacks the body of offset 100. The caller ranks a read before it reports the bodies that it has kept.
func TestReadKeepsTheBodiesBehindTheGapThatItFills(t *testing.T) {
	m := withBodies(false, slices.Repeat([]int{1}, 102)...)
	receiveOffsets(m, 0, 100)
	m.BodyEvicted(100)

	if wait, _ := m.Order()(101); wait <= 0 {
		t.Errorf("behind the gap, offset 101 has the wait %d, want it to rank last", wait)
	}

	order := m.Order()
	order(100)
	if wait, _ := order(101); wait != 0 {
		t.Errorf("with the gap filled, offset 101 has the wait %d, want 0", wait)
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

// Tenant 1 is noisy while its messages fail, so they return to its subqueue. Ten minutes later it is calm.
func TestFailingMessagesOfACalmTenantAreNotFresh(t *testing.T) {
	const failing = 200
	m := withBodies(false, slices.Repeat([]int{1}, failing)...)
	receiveOffsets(m, 0, failing)
	receiveOffsets(m, 1000, failing)
	m.Step(2000, lease.Input{Kind: lease.Tick})
	loadGroups(m, 2)

	got := receiveOffsets(m, 600_000, 20)
	if at := slices.Index(got, failing); at != 16 {
		t.Errorf("the fresh message has place %d in %v, want it after 16 retries", at, got)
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

// withUnreadRetries returns a machine at 2 s, in which the messages below count have timed out as often as given. They and
// one fresh message lack their bodies. All have the same tenant.
func withUnreadRetries(count, failures int) *lease.Machine {
	m := withBodies(false, slices.Repeat([]int{1}, count)...)
	for i := range int64(failures) {
		receiveOffsets(m, i*1000, count)
	}
	m.Step(2000, lease.Input{Kind: lease.Tick})

	loadGroups(m, 1)
	for offset := range int64(count + 1) {
		m.BodyEvicted(offset)
	}
	return m
}

func TestRetriesLeaveMostReadsToFreshMessages(t *testing.T) {
	for name, c := range map[string]struct {
		count, failures int
		want            []int64
	}{
		"failed twice":                {1, 2, []int64{0, 1, 1, 0, 1}},
		"failed once, a noisy tenant": {100, 1, []int64{0, 100, 100, 0, 100}},
		"failed once, a quiet tenant": {1, 1, []int64{0, 0, 0, 0, 0}},
	} {
		m := withUnreadRetries(c.count, c.failures)

		var got []int64
		for _, now := range []int64{2000, 3000, 31_999, 32_000, 33_000} {
			m.Step(now, lease.Input{Kind: lease.Tick})
			offset, _ := m.NextUnread()
			m.ReadTook(8000)
			got = append(got, offset)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the offsets %v are read, want %v", name, got, c.want)
		}
	}
}

func TestRetriesGetTheReadsThatNobodyElseNeeds(t *testing.T) {
	m := withUnreadRetries(2, 2)
	m.BodyRead(2)

	for want := range int64(2) {
		if offset, ok := m.NextUnread(); !ok || offset != want {
			t.Fatalf("offset %d is read (%v), want %d", offset, ok, want)
		}
		m.BodyRead(want)
	}
}

// Offsets 0 and 1 have failed twice, and offset 2 is fresh. The read of offset 0 begins at 2 s.
func TestFailingMessagesWaitOnlyForCostlyReadsInVain(t *testing.T) {
	for name, c := range map[string]struct {
		own, next int64 // how long that read and the next one take
		succeeds  bool
		want      int64 // when offset 1 is read
	}{
		"without a quota":         {own: 10, next: 10, want: 2100},
		"a slow read":             {own: 2000, next: 10, want: 10_000},
		"the next read pays":      {own: 10, next: 2000, want: 10_000},
		"an outage":               {own: 600_000, next: 10, want: 32_000},
		"the message is finished": {own: 8000, next: 8000, succeeds: true, want: 2000},
	} {
		m := withUnreadRetries(2, 2)
		m.NextUnread()
		m.ReadTook(c.own)
		m.BodyRead(0)
		m.NextUnread()
		m.ReadTook(c.next)
		if c.succeeds {
			receiveOffsets(m, 2000, 1)
			m.Step(2000, lease.Input{Kind: lease.Delete, Offset: 0, Attempt: 3})
		}

		now := int64(2000)
		for ; now < 60_000; now += 100 {
			m.Step(now, lease.Input{Kind: lease.Tick})
			if offset, _ := m.NextUnread(); offset == 1 {
				break
			}
		}
		if now != c.want {
			t.Errorf("%s: the next failing message is read at %d ms, want %d", name, now, c.want)
		}
	}
}

// withOldPoison returns a machine with two visible messages. Offset 0 has failed ten times until 10 s and lacks its body.
// Offset 1 has failed twice from the given time on.
func withOldPoison(from int64) *lease.Machine {
	m := withBodies(false, 1)
	for i := range int64(10) {
		receiveOffsets(m, i*1000, 1)
	}
	m.Step(10_000, lease.Input{Kind: lease.Tick})
	m.BodyEvicted(0)

	loadGroups(m, 2)
	receiveOffsets(m, from, 1)
	receiveOffsets(m, from+1000, 1)
	m.Step(from+2000, lease.Input{Kind: lease.Tick})
	return m
}

func TestOldPoisonYieldsToANewFailureButNotForEver(t *testing.T) {
	for from, first := range map[int64]int64{10_000: 1, 1_100_000: 0} {
		m := withOldPoison(from)

		order := m.Order()
		var waits [2]int64
		for offset := range int64(2) {
			waits[offset], _ = order(offset)
		}
		if waits[first] >= waits[1-first] {
			t.Errorf("failing from %d ms: the bodies rank %v, want offset %d first", from, waits, first)
		}

		m.BodyEvicted(1)
		if offset, _ := m.NextUnread(); offset != first {
			t.Errorf("failing from %d ms: offset %d is read, want %d", from, offset, first)
		}
	}
}

func TestQuietTenantsRetryIsReadBeforeThoseOfANoisyOne(t *testing.T) {
	const quiet = 100
	m := withBodies(false, append(slices.Repeat([]int{1}, quiet), 2)...)
	for i := range int64(2) {
		if got := receiveOffsets(m, i*1000, quiet+1); len(got) != quiet+1 {
			t.Fatalf("received %d messages", len(got))
		}
	}
	m.Step(2000, lease.Input{Kind: lease.Tick})

	for offset := range int64(quiet + 1) {
		m.BodyEvicted(offset)
	}
	if offset, _ := m.NextUnread(); offset != quiet {
		t.Errorf("offset %d is read, want %d", offset, quiet)
	}
}

func TestRetryInFlightRanksByItsLease(t *testing.T) {
	m := withBodies(false, 1)
	for i := range int64(20) {
		receiveOffsets(m, i*1000, 1)
	}

	if wait, _ := m.Order()(0); wait != 1000 {
		t.Errorf("its body is needed in %d ms, want 1000", wait)
	}
}
