package prom

import (
	"iter"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/partition/meter"
)

// MaxPartitions limits the number of partitions with their own metrics. The first ones by topic
// and ID are exported.
const MaxPartitions = 1000

// statsCollector exports the counts of each partition. It reads them at scrape time.
type statsCollector struct {
	partitions                          iter.Seq[meter.Partition]
	messages, bytes, throttled, omitted *prometheus.Desc
}

func newStatsCollector(partitions iter.Seq[meter.Partition]) *statsCollector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, []string{"topic", "partition"}, nil)
	}
	return &statsCollector{
		partitions: partitions,
		messages:   desc("sqsgate_partition_sent_messages_total", "Messages that this gateway wrote to the partition, reset after five idle minutes. A partition far above the others has a hot message group."),
		bytes:      desc("sqsgate_partition_sent_bytes_total", "Bytes of message data that this gateway wrote to the partition, reset after five idle minutes."),
		throttled:  desc("sqsgate_partition_throttled_messages_total", "Messages that were throttled: the partition's FIFO rate or write quota was used up, or the server was overloaded. A full partition also counts the other entries of the batches that it rejects."),
		omitted: prometheus.NewDesc("sqsgate_partition_omitted",
			"Partitions omitted from the per-partition metrics because there are too many.", nil, nil),
	}
}

// Describe implements prometheus.Collector.
func (m *statsCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.messages, m.bytes, m.throttled, m.omitted} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *statsCollector) Collect(out chan<- prometheus.Metric) {
	shown, omitted := 0, 0
	for p := range m.partitions {
		if shown == MaxPartitions {
			omitted++
			continue
		}
		shown++
		label := strconv.FormatInt(p.ID, 10)
		count := func(desc *prometheus.Desc, n int64) {
			out <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(n), p.Topic, label)
		}
		count(m.messages, p.Messages)
		count(m.bytes, p.Bytes)
		count(m.throttled, p.Throttled)
	}
	out <- prometheus.MustNewConstMetric(m.omitted, prometheus.GaugeValue, float64(omitted))
}
