package gateway

import (
	"sqsgate/gateway/depth"
	"sqsgate/gateway/overview"
)

// Overview returns the server's view for the admin API.
func (s *Server) Overview() *overview.Overview { return s.overview }

// Mover returns what moves the messages of the server's tasks.
func (s *Server) Mover() *overview.Mover { return s.mover }

// NewDepthMetrics returns a collector for the server's queues. The caller registers and closes it.
func (s *Server) NewDepthMetrics(opts depth.Options) *depth.Metrics {
	return depth.NewMetrics(s.broker, s.opts.Logger, opts)
}
