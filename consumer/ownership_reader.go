package consumer

import (
	"context"

	"sqsgate/internal/ydb"
)

// readerOwnership serves the partitions that the server assigns to the queue's read session, for as long
// as that session lasts. It applies without Options.Home.
type readerOwnership struct {
	address string
	unused  func() bool // Queue.unused
}

func (m readerOwnership) serve(ctx context.Context, s *session) (opened bool, err error) {
	stream, err := s.open(ctx, m.address)
	if err != nil {
		return false, err
	}
	defer stream.close()
	if err := s.prepare(ctx); err != nil {
		return false, err
	}
	s.start()
	defer s.finish()
	if err := s.awaitInit(); err != nil {
		return false, err
	}
	// Owners take their journals over while the topic is checked, and then wait for the check.
	rejected := make(chan error, 1)
	s.spawn(func(ctx context.Context) {
		if err := s.client.checkTopic(ctx); err != nil {
			rejected <- err
			stream.cancel()
			return
		}
		s.accept()
	})
	err = s.serve(ctx, func() {}, func() bool { return m.requestStatus(s, stream) })
	select {
	case <-s.accepted:
		return true, err
	case err = <-rejected:
	default:
	}
	return false, err
}

// requestStatus reports whether the server may owe a silent read session a partition or a revocation.
// Another gateway may hold that partition, so a session that has one requests its status, and a session
// that has none is simply replaced. Otherwise silence is harmless.
func (m readerOwnership) requestStatus(s *session, stream *readStream) bool {
	lacks, other := s.assignment.lacksPartitionSession()
	owed := stream.suspect.Swap(false) || lacks && !m.unused()
	if owed && other != noSession {
		stream.queue(outgoing{msg: ydb.StatusRequest(other)})
	}
	return owed
}

// claims adopts the children of split partitions. The server assigns children only after the read
// session has read their parent to its end, and this session reads nothing. But it assigns them to the
// session that has the parent, so a claim to the parent is also a claim to its children. Every parent
// must be finished or served here, and at least one must be unfinished, because the server may assign
// the children of finished parents to any session.
func (readerOwnership) claims(partition int64, partitions topology, owners map[int64]*owner) (claimed bool) {
	for _, parent := range partitions[partition].parents {
		if p, known := partitions[parent]; known && !p.finished() {
			if claimed = owners[parent] != nil; !claimed {
				break
			}
		}
	}
	return claimed
}

func (readerOwnership) awaitMandate(context.Context) error { return nil }

func (readerOwnership) partitionStarted(ctx context.Context, s *session, p partitionStart) {
	switch o, replaced := s.assignment.assign(p, func(id int64) *owner { return s.newOwner(ctx, id) }); {
	case replaced != nil:
		s.spawn(func(context.Context) {
			replaced.abort()
			o.start()
		})
	case o != nil:
		o.start()
	}
}

// partitionStopped stops the partition's owner and those of its adopted children.
func (readerOwnership) partitionStopped(s *session, partitionSession int64, graceful bool) {
	o, stop := s.assignment.bySession(partitionSession), (*owner).abort
	if o == nil {
		return
	}
	if graceful {
		stop = (*owner).release
	}
	s.spawn(func(context.Context) {
		stop(o)
		for _, orphan := range s.assignment.unassign(o, partitionSession) {
			stop(orphan)
		}
		if graceful {
			s.stopped(partitionSession)
		}
	})
}

// mayRetry stops the owner of an adopted partition once the claim is gone, or it and the new owner would
// keep fencing each other. The same would happen to an owner whose read session has gone silent, so that
// session is probed.
func (m readerOwnership) mayRetry(ctx context.Context, o *owner) bool {
	if stream := o.session.stream.Load(); stream != nil {
		stream.suspect.Store(true)
	}
	return o.partitionSession.Load() != noSession || o.session.refresh(ctx) != nil || o.assignment.retain(o, m.claims)
}
