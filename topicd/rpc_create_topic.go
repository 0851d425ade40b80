package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd/store"
)

// CreateTopic creates a topic and the missing directories above it. With ChangefeedAttribute it creates a
// changefeed. If the topic exists, the call succeeds and changes nothing.
//
// Errors: BAD_REQUEST (validate.go); SCHEME_ERROR if another kind of entry is in the way or the path is too
// deep; ALREADY_EXISTS (see reportsExisting); PRECONDITION_FAILED for a metering mode and beyond the limits of the
// server (usage.go).
func (s *Server) CreateTopic(ctx context.Context, req *Ydb_Topic.CreateTopicRequest) (*Ydb_Topic.CreateTopicResponse, error) {
	err := s.unary(ctx, "CreateTopic", func(ctx context.Context) error { return s.createTopic(ctx, req) })
	return &Ydb_Topic.CreateTopicResponse{Operation: operation(&Ydb_Topic.CreateTopicResult{}, err)}, nil
}

func (s *Server) createTopic(ctx context.Context, req *Ydb_Topic.CreateTopicRequest) error {
	path, err := s.topicPath(ctx, req.GetPath())
	if err != nil {
		return err
	}
	if err := s.checkDepth(path); err != nil {
		return err
	}
	cfg, err := newTopicConfig(req, &s.rules)
	if err != nil {
		return err
	}
	if err := s.quotas.admitConsumers(cfg); err != nil {
		return err
	}
	if err := s.tree.lock(ctx); err != nil {
		return err
	}
	defer s.tree.unlock()
	above, err := s.missingParents(path, cfg)
	if err != nil {
		return err
	}
	if e := s.tree.get(path); e != nil {
		if e.topic == nil {
			return schemeError("path %q exists and is not a topic", path)
		}
		if cfg.Changefeed || s.reportsExisting(ctx) {
			return statusf(Ydb.StatusIds_ALREADY_EXISTS, "topic %q already exists", path)
		}
		return nil
	}
	e := s.tree.nextEntry(path)
	value, err := e.encode(cfg)
	if err != nil {
		return err
	}
	if err := s.admit(ctx, above.usage().plus(e.usage(cfg, value))); err != nil {
		return err
	}
	if err := s.commit(ctx, s.roomBelow(path), func(b *store.Batch) error {
		above.put(b)
		b.PutCounter(e.id)
		b.PutEntry(path, value)
		return nil
	}); err != nil {
		return err
	}
	above.publish(s.tree)
	e.topic = newTopic(s, e, cfg)
	s.tree.put(e, e.usage(cfg, value))
	return nil
}

// reportsExisting reports whether creating an existing topic fails. Without a profile, it does so for the embedded
// gateway, which then knows exactly which topics it may remove after a failed CreateQueue.
func (s *Server) reportsExisting(ctx context.Context) bool {
	if s.rules.cluster {
		return s.rules.createsOnce
	}
	return !fromNetwork(ctx)
}

// topicPath resolves a path that must name something below the root.
func (s *Server) topicPath(ctx context.Context, path string) (string, error) {
	if path == "" {
		return "", badRequest("path is empty")
	}
	full, err := s.resolve(ctx, path)
	if err != nil {
		return "", err
	}
	if full == s.opts.Database {
		return "", schemeError("path %q is the database", path)
	}
	return full, nil
}

// findTopic resolves the path of a topic that exists.
func (s *Server) findTopic(ctx context.Context, path string) (*topic, error) {
	full, err := s.topicPath(ctx, path)
	if err != nil {
		return nil, err
	}
	return s.tree.topic(full)
}
