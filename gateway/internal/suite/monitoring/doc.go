// Package monitoring tests what the gateway reports to monitoring systems. Queue metrics, traces, the request log and
// health checks belong here.
package monitoring
