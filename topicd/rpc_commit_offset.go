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
// interrupted. With a read session ID, only the session that holds the partition may commit, and only forwards. That
// session is not told. YDB 24.4 ignores the ID.
//
// The call may also change the ancestors and descendants of the partition; see relativeCommits.
//
// Errors: BAD_REQUEST for an offset that checkOffset rejects; SCHEME_ERROR for a missing topic, consumer or
// partition; SESSION_EXPIRED if the session does not hold the partition; ABORTED if it does not hold an unfinished
// ancestor. A profile also returns ABORTED instead of SESSION_EXPIRED if the partition has relatives.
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
	// relativesIgnored changes only the named partition. It ignores the read session ID, and never rewinds a finished parent.
	relativesIgnored
	// relativesReset commits every ancestor to its end. A call without a read session ID also resets every descendant
	// to its start and interrupts the readers of all relatives, even if it repeats the current offset. If the partition
	// has relatives, the call is a transaction, which clamps the offset to the retained range.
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
	session := req.GetReadSessionId()
	if s.rules.relatives == relativesIgnored {
		session = ""
	}
	var moved []*partition
	if err := s.commit(ctx, store.RoomReserve, func(b *store.Batch) error {
		var err error
		moved, err = p.setCommit(b, consumer, session, req.GetOffset())
		return err
	}); err != nil {
		return err
	}
	if session == "" {
		for _, m := range moved {
			m.interruptReader(consumer)
		}
	}
	for _, m := range moved {
		m.committedTo(consumer)
	}
	return nil
}

// interruptReader tells the session that held the partition that its offset was set from outside. Without a profile, the
// partition restarts at the new offset. YDB's releases end the session only at its next read or commit.
// Source: ydb/core/persqueue/pqtablet/partition/partition.cpp, CommitUserAct.
func (p *partition) interruptReader(consumer string) {
	profile := &p.topic.srv.rules
	if !profile.cluster {
		p.topic.group(consumer).interrupt(p.id)
		return
	}
	if ps := p.reader(consumer); profile.idleSessionsExpire && ps != nil && ps.isInterrupted() {
		ps.session.end(ps.errInterrupted())
	}
}

// setCommit validates and stores an offset, and changes the partition's relatives. It returns the partitions whose
// offsets it has set, and runs in the committer.
func (p *partition) setCommit(b *store.Batch, consumer, session string, offset int64) ([]*partition, error) {
	if p.topic.gone.Load() {
		return nil, p.topic.errDropped()
	}
	external := session == ""
	if !external {
		if err := p.checkSession(consumer, session, offset); err != nil {
			return nil, err
		}
		if committed := p.committed(consumer); offset <= committed {
			if !p.commitsInTransaction() {
				return nil, nil
			}
			offset = committed
		}
	}
	offset, err := p.checkOffset(consumer, offset)
	if err != nil {
		return nil, err
	}

	var moved []*partition
	move := func(target *partition, offset int64) {
		target.moveCommit(b, consumer, p, offset)
		if external {
			// In this order, a reader that arrives in between is marked too, and none keeps the old offset.
			target.markInterrupted(consumer)
		}
		moved = append(moved, target)
	}
	move(p, offset)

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
			start, _ := descendant.bounds()
			move(descendant, start)
		}
	}
	return moved, nil
}

// commitsInTransaction reports whether CommitOffset on the partition is a transaction over its relatives.
func (p *partition) commitsInTransaction() bool {
	c := p.config()
	return p.topic.srv.rules.relatives == relativesReset && len(c.Parents)+len(c.Children) > 0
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

// checkSession checks that a session holds every partition that its CommitOffset would change.
// Source: ydb/core/persqueue/pqtablet/partition/partition.cpp, BeginTransactionData.
func (p *partition) checkSession(consumer, session string, offset int64) error {
	holds := func(target *partition) bool {
		ps := target.reader(consumer)
		return ps != nil && ps.session.id == session && !ps.isInterrupted()
	}
	_, end := p.bounds()
	switch {
	case holds(p):
	case !p.commitsInTransaction():
		return statusf(Ydb.StatusIds_SESSION_EXPIRED, "set offset in already dead session %s", session)
	case offset < end || !p.ended(consumer):
		return statusf(Ydb.StatusIds_ABORTED, "session %s does not hold partition %d", session, p.id)
	}

	lenient := !p.topic.srv.rules.cluster
	for _, ancestor := range p.ancestors() {
		finished := ancestor.ended(consumer) || (lenient && ancestor.drained(consumer))
		if !finished && !holds(ancestor) {
			return statusf(Ydb.StatusIds_ABORTED, "session %s does not hold the unfinished partition %d", session, ancestor.id)
		}
	}
	return nil
}

// checkOffset validates the offset of a CommitOffset, and returns the one to store.
func (p *partition) checkOffset(consumer string, offset int64) (int64, error) {
	profile := &p.topic.srv.rules
	start, end := p.bounds()
	switch {
	case offset >= 0 && p.commitsInTransaction():
	case offset < 0, offset < start && profile.pastCommitsRejected:
		return 0, badRequest("set offset %d to past: the partition starts at %d", offset, start)
	case offset > end:
		return 0, badRequest("strict commit can't set offset %d to future: the partition ends at %d", offset, end)
	case offset < end && profile.relatives == relativesIgnored && p.ended(consumer):
		return 0, badRequest("set offset %d to past for consumer %s for inactive partition", offset, consumer)
	}
	return min(max(offset, start), end), nil
}
