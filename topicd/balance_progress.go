package topicd

import "time"

// progress is what YDB's balancer knows about a partition. It is forgotten when the consumer's last session ends, and
// guarded by group.mu. Source: TPartition in ydb/core/persqueue/pqrb/read_balancer__balancing.cpp.
type progress struct {
	readable  bool // every ancestor is committed or finished
	committed bool // it has split, and is empty or was committed to its end; a later rewind does not change that
	finished  bool // a session has received its EndPartitionSession, or has started at its end
	// leadsChildren is set by EndPartitionSession. Until the partition is committed, its children then belong to its family.
	leadsChildren bool
	withheld      bool    // an ancestor is being read again, so not even the sessions that have named the partition get it
	restarts      int     // how often it was taken from a session that had read it without committing
	lastReader    *member // the last of those sessions, which gets it next only if there is no other
}

// progressOf returns the progress of a partition. The caller holds mu.
func (g *group) progressOf(id uint32) *progress {
	if g.progress[id] == nil {
		g.progress[id] = new(progress)
	}
	return g.progress[id]
}

// noteFinished records that a session has reached the end of a split partition. The caller holds mu.
//
// A client without auto_partitioning_support may still be processing the messages, so the children stay closed. If it
// does not commit, the partition is assigned again after a growing delay, until a session starts at its end.
func (g *group) noteFinished(ps *partSession) {
	at := g.progressOf(ps.part.id)
	if !at.readable {
		return
	}
	at.leadsChildren = ps.session.splitAware
	at.finished = ps.session.splitAware || ps.skipped()
	if at.finished || at.committed {
		return
	}

	const maxDoublings = 22 // exceeds every retention period
	at.restarts++
	retention := time.Duration(g.topic.config.Load().RetentionMs) * time.Millisecond
	time.AfterFunc(min(time.Second<<min(at.restarts, maxDoublings), retention), func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.owner[ps.part.id] == ps && !at.committed {
			at.lastReader = ps.member
			g.revoke(ps)
		}
	})
}

// resumed is called when a session starts on a split partition that has messages for it. If an earlier session had
// finished the partition, its descendants are closed again.
func (g *group) resumed(ps *partSession) {
	g.mu.Lock()
	defer g.mu.Unlock()
	at := g.progressOf(ps.part.id)
	if g.owner[ps.part.id] != ps || !at.finished {
		return
	}

	at.finished = false
	for _, id := range g.topic.config.Load().descendants(ps.part.id) {
		g.progressOf(id).withheld = true
	}
	g.balance()
}
