package shard

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
	"strings"
)

// Max is the highest number of shards of a queue.
const Max = 16

// OfKey returns which of n shards contains a key.
func OfKey(key [16]byte, n int) int { return at(prefix(key[:]), n) }

// OfRange returns which of n shards contains the keys of a partition, or false if they span several.
// An empty bound is open.
func OfRange(from, to []byte, n int) (int, bool) {
	// Servers round the bounds of equal ranges, which changes a prefix by less than this.
	const margin = 2
	first, last := prefix(from), prefix(to)
	if len(to) == 0 {
		last = math.MaxUint64
	}
	shard := at(min(first, math.MaxUint64-margin)+margin, n)
	return shard, at(max(last, margin)-margin, n) <= shard
}

// prefix returns the first 64 bits of a key that is padded with zeros.
func prefix(key []byte) uint64 {
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}

func at(prefix uint64, n int) int {
	shard, _ := bits.Mul64(prefix, uint64(n))
	return int(shard)
}

// Name returns the name of one of the n shards of a queue. A queue with one shard keeps its name.
func Name(queue string, shard, n int) string {
	if n <= 1 {
		return queue
	}
	return queue + "#" + strconv.Itoa(shard) + "/" + strconv.Itoa(n)
}

// ParseName is the inverse of Name. Any other text is a queue with one shard.
func ParseName(name string) (queue string, shard, n int) {
	queue, suffix, found := strings.CutLast(name, "#")
	if !found {
		return name, 0, 1
	}
	index, count, _ := strings.Cut(suffix, "/")
	shard, indexErr := strconv.Atoi(index)
	n, countErr := strconv.Atoi(count)
	inRange := shard >= 0 && shard < n && n <= Max
	if indexErr != nil || countErr != nil || !inRange {
		return name, 0, 1
	}
	return queue, shard, n
}
