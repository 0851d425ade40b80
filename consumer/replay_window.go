package consumer

import (
	"context"
)

// ReplayableSince returns the earliest write time for which a replay is reliable, in ms since the epoch. The topic may
// remove an older message as soon as it is deleted from the queue. period is the topic's retention period in ms.
// The method works at any gateway, and its errors are those of Search.
func (c *Consumer) ReplayableSince(ctx context.Context, spec Spec) (since, period int64, err error) {
	q := c.newStoredQueue(&spec)
	d, err := q.client.describe(ctx)
	if err != nil {
		return 0, 0, searchError(err)
	}
	now := q.now()
	period = d.Topic.GetRetentionPeriod().AsDuration().Milliseconds()
	return max(spec.Restores.ExpiredUpTo(now, period), q.liveSince(now)), period, nil
}
