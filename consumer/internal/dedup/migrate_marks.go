// This file applies the purge marks that releases up to 0.5 stored in journals. A mark is the offset below which a purge
// has removed the messages of a partition. Those releases had no purge generations, so the keys below a mark must be
// ignored.

package dedup

import (
	"maps"
	"sync/atomic"
)

// purgeMarks holds the offset below which each partition was purged. The map is replaced, and never modified.
type purgeMarks struct {
	byPartition atomic.Pointer[map[int64]int64]
}

// HasMarks reports whether any partition has a recorded purge offset; see Mark.
func (w *Window) HasMarks() bool { return w.marks.byPartition.Load() != nil }

// Mark returns the offset below which a purge has invalidated the entries of a partition.
func (w *Window) Mark(partition int64) int64 {
	marks := w.marks.byPartition.Load()
	if marks == nil {
		return 0
	}
	return (*marks)[partition]
}

// Purged reports whether an entry must be ignored, because it lies below the purge offset (Mark) of its partition.
func (w *Window) Purged(p Position) bool {
	return p.Offset < w.Mark(p.Partition)
}

// RaiseMark raises the offset below which a partition was purged, and reports whether that offset has changed.
func (w *Window) RaiseMark(partition, offset int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if offset <= w.Mark(partition) {
		return false
	}
	raised := make(map[int64]int64)
	if marks := w.marks.byPartition.Load(); marks != nil {
		maps.Copy(raised, *marks)
	}
	raised[partition] = offset
	w.marks.byPartition.Store(&raised)
	return true
}
