package consumer

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/internal/ydb/turns"
)

// registerReadMetrics registers the metrics for the admission control of backlog reads. r may be nil.
func registerReadMetrics(r prometheus.Registerer, budget *turns.Budget) {
	auto := promauto.With(r)

	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_backlog_read_bytes",
		Help: "Expected bytes of the backlog reads that are in flight or being processed. It includes overdue reads, so it can reach twice the limit.",
	}, func() float64 {
		stats := budget.Stats()
		return float64(stats.UsedBytes + stats.OverdueBytes)
	})
	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsgate_consumer_backlog_read_limit_bytes",
		Help: "The limit for the backlog reads in flight. See docs/limits.md#reads-of-backlogs.",
	}, func() float64 { return float64(budget.Stats().LimitBytes) })

	auto.NewCounterFunc(prometheus.CounterOpts{
		Name: "sqsgate_consumer_backlog_read_wait_seconds_total",
		Help: "Time that backlog reads have waited to begin. Its rate is the number of waiting reads. See docs/troubleshooting.md#backlogs-are-read-slowly.",
	}, func() float64 { return budget.Stats().Waited.Seconds() })
	auto.NewCounterFunc(prometheus.CounterOpts{
		Name: "sqsgate_consumer_backlog_reads_overdue_total",
		Help: "Backlog reads that got no response in time, which is at most 3 s plus the delay that the read quota explains.",
	}, func() float64 { return float64(budget.Stats().Overdue) })
	auto.NewCounterFunc(prometheus.CounterOpts{
		Name: "sqsgate_consumer_backlog_reads_cancelled_total",
		Help: "Overdue backlog reads that were cancelled to make room for others. They are retried.",
	}, func() float64 { return float64(budget.Stats().Cancelled) })
}
