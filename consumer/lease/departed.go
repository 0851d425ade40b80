package lease

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// FirstUpgradedMove is the move sequence number from which snapshots record the offsets of moved messages. Only
// releases up to 0.3 used lower numbers.
const FirstUpgradedMove = 1 << 59

// maxDepartedRuns bounds the remembered offset ranges of each kind. The lowest ranges are dropped first.
const maxDepartedRuns = 4096

// departed holds the offset ranges of messages that were moved to another queue or dropped as duplicates, so that a search
// for deleted messages can leave them out. The ranges are sorted and never adjacent.
type departed []span

// search returns the index of the first range that ends at or above an offset.
func (d *departed) search(offset int64) int {
	i, _ := slices.BinarySearchFunc(*d, offset, func(s span, offset int64) int { return cmp.Compare(s.to, offset) })
	return i
}

func (d *departed) has(offset int64) bool {
	i := d.search(offset + 1)
	return i < len(*d) && (*d)[i].from <= offset
}

// mayHaveDropped reports whether the offset may have been evicted from the list because of maxDepartedRuns. A nearly full
// list counts as full, because merging adjacent ranges can have shortened the list since the eviction.
func (d *departed) mayHaveDropped(offset int64) bool {
	const nearlyFull = maxDepartedRuns - maxDepartedRuns/16
	return len(*d) >= nearlyFull && offset < (*d)[0].from
}

func (d *departed) add(run span) {
	runs := *d
	i := d.search(run.from)
	j := i
	for ; j < len(runs) && runs[j].from <= run.to; j++ {
		run = span{min(run.from, runs[j].from), max(run.to, runs[j].to)}
	}
	runs = slices.Replace(runs, i, j, run)
	*d = runs[max(0, len(runs)-maxDepartedRuns):]
}

// forget drops the ranges below the offset at which the log begins.
func (d *departed) forget(start int64) {
	if i := d.search(start + 1); i > 0 {
		*d = slices.Clone((*d)[i:])
	}
}

// appendRuns encodes ascending offset ranges that begin at or above base.
func appendRuns(dst []byte, runs []span, base int64) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(runs)))
	for _, r := range runs {
		dst = binary.AppendUvarint(dst, uint64(r.from-base))
		dst = binary.AppendUvarint(dst, uint64(r.to-r.from))
		base = r.to
	}
	return dst
}
