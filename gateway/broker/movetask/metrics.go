package movetask

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	active prometheus.Gauge
	moved  prometheus.Counter
}

func newMetrics(r prometheus.Registerer) *metrics {
	auto := promauto.With(r)
	return &metrics{
		active: auto.NewGauge(prometheus.GaugeOpts{
			Name: "sqsgate_movetask_active_tasks", Help: "Move tasks that are running or being cancelled, across all gateways.",
		}),
		moved: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_movetask_moved_messages_total", Help: "Messages that this gateway's move tasks have moved.",
		}),
	}
}
