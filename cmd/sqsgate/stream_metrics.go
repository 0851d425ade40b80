package main

import (
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/ydb"
)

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
