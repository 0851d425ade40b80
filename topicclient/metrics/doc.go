// Package metrics exports the statistics of a [topicclient.Writer] or a [topicclient.Reader] to Prometheus:
//
//	prometheus.MustRegister(metrics.NewCollector(w), metrics.NewReaderCollector(r))
//
// It is a package of its own because importing Prometheus publishes the program's command line on
// http.DefaultServeMux, which package topicclient must not do. It has no state and no goroutines.
package metrics
