package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/topicclient"
)

type collector struct {
	writer                                                     *topicclient.Writer
	messages, bytes, throttled, reconnects, buffered, sessions *prometheus.Desc
}

// NewCollector returns the metrics of a Writer. They have the label "topic", so a registry accepts one collector for each
// topic. Unregister the collector before you register that of another Writer for the same topic. Their names begin with
// sqsgate_topicclient_, and end with messages_total (by outcome), written_bytes_total, throttled_total, reconnects_total,
// buffered_bytes and sessions. [topicclient.WriterStats] explains them.
func NewCollector(w *topicclient.Writer) prometheus.Collector {
	topic := prometheus.Labels{"topic": w.Stats().Topic}
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, topic)
	}
	return &collector{
		writer:     w,
		messages:   describe("sqsgate_topicclient_messages_total", "Messages, by their outcome: written, not_written or unknown.", "outcome"),
		bytes:      describe("sqsgate_topicclient_written_bytes_total", "Compressed bytes of the acknowledged bodies."),
		throttled:  describe("sqsgate_topicclient_throttled_total", "Messages that had to wait for another attempt, because their partition was overloaded."),
		reconnects: describe("sqsgate_topicclient_reconnects_total", "Write sessions that have broken, or have failed to open."),
		buffered:   describe("sqsgate_topicclient_buffered_bytes", "Bytes of the asynchronous messages that have no result yet."),
		sessions:   describe("sqsgate_topicclient_sessions", "Write sessions that are open, or wait to be opened."),
	}
}

func (c *collector) Describe(to chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, to) }

func (c *collector) Collect(to chan<- prometheus.Metric) {
	s := c.writer.Stats()
	send := func(desc *prometheus.Desc, kind prometheus.ValueType, value int64, labels ...string) {
		to <- prometheus.MustNewConstMetric(desc, kind, float64(value), labels...)
	}
	send(c.messages, prometheus.CounterValue, s.Written, "written")
	send(c.messages, prometheus.CounterValue, s.NotWritten, "not_written")
	send(c.messages, prometheus.CounterValue, s.Unknown, "unknown")
	send(c.bytes, prometheus.CounterValue, s.WrittenBytes)
	send(c.throttled, prometheus.CounterValue, s.Throttled)
	send(c.reconnects, prometheus.CounterValue, s.Reconnects)
	send(c.buffered, prometheus.GaugeValue, s.BufferedBytes)
	send(c.sessions, prometheus.GaugeValue, s.Sessions)
}
