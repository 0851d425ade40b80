package topicd

import (
	"cmp"
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"

	"sqsgate/topicd/store"
)

// CreateNode creates a coordination node and the missing directories above it. If the node exists, the call
// succeeds and changes nothing (schemeshard__operation_create_kesus.cpp).
//
// Errors: BAD_REQUEST for a path in the configuration; SCHEME_ERROR if another kind of entry is in the way or the
// path is too deep; PRECONDITION_FAILED beyond the limits of the server (usage.go).
func (s *Server) CreateNode(ctx context.Context, req *Ydb_Coordination.CreateNodeRequest) (*Ydb_Coordination.CreateNodeResponse, error) {
	err := s.unary(ctx, "CreateNode", func(ctx context.Context) error { return s.createNode(ctx, req) })
	return &Ydb_Coordination.CreateNodeResponse{Operation: operation(nil, err)}, nil
}

func (s *Server) createNode(ctx context.Context, req *Ydb_Coordination.CreateNodeRequest) error {
	path, err := s.topicPath(ctx, req.GetPath())
	if err != nil {
		return err
	}
	if err := s.checkDepth(path); err != nil {
		return err
	}
	cfg, err := new(nodeConfig).merged(req.GetConfig())
	if err != nil {
		return err
	}
	if err := s.tree.lock(ctx); err != nil {
		return err
	}
	defer s.tree.unlock()
	if e := s.tree.get(path); e != nil {
		if e.node == nil {
			return schemeError("path %q exists and is not a coordination node", path)
		}
		return nil
	}
	fresh, err := s.missingDirectories(parentOf(path))
	if err != nil {
		return err
	}
	e := s.tree.nextEntry(path)
	e.node = newNode(s, e, cfg)
	if err := fresh.add(e); err != nil {
		return err
	}
	if err := s.admit(ctx, fresh.usage()); err != nil {
		return err
	}
	if err := s.commit(ctx, e.node.room, func(b *store.Batch) error { fresh.put(b); return nil }); err != nil {
		return err
	}
	fresh.publish(s.tree)
	return nil
}

// merged returns the configuration with the fields that are set in change.
func (c *nodeConfig) merged(change *Ydb_Coordination.Config) (*nodeConfig, error) {
	if change.GetPath() != "" {
		return nil, badRequest("the path cannot be set in the configuration of a coordination node")
	}
	return &nodeConfig{
		SelfCheckMs:       cmp.Or(change.GetSelfCheckPeriodMillis(), c.SelfCheckMs),
		GraceMs:           cmp.Or(change.GetSessionGracePeriodMillis(), c.GraceMs),
		ReadConsistency:   cmp.Or(int32(change.GetReadConsistencyMode()), c.ReadConsistency),
		AttachConsistency: cmp.Or(int32(change.GetAttachConsistencyMode()), c.AttachConsistency),
		CountersMode:      cmp.Or(int32(change.GetRateLimiterCountersMode()), c.CountersMode),
	}, nil
}

// AlterNode changes the settings that the request sets. Sessions are not affected.
//
// Errors: BAD_REQUEST for a path in the configuration; SCHEME_ERROR if there is no such node.
func (s *Server) AlterNode(ctx context.Context, req *Ydb_Coordination.AlterNodeRequest) (*Ydb_Coordination.AlterNodeResponse, error) {
	err := s.unary(ctx, "AlterNode", func(ctx context.Context) error { return s.alterNode(ctx, req) })
	return &Ydb_Coordination.AlterNodeResponse{Operation: operation(nil, err)}, nil
}

func (s *Server) alterNode(ctx context.Context, req *Ydb_Coordination.AlterNodeRequest) error {
	if err := s.tree.lock(ctx); err != nil {
		return err
	}
	defer s.tree.unlock()
	e, err := s.findNode(ctx, req.GetPath())
	if err != nil {
		return err
	}
	cfg, err := e.node.config.Load().merged(req.GetConfig())
	if err != nil {
		return err
	}
	value, err := e.marshal(nil, cfg)
	if err != nil {
		return err
	}
	if err := s.commit(ctx, e.node.room, func(b *store.Batch) error { b.PutEntry(e.path, value); return nil }); err != nil {
		return err
	}
	e.node.config.Store(cfg)
	s.tree.resized(e.path, e.usage(nil, value))
	return nil
}

// DropNode removes a coordination node with its sessions and semaphores. Its streams end with UNAVAILABLE.
//
// Errors: SCHEME_ERROR if there is no such node.
func (s *Server) DropNode(ctx context.Context, req *Ydb_Coordination.DropNodeRequest) (*Ydb_Coordination.DropNodeResponse, error) {
	err := s.unary(ctx, "DropNode", func(ctx context.Context) error { return s.dropNode(ctx, req.GetPath()) })
	return &Ydb_Coordination.DropNodeResponse{Operation: operation(nil, err)}, nil
}

func (s *Server) dropNode(ctx context.Context, path string) error {
	if err := s.tree.lock(ctx); err != nil {
		return err
	}
	defer s.tree.unlock()
	e, err := s.findNode(ctx, path)
	if err != nil {
		return err
	}
	if err := e.node.run(ctx, store.RoomNone, func(b *store.Batch) {
		e.node.state.Drop()
		b.DeleteEntry(e.path)
		b.DropTopic(e.id, 0)
	}); err != nil {
		return err
	}
	s.tree.remove(e.path)
	return nil
}

// DescribeNode returns the configuration of a coordination node as it was set, without defaults.
//
// Errors: SCHEME_ERROR if there is no such node.
func (s *Server) DescribeNode(ctx context.Context, req *Ydb_Coordination.DescribeNodeRequest) (*Ydb_Coordination.DescribeNodeResponse, error) {
	var result *Ydb_Coordination.DescribeNodeResult
	err := s.unary(ctx, "DescribeNode", func(ctx context.Context) error {
		e, err := s.findNode(ctx, req.GetPath())
		if err == nil {
			result = &Ydb_Coordination.DescribeNodeResult{Self: e.scheme(), Config: e.node.config.Load().proto()}
		}
		return err
	})
	return &Ydb_Coordination.DescribeNodeResponse{Operation: operation(result, err)}, nil
}

// findNode returns the entry of a coordination node.
func (s *Server) findNode(ctx context.Context, path string) (*entry, error) {
	full, err := s.topicPath(ctx, path)
	if err != nil {
		return nil, err
	}
	switch e := s.tree.get(full); {
	case e == nil:
		return nil, errNoPath(full)
	case e.node == nil:
		return nil, schemeError("path %q is not a coordination node", full)
	default:
		return e, nil
	}
}
