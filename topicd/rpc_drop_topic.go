package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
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
	op := &dropOp{t: t, paths: []string{t.entry.path}, done: make(chan error, 1)}
	if table := parentOf(t.entry.path); t.config.Load().Changefeed && len(s.tree.children(table)) == 1 {
		op.paths = append(op.paths, table)
	}
	if err := s.store.Submit(ctx, op); err != nil {
		return err
	}
	if err := s.await(op.done); err != nil {
		return err
	}
	for _, path := range op.paths {
		s.tree.remove(path)
	}
	s.reclaimer.DroppedTopic(t.id, op.freed)
	t.endDropped()
	return nil
}
