package store

import (
	"bytes"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// A partition is busy if it has written at least busyMarks of the last recentMarks marks. Marks are about 1 MiB
// apart, so these are the marks of one memtable. Files for a partition with less would be small and many.
const (
	recentMarks = 32
	busyMarks   = 2
)

// busyPartitions puts the messages of heavily written partitions into tables of their own. Offsets only grow, so
// such a table overlaps no older one, and after its first compaction it moves down the levels without being
// rewritten. With any other key in it, the table would span all older messages of the partition, and its
// compaction would rewrite their keys. Each table of a flush has its own blob file, which retention can then
// delete without a rewrite.
type busyPartitions struct {
	mu     sync.Mutex
	recent []stateKey // the partitions of the last marks, most recent last
}

// note records that a partition has written another mark.
func (b *busyPartitions) note(p stateKey) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.recent = append(b.recent, p)
	b.recent = b.recent[max(0, len(b.recent)-recentMarks):]
}

// span is a pebble.SpanPolicyFunc: a table that begins at start ends where the messages of a
// busy partition next begin or end.
func (b *busyPartitions) span(start []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	marks := make(map[stateKey]int, recentMarks)
	for _, p := range b.recent {
		marks[p]++
		if marks[p] != busyMarks {
			continue
		}
		for _, part := range []uint32{p.part, p.part + 1} {
			bound := partitionKey(p.topic, kindMessage, part, "")
			if bytes.Compare(bound, start) > 0 && (end == nil || bytes.Compare(bound, end) < 0) {
				end = bound
			}
		}
	}
	return pebble.SpanPolicy{}, end, nil
}
