package ledger

import (
	"reflect"
	"slices"
	"testing"
)

func TestOrderAcrossProducers(t *testing.T) {
	a, b := grouped(0, 0), other(0, 0)
	inTurn := func(s story, ids ...ID) {
		for _, id := range ids {
			s.Sending([]ID{id})
			s.Sent(id)
		}
	}

	for name, tc := range map[string]struct {
		record             func(story)
		compared, disorder int64
	}{
		"in order, although the clock steps back": {func(s story) {
			inTurn(s, a, b)
			s.receive(100, 101, a)
			s.receive(1, 2, b)
		}, 1, 0},
		"overtaken": {func(s story) {
			inTurn(s, a, b)
			s.receive(1, 2, b, a)
		}, 1, 1},
		"overtaken before the other send is acknowledged": {func(s story) {
			inTurn(s, a)
			s.Sending([]ID{b})
			s.receive(1, 2, b, a)
		}, 1, 1},
		"overtaken within a producer counts once": {func(s story) {
			inTurn(s, a, grouped(1, 0))
			s.receive(1, 2, grouped(1, 0), a)
		}, 1, 1},
		"concurrent sends": {func(s story) {
			s.Sending([]ID{b})
			inTurn(s, a)
			s.Sent(b)
			s.receive(1, 2, b, a)
		}, 0, 0},
		"an unconfirmed send may be stored late": {func(s story) {
			s.Sending([]ID{a})
			s.Unsure(a)
			inTurn(s, b)
			s.receive(1, 2, b, a)
		}, 0, 0},
		"a response that arrives after its lease": {func(s story) {
			inTurn(s, a, b)
			s.receive(32, 33, b)
			s.receive(1, 34, a)
		}, 0, 0},
		"different groups": {func(s story) {
			inTurn(s, a, other(0, 1))
			s.receive(1, 2, other(0, 1), a)
		}, 0, 0},
	} {
		s := newStory(2, 2)
		tc.record(s)
		if disorder := s.Result(true).Disorder; disorder != tc.disorder || s.Compared() != tc.compared {
			t.Errorf("%s: %d of %d are out of order, want %d of %d", name, disorder, s.Compared(), tc.disorder, tc.compared)
		}
	}
}

func TestSizeOfAMessage(t *testing.T) {
	if size := reflect.TypeFor[message]().Size(); size > 16 {
		t.Errorf("a message takes %d bytes, but the manual says 16", size)
	}
}

// Three messages are sent in turn, and a fourth send lasts throughout. In every order of arrival, exactly those of the
// three count that arrive after a later one.
func TestEveryOrderOfArrival(t *testing.T) {
	concurrent := ID{Producer: 3}
	inTurn := []ID{{Producer: 0}, {Producer: 1}, {Producer: 2}}

	for order, want := range map[[3]int]int64{{0, 1, 2}: 0, {0, 2, 1}: 1, {1, 0, 2}: 1, {1, 2, 0}: 1, {2, 0, 1}: 2, {2, 1, 0}: 2} {
		for place := range len(order) + 1 {
			s := newStory(4, 1)
			s.Sending([]ID{concurrent})
			for _, id := range inTurn {
				s.Sending([]ID{id})
				s.Sent(id)
			}
			s.Sent(concurrent)

			arrivals := slices.Insert([]ID{inTurn[order[0]], inTurn[order[1]], inTurn[order[2]]}, place, concurrent)
			s.receive(1, 2, arrivals...)
			if got := s.Result(true).Disorder; got != want {
				t.Errorf("%v: %d messages are out of order, want %d", arrivals, got, want)
			}
		}
	}
}

func TestOneResponseIsOutOfOrderInSeveralGroups(t *testing.T) {
	const groups = 3
	s := newStory(2, groups)
	var earlier, later []ID
	for group := range groups {
		earlier = append(earlier, grouped(group, group))
		later = append(later, other(group, group))
	}
	for _, batch := range [][]ID{earlier, later} {
		s.Sending(batch)
		s.send(batch...)
	}

	s.receive(1, 2, slices.Concat(later, earlier)...)
	if got := s.Result(true).Disorder; got != groups {
		t.Errorf("%d messages are out of order, want %d", got, groups)
	}
}
