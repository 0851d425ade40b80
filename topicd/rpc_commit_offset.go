package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd/store"
)

// CommitOffset sets the offset of a consumer on one partition.
//
// Without a read session ID, the offset may move backwards, and the session that reads the partition is
// interrupted and restarts at the new offset. With a read session ID, only the session that holds the partition
// may commit, and only forwards.
//
// The ancestors of the partition are committed to their ends too. Rewinding a split partition resets the offsets
// of its descendants.
//
// Errors: BAD_REQUEST for an offset outside the retained range; SCHEME_ERROR for a missing topic, consumer or
// partition; SESSION_EXPIRED if another session holds the partition.
func (s *Server) CommitOffset(ctx context.Context, req *Ydb_Topic.CommitOffsetRequest) (*Ydb_Topic.CommitOffsetResponse, error) {
	err := s.unary(ctx, "CommitOffset", func(ctx context.Context) error { return s.commitOffset(ctx, req) })
	return &Ydb_Topic.CommitOffsetResponse{Operation: operation(&Ydb_Topic.CommitOffsetResult{}, err)}, nil
}

func (s *Server) commitOffset(ctx context.Context, req *Ydb_Topic.CommitOffsetRequest) error {
	t, err := s.findTopic(ctx, req.GetPath())
	if err != nil {
		return err
	}
	consumer := req.GetConsumer()
	if t.config.Load().consumer(consumer) == nil {
		return schemeError("no consumer '%s' in topic", consumer)
	}
	p := t.partition(req.GetPartitionId())
	if p == nil {
		return schemeError("partition id not found in topic: %d", req.GetPartitionId())
	}
	var moved []*partition
	if err := s.commit(ctx, store.RoomReserve, func(b *store.Batch) error {
		var err error
		moved, err = p.setCommit(b, req)
		return err
	}); err != nil {
		return err
	}
	if req.GetReadSessionId() == "" {
		for _, m := range moved {
			t.group(consumer).interrupt(m.id)
		}
	}
	for _, m := range moved {
		m.committedTo(consumer)
	}
	return nil
}

// setCommit validates and stores an offset. It also commits the ancestors to their ends, and resets the
// descendants of a partition that is rewound. It returns the partitions that it changed, and runs in the
// committer.
func (p *partition) setCommit(b *store.Batch, req *Ydb_Topic.CommitOffsetRequest) ([]*partition, error) {
	if p.topic.gone.Load() {
		return nil, p.topic.errDropped()
	}
	changed, err := p.setOwnCommit(b, req)
	if err != nil || !changed {
		return nil, err
	}
	consumer, external := req.GetConsumer(), req.GetReadSessionId() == ""
	moved := []*partition{p}
	cfg := p.topic.config.Load()
	for ids := cfg.Partitions[p.id].Parents; len(ids) > 0; ids = cfg.Partitions[ids[0]].Parents {
		parent := cfg.parts[ids[0]]
		if !parent.ended(consumer) {
			parent.moveCommit(b, consumer, external, func() int64 { return parent.end })
			moved = append(moved, parent)
		}
	}
	if !external || p.ended(consumer) {
		return moved, nil
	}
	for _, id := range cfg.descendants(p.id) {
		child := cfg.parts[id]
		if child.committed(consumer) > 0 {
			child.moveCommit(b, consumer, external, func() int64 { return 0 })
			moved = append(moved, child)
		}
	}
	return moved, nil
}

// moveCommit sets the consumer's offset, unconditionally.
func (p *partition) moveCommit(b *store.Batch, consumer string, interrupt bool, to func() int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ps := p.readers[consumer]; ps != nil && interrupt {
		ps.interrupted = true
	}
	offset := to()
	p.commits[consumer] = offset
	b.PutCommit(p.topic.id, p.id, consumer, offset)
}

// setOwnCommit is the part of setCommit for the named partition. It returns false if there is nothing to change.
func (p *partition) setOwnCommit(b *store.Batch, req *Ydb_Topic.CommitOffsetRequest) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	consumer, offset, session := req.GetConsumer(), req.GetOffset(), req.GetReadSessionId()
	if session != "" {
		actual := ""
		if ps := p.readers[consumer]; ps != nil {
			actual = ps.session.id
		}
		if actual != session {
			return false, statusf(Ydb.StatusIds_SESSION_EXPIRED, "set offset in already dead session %s actual is %s", session, actual)
		}
		if offset <= p.commits[consumer] {
			return false, nil
		}
	}
	switch {
	case offset < p.start:
		return false, badRequest("set offset %d to past: the partition starts at %d", offset, p.start)
	case offset > p.end:
		return false, badRequest("strict commit can't set offset %d to future: the partition ends at %d", offset, p.end)
	}
	if ps := p.readers[consumer]; ps != nil && session == "" {
		ps.interrupted = true
	}
	p.commits[consumer] = offset
	b.PutCommit(p.topic.id, p.id, consumer, offset)
	return true, nil
}
