package partition

import (
	"maps"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// shownFigures bounds the partitions that have metrics of their own: the first by topic
// and id.
const shownFigures = 1000

// figureMetrics are the Figures of the partitions that are written to. They are counted
// when they are asked for.
type figureMetrics struct {
	pool                                *Pool
	messages, bytes, throttled, omitted *prometheus.Desc
}

func newFigureMetrics(p *Pool) *figureMetrics {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, []string{"topic", "partition"}, nil)
	}
	return &figureMetrics{
		pool:      p,
		messages:  desc("sqsgate_partition_sent_messages_total", "Messages of this gateway that were written to a partition."),
		bytes:     desc("sqsgate_partition_sent_bytes_total", "Bytes of data of this gateway that were written to a partition."),
		throttled: desc("sqsgate_partition_throttled_messages_total", "Messages rejected as throttled: the partition's FIFO rate or write quota was used up, or the server was overloaded."),
		omitted: prometheus.NewDesc("sqsgate_partition_omitted",
			"Partitions written to that have no metrics of their own, because there are too many.", nil, nil),
	}
}

// Describe is of prometheus.Collector.
func (m *figureMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.messages, m.bytes, m.throttled, m.omitted} {
		out <- d
	}
}

// Collect is of prometheus.Collector.
func (m *figureMetrics) Collect(out chan<- prometheus.Metric) {
	m.pool.mu.RLock()
	topics := maps.Clone(m.pool.byPath)
	m.pool.mu.RUnlock()
	shown, omitted := 0, 0
	for _, path := range slices.Sorted(maps.Keys(topics)) {
		figures := topics[path].figures()
		for _, id := range slices.Sorted(maps.Keys(figures)) {
			if shown == shownFigures {
				omitted++
				continue
			}
			shown++
			f, label := figures[id], strconv.FormatInt(id, 10)
			count := func(desc *prometheus.Desc, n int64) {
				out <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(n), path, label)
			}
			count(m.messages, f.Messages)
			count(m.bytes, f.Bytes)
			count(m.throttled, f.Throttled)
		}
	}
	out <- prometheus.MustNewConstMetric(m.omitted, prometheus.GaugeValue, float64(omitted))
}
