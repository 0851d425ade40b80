package fanout

import (
	"slices"
	"testing"
)

func TestEveryOtherTurnGoesToTheNearestRequest(t *testing.T) {
	c := catchUp{requests: []*reread{{offset: 900, failing: true}, {offset: 10}, {offset: 800}, {offset: 20}}}
	var got []int
	for turn := 1; turn <= 4; turn++ {
		got = append(got, c.choose(turn))
	}
	if want := []int{2, 1, 2, 0}; !slices.Equal(got, want) {
		t.Errorf("the turns go to %v, want %v", got, want)
	}
}
