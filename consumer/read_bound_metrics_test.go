package consumer

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb/turns"
)

// Five reads hang, and the budget has room for one. They wait 0, 3 and 6 s, the fourth gives up, and the last still waits.
func TestReadMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		budget := turns.New(100)
		registerReadMetrics(registry, budget)

		var requested []*turns.Turn
		for range 5 {
			requested = append(requested, budget.Request(turns.Read{Bytes: 90, Cancel: func() {}}, func() {}))
		}
		testcheck.Sleep(7 * time.Second)
		requested[3].End()
		testcheck.Sleep(time.Second)

		families, err := registry.Gather()
		testcheck.Must(t, err)
		got := make(map[string]float64)
		for _, family := range families {
			name := strings.TrimPrefix(family.GetName(), "sqsgate_consumer_backlog_")
			metric := family.GetMetric()[0]
			got[name] = metric.GetGauge().GetValue() + metric.GetCounter().GetValue()
		}

		want := map[string]float64{
			"read_bytes":              180,
			"read_limit_bytes":        100,
			"read_wait_seconds_total": 0 + 3 + 6 + 7 + 8,
			"reads_overdue_total":     2,
			"reads_cancelled_total":   1,
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("metrics (-want +got):\n%s", diff)
		}
	})
}
