package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd/store"
)

// DropTopic removes a topic with its data; its sessions end with
// SCHEME_ERROR.
//
// Errors: SCHEME_ERROR when there is no such topic, and for a changefeed
// (ydb/core/persqueue/public/schema/drop_topic_operation.cpp).
func (s *Server) DropTopic(ctx context.Context, req *Ydb_Topic.DropTopicRequest) (*Ydb_Topic.DropTopicResponse, error) {
	err := s.unary(ctx, "DropTopic", func(ctx context.Context) error { return s.dropTopic(ctx, req) })
	return &Ydb_Topic.DropTopicResponse{Operation: operation(&Ydb_Topic.DropTopicResult{}, err)}, nil
}

func (s *Server) dropTopic(ctx context.Context, req *Ydb_Topic.DropTopicRequest) error {
	if err := s.tree.lock(ctx); err != nil {
		return err
	}
	defer s.tree.unlock()
	t, err := s.findTopic(ctx, req.GetPath())
	if err != nil {
		return err
	}
	if t.config.Load().Changefeed {
		return errNoPath(t.entry.path)
	}
	return s.drop(ctx, t)
}

// drop removes a topic, and the table of which it is the last changefeed. The caller holds the tree's gate.
func (s *Server) drop(ctx context.Context, t *topic) error {
	paths := []string{t.entry.path}
	if table := parentOf(t.entry.path); t.config.Load().Changefeed && len(s.tree.children(table)) == 1 {
		paths = append(paths, table)
	}
	var freed int64
	if err := s.commit(ctx, store.RoomNone, func(b *store.Batch) error {
		freed = t.erase(b, paths)
		return nil
	}); err != nil {
		return err
	}
	for _, path := range paths {
		s.tree.remove(path)
	}
	s.reclaimer.DroppedTopic(t.id, freed)
	t.endDropped()
	return nil
}
