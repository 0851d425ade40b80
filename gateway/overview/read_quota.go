package overview

import (
	"fmt"
	"slices"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

const (
	// readQuotaFactor is a partition's read quota as a multiple of its write quota. All queues and SNS topics on a YDB
	// topic share one read quota, because the gateway names no consumer in its reads.
	readQuotaFactor = 2
	// plannedPercent is the read quota utilization at which the warning advises splitting a partition.
	plannedPercent = 80
	// lagSeconds is how long the oldest message must have been visible before a queue counts as lagging.
	lagSeconds = 10
	// starvedSeconds is the lag from which the queues of a topic may have had nothing to commit for as long as a session lasts.
	starvedSeconds = 30
)

// readQuotaWarning returns a warning if a queue lags and the readers of its topic need more than the read quota, or
// else "". It takes the age of the oldest message in seconds, or nil if that is unknown.
func (o *Overview) readQuotaWarning(q *catalog.Queue, seen *consumer.Overview, age *float64, consumers []topicConsumer) string {
	if !o.broker.ReadQuota || !lags(q, seen, age) {
		return ""
	}

	starves := age == nil || *age >= starvedSeconds
	readers := o.readersAmong(consumers, starves)
	reading := slices.ContainsFunc(readers, func(r *catalog.Queue) bool { return r.Name == q.Name })
	busiest := busiestPartition(seen.Partitions)
	if !reading || len(readers) < 2 || busiest == nil {
		return ""
	}

	written := busiest.BytesLastMinute / 60
	needed := int64(len(readers)) * written
	if needed/readQuotaFactor <= busiest.WriteLimit {
		return ""
	}

	splitPercent := max(1, readQuotaFactor*plannedPercent/len(readers))
	warning := fmt.Sprintf("the queue lags, and the topic's read quota may be the cause. "+
		"Partition %d gets %d bytes/s, so the %d queues or SNS topics in use must read %d bytes/s, but a cluster may allow them only %d together. "+
		"Fan out with SNS, whose subscriptions share their reads, or add partitions by raising %s. "+
		"Before 26.3, YDB only stores that minimum if the topic has autopartitioning, so lower its up_utilization_percent to %d in YDB instead",
		busiest.ID, written, len(readers), needed, readQuotaFactor*busiest.WriteLimit, api.AttrMinActivePartitions, splitPercent)
	if slices.ContainsFunc(consumers, func(c topicConsumer) bool { return c.Entry != nil && c.Entry.FIFO }) {
		warning += ". If the topic has no autopartitioning, the gateway rejects a higher minimum, because FIFO groups would lose their order. " +
			"In that case stop the senders, drain the topic's FIFO queues, add the partitions in YDB, and resume the senders ten seconds later"
	}
	return warning
}

// lags reports whether a queue's oldest message has been waiting for a while. An unknown age counts as lag, because an
// exhausted read quota can also prevent reading the age.
func lags(q *catalog.Queue, seen *consumer.Overview, age *float64) bool {
	if seen.Counts.Visible == 0 {
		return false
	}

	delay := api.QueueInt(q.Attributes, api.AttrDelaySeconds)
	return age == nil || *age >= float64(delay+lagSeconds)
}

// readersAmong returns the queues and SNS topics that are currently reading the topic. For a queue at another gateway,
// it infers that from an open session of the queue's YDB consumer. A gateway keeps that session open for 30 s after
// each commit. Queues that starve for reads have nothing to commit, so if the described queue starves, uncommitted
// messages count in place of a session.
func (o *Overview) readersAmong(consumers []topicConsumer, starves bool) (readers []*catalog.Queue) {
	for i := range consumers {
		c := &consumers[i]
		if c.Entry == nil {
			continue
		}

		ownedElsewhere := len(o.broker.OtherOwners(c.Entry)) > 0
		mayStarve := starves && c.uncommitted != nil && *c.uncommitted > 0
		if o.broker.IsOpen(c.Entry) || (ownedElsewhere && (c.hasSession || mayStarve)) {
			readers = append(readers, c.Entry)
		}
	}
	return readers
}

// busiestPartition returns the active partition with the highest write rate, or nil if none has a known write speed.
func busiestPartition(partitions []consumer.PartitionOverview) (busiest *consumer.PartitionOverview) {
	for i := range partitions {
		p := &partitions[i]
		if !p.Active || p.WriteLimit == 0 {
			continue
		}
		if busiest == nil || p.BytesLastMinute > busiest.BytesLastMinute {
			busiest = p
		}
	}
	return busiest
}
