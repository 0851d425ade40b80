package consumer

import "context"

// ownership decides which partitions of a queue this process serves. It only keeps gateways from
// competing; safety comes from the journal's fence. The modes are homeOwnership and readerOwnership.
type ownership interface {
	// serve runs a session until it fails or the queue stops. opened reports whether it was accepted.
	serve(ctx context.Context, s *session) (opened bool, err error)
	// claims is the mode's claim function.
	claims(partition int64, partitions topology, owners map[int64]*owner) bool
	// awaitMandate waits until the queue's journal may be fenced or served from.
	awaitMandate(ctx context.Context) error
	// partitionStarted and partitionStopped handle the requests of the read session, and must not block.
	partitionStarted(ctx context.Context, s *session, p partitionStart)
	partitionStopped(s *session, partitionSession int64, graceful bool)
	// mayRetry reports whether an owner whose epoch has failed may start another.
	mayRetry(ctx context.Context, o *owner) bool
}

// partitionStart is the start of a partition session, with the server's committed offset.
type partitionStart struct{ partition, session, committed int64 }
