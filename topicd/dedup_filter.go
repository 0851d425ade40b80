package topicd

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"sqsgate/topicd/store"
)

const (
	// idsPerWord is the load of a filter: 4 bytes for each ID, and 3 false positives in 10,000 lookups.
	idsPerWord = 2
	// A generation is sized for twice the IDs of the previous one, within these bounds.
	minGeneration, maxGeneration = 64, 1 << 15
	// generationMs is how long a generation takes new IDs, and so how long it can keep expired ones.
	generationMs = 60_000
)

// dedupFilter tells which deduplication IDs a partition has certainly not written within the window. The IDs and
// their times are only in the store, which is read for all others. Guarded by the partition's wmu.
type dedupFilter struct {
	loaded      bool
	generations []idGeneration // oldest first
	count       int            // of the IDs in the generations
	// The store still has about this many IDs of dropped generations, all written at or before horizon.
	dropped int
	horizon int64 // Unix milliseconds
}

// idGeneration is a Bloom filter of the IDs of a period. All bits of an ID are in one word.
type idGeneration struct {
	words       []uint64
	count       int
	first, last int64 // write times, Unix milliseconds
}

func newGeneration(ids int, ms int64) idGeneration {
	return idGeneration{words: make([]uint64, ids/idsPerWord+1), first: ms, last: ms}
}

// word returns the word of an ID, which is a hash already.
func (g *idGeneration) word(id store.DedupID) *uint64 {
	i, _ := bits.Mul64(binary.BigEndian.Uint64(id[:]), uint64(len(g.words)))
	return &g.words[i]
}

func bitsOf(id store.DedupID) (mask uint64) {
	for _, b := range id[8:] {
		mask |= 1 << (b % 64)
	}
	return mask
}

// mayHave reports whether the ID may have been written within the window.
func (f *dedupFilter) mayHave(id store.DedupID) bool {
	mask := bitsOf(id)
	for i := range f.generations {
		if *f.generations[i].word(id)&mask == mask {
			return true
		}
	}
	return false
}

func (f *dedupFilter) add(id store.DedupID, ms int64) {
	if len(f.generations) == 0 {
		f.generations = append(f.generations, newGeneration(minGeneration, ms))
	}
	g := &f.generations[len(f.generations)-1]
	if g.count >= len(g.words)*idsPerWord || ms-g.first >= generationMs {
		f.generations = append(f.generations, newGeneration(min(max(2*g.count, minGeneration), maxGeneration), ms))
		g = &f.generations[len(f.generations)-1]
	}
	*g.word(id) |= bitsOf(id)
	g.count++
	g.last = max(g.last, ms)
	f.count++
}

// trim drops the generations that have left the window, or without which maxDedupIDs remain.
func (f *dedupFilter) trim(now int64) {
	for len(f.generations) > 0 {
		g := &f.generations[0]
		if !expiredID(g.last, now) && f.count-g.count < maxDedupIDs {
			return
		}
		f.count -= g.count
		f.dropped += g.count
		f.horizon = max(f.horizon, g.last)
		f.generations = slices.Delete(f.generations, 0, 1)
	}
}

// sweepDue reports whether enough IDs were dropped to pay for a scan of all stored IDs.
func (f *dedupFilter) sweepDue() bool { return f.dropped > f.count/2 }
