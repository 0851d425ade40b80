package broker

import (
	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/traffic"
	"sqsgate/internal/sns/entry"
	"sqsgate/partition"
)

// TrafficKey returns the key of a queue in Broker.Traffic.
func TrafficKey(q *catalog.Queue) traffic.Key {
	return traffic.Key{Name: q.Name, Incarnation: q.Incarnation}
}

// inCatalog reports whether a queue still exists. It reads only memory.
func (b *Broker) inCatalog(key traffic.Key) bool {
	q, found := b.Catalog.Cached(key.Name)
	return found && q.Incarnation == key.Incarnation
}

// noteDeduplication adds a FIFO send to the queue's counters of stored and deduplicated messages. The result of message
// i is written[indexOf[i]]. A message that succeeded without being stored is a duplicate. Failed messages are not
// counted, so a throttled message counts only once, when it is resent.
func (b *Broker) noteDeduplication(q *Queue, written []consumer.Written, indexOf []int, stored int64) {
	if entry.Is(q.Name) { // SNS topics have no traffic counters.
		return
	}

	var succeeded int64
	for _, i := range indexOf {
		if written[i].Err == nil {
			succeeded++
		}
	}

	b.Traffic.Add(TrafficKey(&q.Queue), traffic.Counts{Stored: stored, Deduplicated: succeeded - stored})
}

func countStored(results []partition.Result) (stored int64) {
	for i := range results {
		if results[i].Err == nil {
			stored++
		}
	}
	return stored
}
