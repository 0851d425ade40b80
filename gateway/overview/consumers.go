package overview

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
)

// describedConsumers limits how many of a topic's consumers one request fetches statistics for.
const describedConsumers = 20

type topicConsumer struct {
	broker.TopicConsumer
	consumerStatistics
}

// inspectConsumers returns the consumers of a queue's topic, or nil after an error. Overview.inspect reports such errors.
func (o *Overview) inspectConsumers(ctx context.Context, q *catalog.Queue) []topicConsumer {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()

	listed, err := o.broker.TopicConsumers(ctx, q)
	if err != nil {
		return nil
	}
	slices.SortStableFunc(listed, func(a, b broker.TopicConsumer) int { return cmp.Compare(rank(q, &a), rank(q, &b)) })

	consumers := make([]topicConsumer, len(listed))
	var describing sync.WaitGroup
	for i := range listed {
		c := &consumers[i]
		c.TopicConsumer = listed[i]
		if i < describedConsumers {
			describing.Go(func() { c.consumerStatistics = o.statisticsOf(ctx, q, &listed[i]) })
		}
	}
	describing.Wait()
	return consumers
}

// rank returns the sort key for a consumer of the topic of q. Other applications' consumers come early,
// because no other view shows their statistics.
func rank(q *catalog.Queue, c *broker.TopicConsumer) int {
	switch {
	case c.Name == q.Consumer:
		return 0
	case c.Kind == broker.OtherConsumer:
		return 1
	}
	return 2
}

// statisticsOf returns the statistics of a YDB consumer, from the cache if possible.
func (o *Overview) statisticsOf(ctx context.Context, q *catalog.Queue, c *broker.TopicConsumer) consumerStatistics {
	key := consumerKey{topic: q.Topic, topicCreated: q.TopicCreated, consumer: c.Name}
	if c.Entry != nil {
		key.incarnation = c.Entry.Incarnation
	}
	return o.statistics.get(ctx, key, func() consumerStatistics { return o.describeConsumer(ctx, q, c) })
}

func (o *Overview) describeConsumer(ctx context.Context, q *catalog.Queue, c *broker.TopicConsumer) (statistics consumerStatistics) {
	if lag, err := o.broker.Catalog.Lag(ctx, q, c.Name); err == nil {
		statistics.uncommitted = new(uncommittedOf(&lag, c.Entry))
		statistics.removed = lag.Removed
		statistics.maybeRemoved = lag.MaybeRemoved
		statistics.hasSession = lag.HasSession
	}
	return statistics
}

// uncommittedOf counts a consumer's uncommitted messages. If the consumer is that of a queue, it omits the messages of a
// deleted queue of the same name, which the new one commits only when it is loaded.
func uncommittedOf(lag *catalog.Lag, queue *catalog.Queue) (n int64) {
	if queue == nil {
		return lag.Uncommitted
	}
	for i := range lag.Partitions {
		p := &lag.Partitions[i]
		n += max(0, p.End-max(p.Next, queue.Start[p.ID]))
	}
	return n
}

func shownConsumer(c *topicConsumer) admin.TopicConsumer {
	out := admin.TopicConsumer{Name: c.Name, Uncommitted: c.uncommitted, StorageLimitBytes: c.StorageLimit}
	if !c.Important {
		out.KeptSeconds = new(int64(c.Kept / time.Second))
	}
	if c.Kind == broker.QueueConsumer && c.Entry != nil && !c.Entry.LacksChosenPeriod() {
		out.ExpirySeconds = new(api.QueueInt(c.Entry.Attributes, api.AttrRetention))
	}

	// Report messages lost to retention only for other applications' consumers. The gateway may process messages well
	// before it commits them, so for its own consumers the removal of uncommitted messages does not prove a loss.
	if c.Kind == broker.OtherConsumer {
		out.Removed = c.removed
		out.MaybeRemoved = c.maybeRemoved
	}

	switch c.Kind {
	case broker.QueueConsumer:
		out.Kind = "queue"
		out.UsedBy = c.Queue
	case broker.SNSConsumer:
		out.Kind = "sns_topic"
		out.UsedBy = c.SNSTopic
	case broker.OtherConsumer:
		out.Kind = "other"
	}
	return out
}
