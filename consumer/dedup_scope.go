package consumer

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/consumer/internal/dedup"
)

// The key of a deduplication ID includes the group only if DeduplicationScope is messageGroup. After a change of scope, the
// window therefore has keys of both kinds. A send that repeats both the ID and the group is a duplicate under either scope.
// Neither the journal nor the catalog records when the scope changed, so every send looks for both keys.

// sendKeys appends the key under which each ID must be reserved. That is the key of the other scope if the window has the
// original under it, and otherwise the key of the present scope. It reserves nothing, so it may wait for other sends.
func (q *Queue) sendKeys(ctx context.Context, keys []dedup.Key, generation uint64, ids []DeduplicationID) ([]dedup.Key, error) {
	perGroup := q.rules.DeduplicatesPerGroup()
	readsEnd := time.Now().Add(windowWait)
	for _, id := range ids {
		present := dedup.SendKey(generation, id.ID, "")
		former := dedup.SendKey(generation, id.ID, id.Group)
		if perGroup {
			present, former = former, present
		}

		first, known, err := q.window.Find(ctx, former)
		if err != nil {
			return nil, q.windowError(err)
		}
		if known && perGroup { // A key without a group also matches the sends of other groups, which must be delivered.
			known = q.isInGroup(ctx, readsEnd, first, id.Group)
		}

		if known {
			keys = append(keys, former)
		} else {
			keys = append(keys, present)
		}
	}
	return keys, nil
}

// isInGroup reports whether a stored message is known to have the given group. It returns false if the topic has removed the
// message or cannot be read by the deadline, because a duplicate does less harm than a loss or a stall.
func (q *Queue) isInGroup(ctx context.Context, deadline time.Time, stored dedup.Position, group string) bool {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	m, err := q.client.random(stored.Partition).At(ctx, stored.Offset)
	if err != nil {
		q.log.Warn("cannot compare a send with a message of the former DeduplicationScope; it may be delivered twice", slog.Any("error", err))
		return false
	}
	if m == nil || m.Offset != stored.Offset {
		return false
	}

	var headers headerReader
	record, header := headers.peek(m)
	return q.rules.groupOf(&record, &header) == group
}
