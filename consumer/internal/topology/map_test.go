package topology_test

import (
	"slices"
	"testing"

	"sqsgate/consumer/internal/topology"
)

// split returns a topology in which partition 0 has the children 1 and 2, and 1 has the child 3.
func split() topology.Map {
	return topology.Map{
		0: {End: 10, Committed: 5},
		1: {End: 10, Parents: []int64{0}},
		2: {End: 10, Parents: []int64{0}, Active: true},
		3: {End: 0, Parents: []int64{1}, Active: true},
	}
}

func TestFrontier(t *testing.T) {
	for name, c := range map[string]struct{ finished, want []int64 }{
		"only the root":                         {nil, []int64{0}},
		"then its children":                     {[]int64{0}, []int64{1, 2}},
		"then a grandchild":                     {[]int64{0, 1}, []int64{2, 3}},
		"a child committed ahead of its parent": {[]int64{1}, []int64{0}},
		"an active partition is never finished": {[]int64{0, 1, 2}, []int64{2, 3}},
	} {
		partitions := split()
		for _, id := range c.finished {
			partitions.RaiseCommitted(id, partitions[id].End)
		}
		if got := partitions.Frontier(); !slices.Equal(got, c.want) {
			t.Errorf("%s: the frontier is %v, want %v", name, got, c.want)
		}
	}
	partitions := split()
	delete(partitions, 0)
	if got := partitions.Frontier(); !slices.Equal(got, []int64{1, 2}) {
		t.Errorf("the frontier below a removed partition is %v, want 1 and 2", got)
	}
}

func TestMergeNeverGoesBack(t *testing.T) {
	older := topology.Map{0: {Active: true, End: 4, Committed: 2}, 4: {Active: true}}
	older.Merge(split())
	if p := older[0]; p.Active || p.End != 10 || p.Committed != 5 || p.IsNew {
		t.Errorf("partition 0 is %+v, want it as in the newer description", p)
	}
	if len(older) != 5 || !older[4].IsNew {
		t.Errorf("got %+v, want five partitions of which 4 is new", older)
	}
}

func TestRelatives(t *testing.T) {
	if got := split().Ancestors(3); !slices.Equal(got, []int64{1, 0}) {
		t.Errorf("the ancestors of 3 are %v, want 1 and 0", got)
	}
	if got := split().Children()[0]; !slices.Equal(got, []int64{1, 2}) {
		t.Errorf("the children of 0 are %v, want 1 and 2", got)
	}
}
