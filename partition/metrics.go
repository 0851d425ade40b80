package partition

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	messages   prometheus.Counter
	bytes      prometheus.Counter
	failed     *prometheus.CounterVec
	throttled  *prometheus.CounterVec
	admission  prometheus.Histogram
	batch      prometheus.Histogram
	latency    prometheus.Histogram
	producers  prometheus.Gauge
	reconnects prometheus.Counter
	lookups    prometheus.Counter
	rerouted   prometheus.Counter
	anonymous  prometheus.Counter
}

func newMetrics(r prometheus.Registerer) *metrics {
	auto := promauto.With(r)
	return &metrics{
		messages: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_messages_total", Help: "Messages written and acknowledged.",
		}),
		bytes: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_bytes_total", Help: "Bytes of data written and acknowledged.",
		}),
		failed: auto.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_partition_failed_messages_total", Help: "Messages whose write failed, by reason.",
		}, []string{"reason"}),
		throttled: auto.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_partition_throttled_sends_total", Help: "Messages that were throttled and not written, by cause. The entry of a batch counts once in its request, even if the gateway then stores it. See docs/troubleshooting.md#throttling.",
		}, []string{"cause"}),
		admission: auto.NewHistogram(prometheus.HistogramOpts{
			Name:    "sqsgate_partition_admission_wait_seconds",
			Help:    "Time that a send to a contended partition waited to be admitted or rejected. Waits of seconds mean that the partition is at its write speed.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 15),
		}),
		batch: auto.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsgate_partition_request_messages", Help: "Messages per write request.",
			Buckets: prometheus.ExponentialBuckets(1, 4, 6),
		}),
		latency: auto.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsgate_partition_ack_seconds", Help: "Time from a write request to its acknowledgement, which is the topic server's write latency.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 19),
		}),
		producers: auto.NewGauge(prometheus.GaugeOpts{
			Name: "sqsgate_partition_producers", Help: "Write sessions in use.",
		}),
		reconnects: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_reconnects_total", Help: "Write sessions that failed.",
		}),
		lookups: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_lookups_total", Help: "Partition reads to find the offsets of messages that may already be written.",
		}),
		rerouted: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_rerouted_messages_total", Help: "Messages moved to the children of a split partition.",
		}),
		anonymous: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_partition_anonymous_sessions_total",
			Help: "Write sessions opened without a producer ID because the limit on new IDs was reached. See docs/ydb.md#producer-ids.",
		}),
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
