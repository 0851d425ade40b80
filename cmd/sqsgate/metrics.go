package main

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway/declare"
	"sqsgate/internal/ydb"
)

// exportReadiness registers a gauge for each check of /readyz, and one for the declarations, on which the health paths of the
// SQS port also depend. A scrape runs the checks, so the gauges stay current when a load balancer sends no more requests.
// A gateway that was told to stop fails its checks on purpose, so its gauges are 0.
func (p *gatewayProcess) exportReadiness() {
	checks := p.checks()
	checks["declarations"] = func(context.Context) error {
		if p.retryingPeriods.Load() { // The gateway is ready, but a queue lacks its period until an operator acts.
			return declare.ErrPeriodDenied
		}
		return p.declarationsExist()
	}

	for name, check := range checks {
		opts := prometheus.GaugeOpts{
			Name:        "sqsgate_readiness_failing",
			Help:        "1 while a readiness check fails, otherwise 0. Alert if it stays at 1. See docs/monitoring.md#health.",
			ConstLabels: prometheus.Labels{"check": name},
		}
		p.reg.MustRegister(prometheus.NewGaugeFunc(opts, func() float64 {
			if check(context.Background()) != nil && !p.draining.Load() {
				return 1
			}
			return 0
		}))
	}
}

// registerStreamMetrics reports the use of the connection to a cluster.
func registerStreamMetrics(r prometheus.Registerer, conn *ydb.Conn) {
	r.MustRegister(
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "sqsgate_ydb_streams", Help: "Open gRPC streams to the cluster: read, write and coordination sessions.",
		}, func() float64 { return float64(conn.Streams()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "sqsgate_ydb_session_connections", Help: "Connections that carry read and write sessions. Each node has one more for other calls.",
		}, func() float64 { return float64(conn.SessionConnections()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "sqsgate_ydb_discovery_failures_total", Help: "Failed requests for the list of nodes at the address in --ydb. Alert if it keeps growing.",
		}, func() float64 { return float64(conn.FailedDiscoveries()) }),
	)
}
