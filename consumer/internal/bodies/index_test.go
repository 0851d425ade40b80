package bodies

import (
	"maps"
	"slices"
	"testing"

	"sqsgate/internal/ydb"
)

// Each round fills the gaps of the last one, out of order, and then removes enough to pack or empty the blocks.
func TestIndexAgreesWithAMap(t *testing.T) {
	const offsets = 3 * blockSize
	var x index
	want := make(map[int64]entry)

	for round, keepEvery := range []int64{2, 20, 100, 7, offsets} {
		for i := range int64(offsets) {
			e := entry{Message: &ydb.Message{Offset: i * 37 % offsets}, bytes: int64(round)}
			x.put(e)
			want[e.Offset] = e
		}
		for offset := range int64(offsets) {
			if offset%keepEvery != 0 {
				x.remove(offset)
				delete(want, offset)
			}
		}

		for offset := range int64(offsets) {
			if got, _ := x.get(offset); got != want[offset] {
				t.Fatalf("round %d: offset %d has %+v, want %+v", round, offset, got, want[offset])
			}
		}
		if got := x.offsets(x.blocks()); x.count != len(want) || !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
			t.Fatalf("round %d: the index counts %d entries, and lists %v", round, x.count, got)
		}
		for _, b := range x.byFirst {
			if live := len(x.offsets([]int64{b.first})); len(b.entries) > live*sparseRatio {
				t.Errorf("round %d: a block has %d slots for %d entries", round, len(b.entries), live)
			}
		}
	}
}

func TestIndexHasNoNegativeOffsets(t *testing.T) {
	var x index
	x.put(entry{Message: new(ydb.Message)})
	if _, found := x.get(-1); found {
		t.Error("the index has the offset -1")
	}
}
