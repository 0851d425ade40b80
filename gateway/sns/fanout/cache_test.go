package fanout

import (
	"slices"
	"testing"
)

// Two blobs have four chunks each, and a worker has reached the second chunk.
func TestRestOfABlobInUseIsEvictedLast(t *testing.T) {
	var c cache
	var s shelf
	for i := range int64(8) {
		c.add(&s, &chunk{from: i, to: i + 1, continues: i%4 > 0, bytes: pageBytes})
	}
	c.get(&s, 1)
	c.tryReserve(0, 3*pageBytes)

	var kept []int64
	for _, k := range s.chunks {
		kept = append(kept, k.from)
	}
	if want := []int64{1, 2}; !slices.Equal(kept, want) {
		t.Errorf("the chunks %v are kept, want %v", kept, want)
	}
}
