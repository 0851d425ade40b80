package replica

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	queues     prometheus.Gauge
	ready      prometheus.Gauge
	records    prometheus.Counter
	skipped    prometheus.Counter
	reconnects prometheus.Counter
	snapshots  *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer) *metrics {
	auto := promauto.With(r)
	return &metrics{
		queues: auto.NewGauge(prometheus.GaugeOpts{
			Name: "sqsgate_catalog_queues", Help: "Number of queues in the catalog.",
		}),
		ready: auto.NewGauge(prometheus.GaugeOpts{
			Name: "sqsgate_catalog_ready", Help: "1 if the catalog is up to date with its log, otherwise 0.",
		}),
		records: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_catalog_records_total", Help: "Records read from the catalog log.",
		}),
		skipped: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_catalog_skipped_records_total", Help: "Catalog log records skipped because they could not be decoded. They are usually from a newer version.",
		}),
		reconnects: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_catalog_reconnects_total", Help: "Reconnects after a failure to read the catalog log.",
		}),
		snapshots: auto.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_catalog_snapshots_total", Help: "Catalog snapshot attempts, by result: kept or failed.",
		}, []string{"result"}),
	}
}
