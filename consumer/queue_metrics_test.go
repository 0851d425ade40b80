package consumer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/testing/testcheck"
)

// The metrics show the partitions and splits of open queues, for a bounded number of queues.
func TestQueueMetrics(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		reg := prometheus.NewPedanticRegistry()
		s.closeConsumer(s.c)
		s.options.Registerer = reg
		s.c = s.another("measured")
		// values returns a metric's values, keyed by label values.
		values := func(name string) map[string]float64 {
			t.Helper()
			families, err := reg.Gather()
			testcheck.Must(s.t, err)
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
		want := func(active, closed, splits float64) {
			t.Helper()
			got := []any{values("sqsgate_queue_partitions"), values("sqsgate_queue_splits_total"), values("sqsgate_queue_omitted")}
			if diff := cmp.Diff([]any{
				map[string]float64{shared + " active " + topic + " ": active, shared + " closed " + topic + " ": closed},
				map[string]float64{shared + " " + topic + " ": splits},
				map[string]float64{"": 0},
			}, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		}
		q := s.standard()
		s.wantCounts(q, 0, 0, 0)
		want(1, 0, 0)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, plain("a")...)
		s.want(q, "a")
		testcheck.Elapse(10 * time.Second)
		testcheck.Must(s.t, s.control.Split(topic, 1))
		s.write(3, plain("b")...)
		s.want(q, "b")
		testcheck.Elapse(10 * time.Second)
		want(3, 2, 2)
		for i := range 502 {
			other := spec(false)
			other.Topic = fmt.Sprintf("/local/none%d", i)
			s.c.Queue(other)
		}
		// This queue sorts after those whose partitions are unknown.
		if got := values("sqsgate_queue_splits_total"); len(got) != 0 {
			t.Errorf("metrics of %v", got)
		}
		if got := values("sqsgate_queue_omitted"); got[""] != 3 {
			t.Errorf("omitted: %v", got)
		}
	})
}
