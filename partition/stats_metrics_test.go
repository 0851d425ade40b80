package partition

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"sqsgate/partition/meter"
	"sqsgate/partition/meter/prom"
)

// Writes are exported per partition, for a limited number of partitions.
func TestStatsMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripted(Info{ID: 7, Active: true, Parents: []int64{3}})
		reg := prometheus.NewPedanticRegistry()
		p := newPool(t, s, Options{FIFORate: 3, ThrottleWait: -1, Metrics: prom.New(reg)})
		// values returns a metric's values, keyed by label values.
		values := func(name string) map[string]float64 {
			t.Helper()
			families, err := reg.Gather()
			if err != nil {
				t.Fatal(err)
			}
			out := map[string]float64{}
			for _, f := range families {
				for _, m := range f.GetMetric() {
					labels := ""
					for _, l := range m.GetLabel() {
						labels += l.GetValue() + " "
					}
					if f.GetName() == name {
						out[labels] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
					}
				}
			}
			return out
		}
		var batch []Message
		for i := range 5 {
			batch = append(batch, message("g", fmt.Sprint(i)))
		}
		p.Write(t.Context(), fifo, batch)
		for name, want := range map[string]float64{
			"sqsgate_partition_sent_messages_total":      3,
			"sqsgate_partition_throttled_messages_total": 2,
		} {
			got := values(name)
			if len(got) != 1 {
				t.Errorf("%s: %v", name, got)
			}
			for labels, value := range got {
				if wanted := "7 " + fifo.Path + " "; labels != wanted || value != want {
					t.Errorf("%s: %s is %v, want %v", name, labels, value, want)
				}
			}
		}
		// Exceed the limit on exported partitions.
		p.mu.RLock()
		topic := p.byPath[fifo.Path]
		p.mu.RUnlock()
		topic.mu.Lock()
		for id := range int64(prom.MaxPartitions + 5) {
			topic.countersOf(id)
		}
		topic.mu.Unlock()
		if n := len(values("sqsgate_partition_sent_messages_total")); n != prom.MaxPartitions {
			t.Errorf("%d partitions have metrics", n)
		}
		if got := values("sqsgate_partition_omitted"); got[""] != 5 {
			t.Errorf("omitted: %v", got)
		}
		closePool(t, p)
	})
}

// countOf returns the value of a counter from prom.New.
func countOf(t *testing.T, c meter.Counter) float64 {
	t.Helper()
	counter, ok := c.(prometheus.Counter)
	var value dto.Metric
	if !ok || counter.Write(&value) != nil {
		t.Fatalf("cannot read the counter %T", c)
	}
	return value.GetCounter().GetValue()
}
