package gateway

import (
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/overview"
	"sqsgate/gateway/movetask"
)

// Overview implements admin.Queues for a Server. It never creates a queue or keeps one loaded.
type Overview = overview.Overview

// Overview returns the server's view for the admin API.
func (s *Server) Overview() *Overview { return s.overview }

// OpenReplay implements movetask.Replayer.
func (s *Server) OpenReplay(t catalog.Task, resumed bool) movetask.Rounds {
	return overview.OpenReplay(s.overview, t, resumed)
}
