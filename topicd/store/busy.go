package store

import (
	"bytes"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// maxBusy is how many partitions have tables of their own.
const maxBusy = 16

// busyPartitions puts the messages of heavily written partitions into tables of their own. Offsets only grow, so
// such a table overlaps no older one, and after its first compaction it moves down the levels without being
// rewritten. With any other key in it, the table would span all older messages of the partition, and its
// compaction would rewrite them.
type busyPartitions struct {
	mu     sync.Mutex
	recent []stateKey // most recent last
}

// note records that a partition has written another mark.
func (b *busyPartitions) note(p stateKey) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.recent = append(slices.DeleteFunc(b.recent, func(o stateKey) bool { return o == p }), p)
	b.recent = b.recent[max(0, len(b.recent)-maxBusy):]
}

// span is a pebble.SpanPolicyFunc: a table that begins at start ends where the messages of a
// busy partition next begin or end.
func (b *busyPartitions) span(start []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.recent {
		for _, part := range []uint32{p.part, p.part + 1} {
			bound := partitionKey(p.topic, kindMessage, part, "")
			if bytes.Compare(bound, start) > 0 && (end == nil || bytes.Compare(bound, end) < 0) {
				end = bound
			}
		}
	}
	return pebble.SpanPolicy{}, end, nil
}
