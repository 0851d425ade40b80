package consumer

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/sns/entry"
)

// maxQueueMetrics bounds the queues with per-queue metrics. Metrics are reported for the first queues in order of topic and
// consumer.
const maxQueueMetrics = 500

// queueMetrics collects the per-queue metrics of open queues. They are computed at scrape time, so
// they cost nothing otherwise.
type queueMetrics struct {
	c                           *Consumer
	partitions, splits, omitted *prometheus.Desc
}

func newQueueMetrics(c *Consumer) *queueMetrics {
	by := []string{"topic", "consumer"}
	return &queueMetrics{
		c: c,
		partitions: prometheus.NewDesc("sqsgate_queue_partitions",
			"Partitions of a loaded queue, by state: active, closed (split).", append(slices.Clone(by), "state"), nil),
		splits: prometheus.NewDesc("sqsgate_queue_splits_total", "Partitions of a loaded queue that were split.", by, nil),
		omitted: prometheus.NewDesc("sqsgate_queue_omitted",
			"Loaded queues without per-queue metrics because there are too many queues.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (m *queueMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- m.partitions
	out <- m.splits
	out <- m.omitted
}

// Collect implements prometheus.Collector.
func (m *queueMetrics) Collect(out chan<- prometheus.Metric) {
	shards := make(map[queueKey][]*Queue) // by the key of shard 0
	m.c.mu.RLock()
	for key, q := range m.c.queues {
		key.shard = 0
		if !entry.IsConsumer(key.consumer) {
			shards[key] = append(shards[key], q)
		}
	}
	m.c.mu.RUnlock()
	keys := slices.SortedFunc(maps.Keys(shards), func(a, b queueKey) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.consumer, b.consumer))
	})
	shown := min(len(keys), maxQueueMetrics)
	for _, key := range keys[:shown] {
		m.collectQueue(out, key, shards[key])
	}
	out <- prometheus.MustNewConstMetric(m.omitted, prometheus.GaugeValue, float64(len(keys)-shown))
}

// collectQueue reports the sums over the shards of a queue that are open here.
func (m *queueMetrics) collectQueue(out chan<- prometheus.Metric, key queueKey, shards []*Queue) {
	var active, closed, split int
	for _, q := range shards {
		a, c, s, known := q.assignment.partitionCounts()
		if !known {
			return // reporting zero would look like a counter reset
		}
		active += a
		closed += c
		split += s
	}
	out <- prometheus.MustNewConstMetric(m.partitions, prometheus.GaugeValue, float64(active), key.topic, key.consumer, "active")
	out <- prometheus.MustNewConstMetric(m.partitions, prometheus.GaugeValue, float64(closed), key.topic, key.consumer, "closed")
	out <- prometheus.MustNewConstMetric(m.splits, prometheus.CounterValue, float64(split), key.topic, key.consumer)
}
