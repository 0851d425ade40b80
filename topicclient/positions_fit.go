package topicclient

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	topicapi "sqsgate/internal/ydb"
)

// fit makes a position's offset and time agree with the messages that its partition has now.
func (r *Reader) fit(ctx context.Context, p Position) (Position, error) {
	if p.Next == 0 {
		return p, nil
	}
	source := topicapi.SourceOf(r.topics, r.topic, p.Partition)
	end, err := source.End(ctx)
	if err != nil {
		return p, err
	}
	if !p.hasTime() {
		return withTime(ctx, source, p, end)
	}

	next, err := lowerToTime(ctx, source, min(p.Next, end), p.WrittenAt)
	if err != nil {
		return p, err
	}
	if next < p.Next {
		r.warn("the server was restored; reading on after the last handled message that it still has",
			slog.Int64("partition", p.Partition), slog.Int64("position", next))
	}
	p.Next = next
	return p, nil
}

// withTime gives a position the write time of the message before it.
func withTime(ctx context.Context, source topicapi.Source, p Position, end int64) (Position, error) {
	if p.Next > end {
		return p, fmt.Errorf("%w: partition %d has the position %d without a time, but ends at %d; "+
			"if the topic was recreated, delete the positions without a time; "+
			"after a restore of the server, lower them to the ends that their partitions have in the backup",
			ErrPosition, p.Partition, p.Next, end)
	}
	writtenAt, err := writeTime(ctx, source, p.Next-1)
	if err != nil {
		return p, err
	}
	if writtenAt.IsZero() {
		writtenAt = afterRemovedMessages()
	}
	p.WrittenAt = writtenAt
	return p, nil
}

// afterRemovedMessages returns a time for a position that follows a removed message, whose own time is unknown, but
// earlier.
func afterRemovedMessages() time.Time { return time.Now().Truncate(time.Millisecond) }

// lowerToTime returns the first offset below next whose message was written after t, or else next. There is such a
// message only after a restore. Only topicd can be restored, and its write times rise with the offsets.
func lowerToTime(ctx context.Context, source topicapi.Source, next int64, t time.Time) (int64, error) {
	// This is a binary search that tries the last message first, because that normally ends it.
	low := int64(0)
	for offset := next - 1; low < next; offset = low + (next-low)/2 {
		writtenAt, err := writeTime(ctx, source, offset)
		if err != nil {
			return 0, err
		}
		if writtenAt.After(t) {
			next = offset
		} else {
			low = offset + 1
		}
	}
	return next, nil
}

// writeTime returns the write time of a message, or the zero time if the topic has removed it.
func writeTime(ctx context.Context, source topicapi.Source, offset int64) (time.Time, error) {
	m, found, err := source.At(ctx, offset)
	if err != nil || !found || m.Offset != offset {
		return time.Time{}, err
	}
	return time.UnixMilli(m.WriteTime), nil
}
