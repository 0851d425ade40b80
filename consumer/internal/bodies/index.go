package bodies

import (
	"maps"
	"math/bits"
	"slices"
)

// blockSize is how many consecutive offsets share an entry of an index.
const blockSize = 64

// index is a set of offsets that can be listed in order without sorting them all. It maps the first offset of a block to a bitmap.
type index map[int64]uint64

func (x index) add(offset int64) {
	x[offset-offset%blockSize] |= 1 << (offset % blockSize)
}

func (x index) remove(offset int64) {
	block := offset - offset%blockSize
	x[block] &^= 1 << (offset % blockSize)
	if x[block] == 0 {
		delete(x, block)
	}
}

// blocks returns the blocks that have offsets, in ascending order.
func (x index) blocks() []int64 { return slices.Sorted(maps.Keys(x)) }

// split divides blocks so that first has the given number of offsets, or up to a block more.
func (x index) split(blocks []int64, count int) (first, rest []int64) {
	at := 0
	for ; at < len(blocks) && count > 0; at++ {
		count -= bits.OnesCount64(x[blocks[at]])
	}
	return blocks[:at], blocks[at:]
}

// offsets returns the offsets of blocks.
func (x index) offsets(blocks []int64) (offsets []int64) {
	for _, block := range blocks {
		for left := x[block]; left != 0; left &= left - 1 {
			offsets = append(offsets, block+int64(bits.TrailingZeros64(left)))
		}
	}
	return offsets
}
