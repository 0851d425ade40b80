package gateway

import (
	"context"

	"sqsgate/gateway/catalog"
)

// CreateState creates the journal of a new queue. It is the catalog's CreateState.
func (s *Server) CreateState(ctx context.Context, q catalog.Queue) error {
	return s.opts.Consumer.CreateJournal(ctx, identity(&q))
}
