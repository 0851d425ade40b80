package topicclient

import (
	"context"
	"time"

	"sqsgate/partition"
)

const (
	// itemOverhead is the memory that a metadata item takes beside its key and value, in bytes.
	itemOverhead = 48
	// A group that has more than 1/bulkShare of the buffer leaves the last 1/reservedShare to the other groups.
	bulkShare, reservedShare = 64, 8
	// A backlog that has stored nothing for outageTime is in an outage. Its groups may then fill the whole buffer.
	outageTime = 2 * time.Second
)

func (b *buffer) weight(record *partition.Message) int64 {
	return min(record.Size()+itemOverhead*int64(len(record.Record.Metadata)), b.limit)
}

// reserve takes the room for a record. Call add afterwards.
func (b *buffer) reserve(ctx context.Context, record *partition.Message, wait bool) error {
	weight := b.weight(record)
	if err := b.yield(ctx, record.Group, weight, wait); err != nil {
		return err
	}

	switch {
	case b.room.TryAcquire(weight):
	case !wait:
		return ErrBufferFull
	case b.room.Acquire(ctx, weight) != nil:
		return withContextError(ctx, ErrBufferFull)
	}
	b.bytes.Add(weight)
	return nil
}

// yield waits while a group must leave the reserved part of the buffer to others.
func (b *buffer) yield(ctx context.Context, group string, weight int64, wait bool) error {
	needsReserve := func() bool { return b.bytes.Load()+weight > b.limit-b.limit/reservedShare }
	if !needsReserve() {
		return nil
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	for needsReserve() {
		last := b.lastOf(group)
		if last.backlog == nil || last.turn-last.backlog.entries[0].turn <= b.limit/bulkShare {
			break
		}
		untilOutage := time.Until(last.backlog.storedAt.Add(outageTime))
		if untilOutage <= 0 {
			break
		}

		if !wait || ctx.Err() != nil {
			return withContextError(ctx, ErrBufferFull)
		}
		b.awaitShrinking(ctx, time.After(untilOutage))
	}
	return nil
}

func (b *buffer) free(weight int64) {
	b.bytes.Add(-weight)
	b.room.Release(weight)
}
