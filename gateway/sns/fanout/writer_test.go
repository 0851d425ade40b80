package fanout

import "testing"

// A retry finds an earlier write only under the same key, so the keys are a stored format.
func TestLaneKeys(t *testing.T) {
	for _, tt := range []struct {
		size                  int
		blocks, withoutBlocks string
	}{
		{0, "7/896", "7/896"},
		{4 << 10, "7/896", "7/896"},
		{4<<10 + 1, "7/960", "7/1023"},
		{8 << 10, "7/960", "7/1023"},
		{20_000, "7/1008", "7/1023"},
		{256 << 10, "7/1022", "7/1023"},
		{256<<10 + 1, "7/1023", "7/1023"},
		{60 << 20, "7/1023", "7/1023"},
	} {
		for blocks, want := range map[bool]string{true: tt.blocks, false: tt.withoutBlocks} {
			w := laneWriter{partition: 7, blocks: blocks}
			if got := w.numbered(&step{offset: 1023, size: tt.size}, "").Key; got != want {
				t.Errorf("%d bytes, blocks %v: the key is %s, want %s", tt.size, blocks, got, want)
			}
		}
	}
}
