package homes

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	forwarded *prometheus.CounterVec
	seconds   prometheus.Histogram
	repeated  prometheus.Counter
}

func newMetrics(r prometheus.Registerer) *metrics {
	auto := promauto.With(r)
	return &metrics{
		forwarded: auto.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_gateways_forwarded_total",
			Help: "Operations forwarded to the queue owner, by operation and outcome: `answered`, `unanswered` (no response) or `unreached` (not sent). " +
				"The last two are failures. Probes of shards count as the operation watch.",
		}, []string{"operation", "outcome"}),
		seconds: auto.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsgate_gateways_forward_seconds", Help: "Duration of operations forwarded to the queue owner, including the wait of long polls.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 4, 8),
		}),
		repeated: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_gateways_repeated_total",
			Help: "Retries of operations because the queue owner was changing, unavailable or unreachable. A change of members also causes one retry for each owner.",
		}),
	}
}

func (m *metrics) note(operation string, err error, took time.Duration) {
	outcome := "answered"
	switch {
	case err == nil:
	case unreached(err):
		outcome = "unreached"
	default:
		outcome = "unanswered"
	}
	m.forwarded.WithLabelValues(operation, outcome).Inc()
	m.seconds.Observe(took.Seconds())
}
