package catalog

import (
	"context"
	"log/slog"

	"sqsgate/internal/ydb"
)

// A lookup gives another application's consumer an entry, whose need says nothing about that application. This file
// keeps such an entry from letting retention fall.

// mayLowerPeriod reports whether the needs of the plan hold for all entries that depend on the topic's retention period.
func (c *Catalog) mayLowerPeriod(ctx context.Context, p retentionPlan, topic string) bool {
	for _, e := range c.entriesOn(topic) {
		n, known := p.needs[e.Consumer]
		consumer := ydb.ConsumerOf(p.topic, e.Consumer)
		if !known || consumer == nil || consumer.GetImportant() {
			continue
		}

		// An availability period states the application's need, unless the gateway may have set it.
		availability := consumer.GetAvailabilityPeriod().AsDuration()
		if availability <= n.unread && !c.mayLowerFor(ctx, &e.Queue) {
			return false
		}
	}
	return true
}

// mayLowerFor reports whether retention may fall to what the entry needs. It logs why not.
func (c *Catalog) mayLowerFor(ctx context.Context, q *Queue) bool {
	if !c.hasNamedConsumer(q) {
		return true
	}

	onlyFound, err := c.CheckOnlyFound(ctx, q)
	switch {
	case err != nil:
		c.logger.LogAttrs(ctx, slog.LevelWarn, "keeping the retention of a topic, because a consumer's use is unknown; set the attribute again later",
			slog.String("topic", q.Topic), slog.String("queue", q.Name), slog.Any("error", err))
	case onlyFound:
		c.logger.LogAttrs(ctx, slog.LevelWarn, "keeping the retention of a topic for a consumer that may be another application's",
			slog.String("topic", q.Topic), slog.String("queue", q.Name),
			slog.String("remedy", "if the queue is yours, set its MessageRetentionPeriod, and then YdbTopicRetentionSeconds again"))
	}
	return err == nil && !onlyFound
}
