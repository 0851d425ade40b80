package gateway

import (
	"sqsgate/gateway/depth"
	"sqsgate/gateway/overview"
)

// Overview implements admin.Queues for a Server. It never creates a queue or keeps one loaded.
type Overview = overview.Overview

// Overview returns the server's view for the admin API.
func (s *Server) Overview() *Overview { return s.overview }

// Mover returns what moves the messages of the server's tasks.
func (s *Server) Mover() *overview.Mover { return s.mover }

// NewDepthMetrics returns a collector for the server's queues. The caller registers and closes it.
func (s *Server) NewDepthMetrics(opts depth.Options) *depth.Metrics {
	return depth.NewMetrics(s.broker, s.opts.Logger, opts)
}
