package metrics

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/worker"
)

// In returns a value for Options.Metrics that registers the metrics in r. Several Workers may share r.
func In(r prometheus.Registerer) worker.Metrics { return registry{r} }

type registry struct{ r prometheus.Registerer }

func (r registry) Counter(name, help string, labels map[string]string) (worker.Counter, error) {
	return register(r.r, prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels}))
}

func (r registry) Gauge(name, help string, labels map[string]string) (worker.Gauge, error) {
	return register(r.r, prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}))
}

// register registers c and returns it, or returns the identical collector that is already registered.
func register[C prometheus.Collector](r prometheus.Registerer, c C) (C, error) {
	err := r.Register(c)
	if before, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		if same, ok := before.ExistingCollector.(C); ok {
			return same, nil
		}
	}
	return c, err
}
