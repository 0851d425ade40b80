package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/topicclient"
)

type readerCollector struct {
	reader                                                                    *topicclient.Reader
	messages, bytes, failures, reconnects, partitions, buffered, lag, blocked *prometheus.Desc
}

// NewReaderCollector returns the metrics of a Reader. They have the labels "topic" and "consumer", so a registry accepts
// one collector for each such pair. Their names begin with sqsgate_topicclient_reader_, and end with messages_total (by
// outcome), handled_bytes_total, failures_total, reconnects_total, partitions, blocked_partitions, buffered_bytes and
// lag_seconds. [topicclient.ReaderStats] explains them.
func NewReaderCollector(r *topicclient.Reader) prometheus.Collector {
	s := r.Stats()
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, prometheus.Labels{"topic": s.Topic, "consumer": s.Consumer})
	}
	return &readerCollector{
		reader:     r,
		messages:   describe("sqsgate_topicclient_reader_messages_total", "Finished messages, by their outcome: handled, or skipped as bad or undecodable.", "outcome"),
		bytes:      describe("sqsgate_topicclient_reader_handled_bytes_total", "Uncompressed bytes of the handled messages."),
		failures:   describe("sqsgate_topicclient_reader_failures_total", "Calls of a handler that have returned an error."),
		reconnects: describe("sqsgate_topicclient_reader_reconnects_total", "Read sessions after the first."),
		partitions: describe("sqsgate_topicclient_reader_partitions", "Partitions that the reader has."),
		blocked:    describe("sqsgate_topicclient_reader_blocked_partitions", "Partitions that wait at a message for which the handler fails."),
		buffered:   describe("sqsgate_topicclient_reader_buffered_bytes", "Memory of the messages that are read ahead."),
		lag:        describe("sqsgate_topicclient_reader_lag_seconds", "Age of the oldest unfinished message in the buffer."),
	}
}

func (c *readerCollector) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, to) }

func (c *readerCollector) Collect(to chan<- prometheus.Metric) {
	s := c.reader.Stats()
	to <- prometheus.MustNewConstMetric(c.messages, prometheus.CounterValue, float64(s.Handled), "handled")
	to <- prometheus.MustNewConstMetric(c.messages, prometheus.CounterValue, float64(s.Skipped), "skipped")
	to <- prometheus.MustNewConstMetric(c.bytes, prometheus.CounterValue, float64(s.HandledBytes))
	to <- prometheus.MustNewConstMetric(c.failures, prometheus.CounterValue, float64(s.Failures))
	to <- prometheus.MustNewConstMetric(c.reconnects, prometheus.CounterValue, float64(s.Reconnects))
	to <- prometheus.MustNewConstMetric(c.partitions, prometheus.GaugeValue, float64(s.Partitions))
	to <- prometheus.MustNewConstMetric(c.blocked, prometheus.GaugeValue, float64(s.Blocked))
	to <- prometheus.MustNewConstMetric(c.buffered, prometheus.GaugeValue, float64(s.BufferedBytes))
	to <- prometheus.MustNewConstMetric(c.lag, prometheus.GaugeValue, s.Lag.Seconds())
}
