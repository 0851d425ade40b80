package consumer

import (
	"maps"
	"slices"
	"testing"

	"sqsgate/consumer/internal/topology"
)

// fiveGenerations returns a chain of partitions in which all but the last are finished. The middle ones are empty.
func fiveGenerations() topology.Map {
	return topology.Map{
		0: {End: 10, Committed: 10},
		1: {Parents: []int64{0}},
		2: {Parents: []int64{1}},
		3: {Parents: []int64{2}},
		4: {Parents: []int64{3}, Active: true},
	}
}

func TestJournalIsKeptForADistantDescendant(t *testing.T) {
	type keys struct {
		inherited  bool
		keySources []int64
	}

	for name, c := range map[string]struct {
		owners         map[int64]keys
		needed, pinned bool
	}{
		"it has no owner yet":            {nil, true, true},
		"it has yet to inherit":          {map[int64]keys{4: {}}, true, true},
		"it shares the keys":             {map[int64]keys{2: {inherited: true}, 4: {inherited: true, keySources: []int64{0}}}, true, true},
		"it shares only other keys":      {map[int64]keys{4: {inherited: true, keySources: []int64{2}}}, false, false},
		"a nearer ancestor has the keys": {map[int64]keys{1: {inherited: true}, 4: {}}, true, false},
	} {
		a := owned(fiveGenerations(), slices.Collect(maps.Keys(c.owners)), nil)
		for id, s := range c.owners {
			published := &a.owners[id].board.current
			published.inherited = s.inherited
			published.keySources = s.keySources
		}

		if got := a.journalNeeded(0); got != c.needed {
			t.Errorf("%s: journalNeeded is %t, want %t", name, got, c.needed)
		}
		if got := a.pinsJournal(0); got != c.pinned {
			t.Errorf("%s: pinsJournal is %t, want %t", name, got, c.pinned)
		}
	}
}

func TestJournalsOfAllAncestorsAreProtectedWhileAQueueOpens(t *testing.T) {
	for inherit, want := range map[bool][]int64{false: {4}, true: {0, 1, 2, 3, 4}} {
		w := newWatermarks()
		w.expect(fiveGenerations(), inherit)
		if got := slices.Sorted(maps.Keys(w.needed)); !slices.Equal(got, want) {
			t.Errorf("inherit %t: the partitions %v are protected, want %v", inherit, got, want)
		}
	}
}
