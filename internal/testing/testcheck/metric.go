package testcheck

import "testing"

// These constraints describe the result of a prometheus.Gatherer. An import of Prometheus would double the time to link
// the tests of each small package.
type (
	metricFamily[M any] interface {
		GetName() string
		GetMetric() []M
	}
	metric[C, G any] interface {
		GetCounter() C
		GetGauge() G
	}
	metricValue interface{ GetValue() float64 }
)

// MetricSum returns the sum of all series of a counter or gauge in a prometheus.Gatherer. It ends the test if there is none.
func MetricSum[F metricFamily[M], M metric[C, G], C, G metricValue](t testing.TB, registry interface{ Gather() ([]F, error) }, name string) (sum float64) {
	t.Helper()
	families, err := registry.Gather()
	Must(t, err)

	for _, family := range families {
		if family.GetName() != name {
			continue
		}
		for _, m := range family.GetMetric() {
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
		return sum
	}
	t.Fatalf("there is no metric %s", name)
	return 0
}
