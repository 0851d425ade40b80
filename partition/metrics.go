package partition

import (
	"errors"
	"maps"
	"slices"

	"sqsgate/partition/meter"
)

// partitionCounts yields the counts of each partition, in order of topic and ID.
func (p *Pool) partitionCounts(yield func(meter.Partition) bool) {
	p.mu.RLock()
	topics := maps.Clone(p.byPath)
	p.mu.RUnlock()

	for _, path := range slices.Sorted(maps.Keys(topics)) {
		stats := topics[path].writeStats()
		for _, id := range slices.Sorted(maps.Keys(stats)) {
			f := stats[id]
			if !yield(meter.Partition{Topic: path, ID: id, Messages: f.Messages, Bytes: f.Bytes, Throttled: f.Throttled}) {
				return
			}
		}
	}
}

// throttleCause returns the metric label for an ErrThrottled.
func throttleCause(err error) string {
	switch {
	case errors.Is(err, errBacklog), errors.Is(err, errQueueFull):
		return "backlog"
	case errors.Is(err, errServerOverload):
		return "server_overloaded"
	}
	return "fifo_rate"
}
