package store

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	rounds        prometheus.Counter
	ops           prometheus.Counter
	batchBytes    prometheus.Histogram
	commitSeconds prometheus.Histogram
	diskFull      prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *metrics {
	auto := promauto.With(reg)
	return &metrics{
		rounds: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_topicd_store_rounds", Help: "Group commits (batches written to disk).",
		}),
		ops: auto.NewCounter(prometheus.CounterOpts{
			Name: "sqsgate_topicd_store_ops", Help: "Operations applied in group commits.",
		}),
		batchBytes: auto.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsgate_topicd_store_batch_bytes", Help: "Size of a group commit in bytes.",
			Buckets: prometheus.ExponentialBuckets(256, 4, 9),
		}),
		commitSeconds: auto.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsgate_topicd_store_commit_seconds", Help: "Duration of a group commit, from building the batch to the end of its sync.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 20),
		}),
		diskFull: auto.NewGauge(prometheus.GaugeOpts{
			Name: "sqsgate_topicd_store_disk_full", Help: "1 while messages are rejected for lack of disk space, 2 while all writes are rejected, otherwise 0. Alert above 0.",
		}),
	}
}
