// Package metrics exports the metrics of a [worker.Worker] to Prometheus:
//
//	options.Metrics = metrics.In(prometheus.DefaultRegisterer)
//
// It is a package of its own because importing Prometheus publishes the program's command line on
// http.DefaultServeMux, which package worker must not do. It has no state and no goroutines.
package metrics
