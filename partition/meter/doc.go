// Package meter defines the measurements that a partition.Pool records. Package prom exports them to Prometheus.
//
// The pool does not import Prometheus itself, because applications link the pool through package topicclient.
// Prometheus imports expvar, which publishes the program's command line on http.DefaultServeMux.
package meter
