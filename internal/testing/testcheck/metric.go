package testcheck

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// MetricSum returns the sum of all series of a counter or gauge. It ends the test if there is none.
func MetricSum(t testing.TB, registry prometheus.Gatherer, name string) (sum float64) {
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
