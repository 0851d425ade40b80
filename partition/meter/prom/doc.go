// Package prom exports the measurements of a partition.Pool to Prometheus. It has no goroutines or locks.
package prom
