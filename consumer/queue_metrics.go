package consumer

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/sns/entry"
)

// maxQueueMetrics bounds the queues with per-queue metrics. They are the first ones in order of topic
// and consumer.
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
			"Partitions of an open queue, by state: active, closed (split).", append(slices.Clone(by), "state"), nil),
		splits: prometheus.NewDesc("sqsgate_queue_splits_total", "Partitions of an open queue that were split.", by, nil),
		omitted: prometheus.NewDesc("sqsgate_queue_omitted",
			"Open queues without per-queue metrics because there are too many queues.", nil, nil),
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
	m.c.mu.RLock()
	keys := slices.SortedFunc(maps.Keys(m.c.queues), func(a, b queueKey) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.consumer, b.consumer))
	})
	keys = slices.DeleteFunc(keys, func(key queueKey) bool { return entry.IsConsumer(key.consumer) })
	queues := make([]*Queue, 0, min(len(keys), maxQueueMetrics))
	for _, key := range keys[:min(len(keys), maxQueueMetrics)] {
		queues = append(queues, m.c.queues[key])
	}
	m.c.mu.RUnlock()
	for _, q := range queues {
		active, closed, split, known := q.assignment.partitionCounts()
		if !known {
			continue // reporting zero would look like a counter reset
		}
		gauge := func(state string, n int) {
			out <- prometheus.MustNewConstMetric(m.partitions, prometheus.GaugeValue, float64(n), q.spec.Topic, q.spec.Consumer, state)
		}
		gauge("active", active)
		gauge("closed", closed)
		out <- prometheus.MustNewConstMetric(m.splits, prometheus.CounterValue, float64(split), q.spec.Topic, q.spec.Consumer)
	}
	out <- prometheus.MustNewConstMetric(m.omitted, prometheus.GaugeValue, float64(len(keys)-len(queues)))
}
