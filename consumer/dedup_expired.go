package consumer

import (
	"context"
	"fmt"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// repeatsExpiredID reports whether a message follows one with the same ID that has since left the window. Its owner
// will drop it. Only the part of the log that neither its sender nor the window has checked is read. The error is
// ErrUnavailable.
func (w *window) repeatsExpiredID(ctx context.Context, key lease.Hash, at position) (found bool, err error) {
	m, err := w.client.random(at.partition).At(ctx, at.offset)
	if err != nil {
		return false, fmt.Errorf("%w: reading the earlier message with this deduplication ID: %s", ErrUnavailable, err.Error())
	}
	if m == nil || m.Offset != at.offset {
		return false, nil
	}
	since := m.WriteTime - deduplicationWindow.Milliseconds() + 1
	until := time.Now().Add(ydb.TransactionSlack - deduplicationWindow).UnixMilli()
	var headers headerReader
	for _, s := range w.spansBefore(at, checkedOf(m)) {
		err := w.readSpan(ctx, s, since, func(earlier *ydb.Message) bool {
			found = earlier.WriteTime >= since && headers.deduplicationKey(w.rules, earlier) == key
			return !found && earlier.WriteTime <= until
		})
		if err != nil {
			return false, fmt.Errorf("%w: reading expired deduplication IDs of partition %d: %s", ErrUnavailable, s.partition, err.Error())
		}
		if found {
			return true, nil
		}
	}
	return false, nil
}

// spansBefore returns the messages in front of a position that are not purged, and that its sender had not checked.
func (w *window) spansBefore(at position, checked codec.Checked) (spans []span) {
	for _, id := range append(w.assignment.ancestors(at.partition), at.partition) {
		if checked.Valid && id < checked.Partition {
			continue
		}
		s := span{partition: id, from: w.markOf(id), to: coveredToEnd}
		if checked.Valid && id == checked.Partition {
			s.from = max(s.from, checked.Offset)
		}
		if id == at.partition {
			s.to = at.offset
		}
		if s.from < s.to {
			spans = append(spans, s)
		}
	}
	return spans
}
