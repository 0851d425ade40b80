package lease

import (
	"cmp"
	"slices"
)

// duplicates holds the offsets of messages that were dropped as duplicates. After a restart, the caller may reread the log
// for deduplication IDs. That read can start between an original and its duplicate. This list then keeps the duplicate from
// being mistaken for the original.
type duplicates struct {
	runs []duplicateRun // in offset order; those before head have expired
	head int
	// expired holds the latest ranges that have left runs, so that a search for deleted messages can still leave them out.
	expired departed
	// written is the latest write time seen, in ms. A duplicate can only affect messages that
	// were written within one deduplication window after it.
	written int64
}

// duplicateRun is the offsets [from, to), all written at the same ms.
type duplicateRun struct{ from, to, at int64 }

// add records a range of duplicates. It returns false if the oldest range was evicted to make room.
func (d *duplicates) add(from, to, at int64) bool {
	if n := len(d.runs); n > d.head {
		if last := &d.runs[n-1]; last.to == from && last.at == at {
			last.to = to
			return true
		} else if last.to > from {
			return true // already recorded
		}
	}
	if d.expired.has(from) {
		return true
	}
	full := len(d.runs)-d.head >= dedupCapacity
	if full {
		d.drop(1)
	}
	d.runs = append(d.runs, duplicateRun{from, to, at})
	return !full
}

// drop forgets the n oldest ranges of duplicates.
func (d *duplicates) drop(n int) {
	d.head += n
	if d.head > len(d.runs)/2 {
		d.runs = slices.Delete(d.runs, 0, d.head)
		d.head = 0
	}
}

// expire ends the effect of the ranges of duplicates below an offset that are at least one deduplication window older than
// the latest write time. With remember, it moves them to d.expired.
func (d *duplicates) expire(writeTime, window, below int64, remember bool) {
	d.written = max(d.written, writeTime)
	n := d.head
	for ; n < len(d.runs) && d.runs[n].at+window <= d.written && d.runs[n].to <= below; n++ {
		if remember {
			d.expired.add(span{d.runs[n].from, d.runs[n].to})
		}
	}
	d.drop(n - d.head)
}

func (d *duplicates) has(offset int64) bool {
	_, ok := slices.BinarySearchFunc(d.runs[d.head:], offset, func(r duplicateRun, o int64) int {
		if r.from <= o && o < r.to {
			return 0
		}
		return cmp.Compare(r.from, o)
	})
	return ok
}
