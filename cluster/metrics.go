package cluster

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	skipped prometheus.Counter
	evicted prometheus.Counter
}

func newMetrics(registerer prometheus.Registerer, c *Cluster) *metrics {
	auto := promauto.With(registerer)
	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_gateways", Help: "Member gateways in this gateway's view. Alert if gateways disagree.",
	}, func() float64 {
		list, _ := c.Members()
		return float64(len(list))
	})
	return &metrics{
		skipped: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_gateways_skipped_records_total", Help: "Gateway registrations that could not be decoded.",
		}),
		evicted: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_gateways_expelled_total", Help: "Evictions that this gateway has seen: a member's session expired, or no peer could connect to it. Alert on growth.",
		}),
	}
}
