package prom

import (
	"iter"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/partition/meter"
)

// New returns the metrics for one pool. A nil r leaves them unregistered.
func New(r prometheus.Registerer) *meter.Set {
	auto := promauto.With(r)
	return &meter.Set{
		Messages: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_messages_total", Help: "Messages written and acknowledged.",
		}),
		Bytes: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_bytes_total", Help: "Bytes of data written and acknowledged.",
		}),
		Failed: byLabel(auto.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_partition_failed_messages_total", Help: "Messages whose write failed, by reason.",
		}, []string{"reason"})),
		Throttled: byLabel(auto.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_partition_throttled_sends_total", Help: "Messages that were throttled and not written, by cause. The entry of a batch counts once in its request, even if the gateway then stores it. See docs/troubleshooting.md#throttling.",
		}, []string{"cause"})),
		Admission: auto.NewHistogram(prometheus.HistogramOpts{
			Name:    "sqsgate_partition_admission_wait_seconds",
			Help:    "Time that a send to a contended partition waited to be admitted or rejected. Waits of seconds mean that the partition is at its write speed.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 15),
		}),
		Batch: auto.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsgate_partition_request_messages", Help: "Messages per write request.",
			Buckets: prometheus.ExponentialBuckets(1, 4, 6),
		}),
		Latency: auto.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsgate_partition_ack_seconds", Help: "Time from a write request to its acknowledgement, which is the topic server's write latency.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 19),
		}),
		Producers: auto.NewGauge(prometheus.GaugeOpts{
			Name: "sqsgate_partition_producers", Help: "Write sessions in use.",
		}),
		Reconnects: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_reconnects_total", Help: "Write sessions that failed.",
		}),
		Lookups: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_lookups_total", Help: "Partition reads to find the offsets of messages that may already be written.",
		}),
		Rerouted: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_rerouted_messages_total", Help: "Messages moved to the children of a split partition.",
		}),
		Anonymous: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_anonymous_sessions_total",
			Help: "Write sessions opened without a producer ID because the limit on new IDs was reached. See docs/ydb.md#producer-ids.",
		}),
		Watch: func(partitions iter.Seq[meter.Partition]) error {
			if r == nil {
				return nil
			}
			return r.Register(newStatsCollector(partitions))
		},
	}
}

func byLabel(counters *prometheus.CounterVec) func(string) {
	return func(label string) { counters.WithLabelValues(label).Inc() }
}
