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
// interrupted. Under a profile that session ends with SESSION_EXPIRED, and otherwise it restarts at the new offset.
// With a read session ID, only the session that holds the partition may commit, and only forwards.
//
// The call may also change the ancestors and descendants of the partition; see relativeCommits.
//
// Errors: BAD_REQUEST for an offset outside the retained range; SCHEME_ERROR for a missing topic, consumer or
// partition; SESSION_EXPIRED if another session holds the partition.
func (s *Server) CommitOffset(ctx context.Context, req *Ydb_Topic.CommitOffsetRequest) (*Ydb_Topic.CommitOffsetResponse, error) {
	err := s.unary(ctx, "CommitOffset", func(ctx context.Context) error { return s.commitOffset(ctx, req) })
	return &Ydb_Topic.CommitOffsetResponse{Operation: operation(&Ydb_Topic.CommitOffsetResult{}, err)}, nil
}

// relativeCommits selects what CommitOffset does to the relatives of its partition.
// Source: ydb/services/persqueue_v1/actors/commit_offset_actor.cpp.
type relativeCommits int

const (
	// relativesAdjusted commits the unfinished ancestors to their ends. A call without a read session ID that leaves
	// its partition unfinished also resets the descendants that have commits. No version of YDB does exactly this.
	relativesAdjusted relativeCommits = iota
	// relativesIgnored changes only the named partition.
	relativesIgnored
	// relativesReset commits every ancestor to its end. A call without a read session ID also resets every descendant
	// to 0 and interrupts the readers of all relatives, even if it repeats the current offset.
	relativesReset
)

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
			m.interruptReader(consumer)
		}
	}
	for _, m := range moved {
		m.committedTo(consumer)
	}
	return nil
}

// interruptReader takes the partition from the session that held it when its offset was set from outside.
// Source: ydb/core/persqueue/pqtablet/partition/partition.cpp, CommitUserAct.
func (p *partition) interruptReader(consumer string) {
	if !p.topic.srv.rules.cluster {
		p.topic.group(consumer).interrupt(p.id)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if ps := p.readers[consumer]; ps != nil && ps.interrupted {
		ps.session.end(statusf(Ydb.StatusIds_SESSION_EXPIRED, "the offset of partition %d was set outside the session", p.id))
	}
}

// setCommit validates and stores an offset, and changes the partition's relatives. It returns the partitions whose
// offsets it has set, and runs in the committer.
func (p *partition) setCommit(b *store.Batch, req *Ydb_Topic.CommitOffsetRequest) ([]*partition, error) {
	if p.topic.gone.Load() {
		return nil, p.topic.errDropped()
	}
	changes, err := p.checkCommit(req)
	if err != nil || !changes {
		return nil, err
	}
	consumer := req.GetConsumer()
	external := req.GetReadSessionId() == ""
	var moved []*partition
	move := func(target *partition, offset int64) {
		target.moveCommit(b, consumer, p, offset)
		if external {
			// In this order, a reader that arrives in between is marked too, and none keeps the old offset.
			target.markInterrupted(consumer)
		}
		moved = append(moved, target)
	}
	move(p, req.GetOffset())

	rule := p.topic.srv.rules.relatives
	if rule == relativesIgnored {
		return moved, nil
	}
	always := rule == relativesReset
	for _, ancestor := range p.ancestors() {
		if always || !ancestor.ended(consumer) {
			_, end := ancestor.bounds()
			move(ancestor, end)
		}
	}
	if !external || (!always && p.ended(consumer)) {
		return moved, nil
	}
	cfg := p.topic.config.Load()
	for _, id := range cfg.descendants(p.id) {
		if descendant := cfg.parts[id]; always || descendant.committed(consumer) > 0 {
			move(descendant, 0)
		}
	}
	return moved, nil
}

// markInterrupted discards the queued commits of the session that holds the partition.
func (p *partition) markInterrupted(consumer string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ps := p.readers[consumer]; ps != nil {
		ps.interrupted = true
	}
}

// moveCommit sets the consumer's offset unconditionally, on behalf of a request that named the partition requested.
// It runs in the committer.
func (p *partition) moveCommit(b *store.Batch, consumer string, requested *partition, offset int64) {
	p.mu.Lock()
	old := p.commits[consumer]
	p.commits[consumer] = offset
	p.mu.Unlock()
	b.PutCommit(p.topic.id, p.id, consumer, offset)
	p.reportCommit(consumer, requested, old, offset)
}

// checkCommit validates a request for the partition. It returns false if there is nothing to change.
func (p *partition) checkCommit(req *Ydb_Topic.CommitOffsetRequest) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	consumer := req.GetConsumer()
	offset := req.GetOffset()
	session := req.GetReadSessionId()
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
	return true, nil
}
