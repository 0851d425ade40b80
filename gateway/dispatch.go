package gateway

import (
	"context"
	"errors"
	"slices"

	"sqsgate/consumer"
	"sqsgate/gateway/forward"
)

// Every request to a queue's shared consumer is an operation. It runs in this process or, in cluster
// mode, at the queue owner. dispatch_retry.go retries operations, and forward_encoding.go encodes them.

// kind is what an operation does.
type kind uint8

const (
	opReceive kind = iota + 1
	opDelete
	opVisibility
	opReturn
	opPurge
	opCounts
	opSend // FIFO queues only
	opMove
	opCatalog // read the catalog up to a position
	opRelease // close the queue, because another gateway now owns it
	opPeek
	opDepth // see forward.Operation.Depth
)

func (k kind) String() string {
	return [...]string{"", "receive", "delete", "visibility", "return", "purge", "counts", "send", "move", "catalog", "release", "peek", "depth"}[k]
}

// operation is one request to the shared consumer of a queue. kind determines which fields apply.
type operation struct {
	kind    kind
	receive consumer.ReceiveRequest
	handles []string
	changes []consumer.VisibilityChange
	seen    bool // see releaseMessages
	out     []outgoing
	target  uint64 // of a move
	most    int
	peek    *forward.Peek
	// relayed means that a third gateway has relayed the operation.
	relayed bool
	// repeated means that an earlier attempt may have taken effect.
	repeated bool
}

// unsent counts the messages that have no error.
func (op *operation) unsent() (n int) {
	for i := range op.out {
		if op.out[i].err == nil {
			n++
		}
	}
	return n
}

// outcome is the result of an operation. Errors of single entries are in errs or in operation.out.
type outcome struct {
	received []consumer.Received
	errs     []error
	depth    consumer.Depth // opCounts sets only its Counts
	moved    int
	peeked   *peekResult
	err      error
	catalog  int64 // see forward.Outcome
}

// gone reports whether an operation found its queue gone.
func (o *outcome) gone(op *operation) bool {
	return isGone(o.err) || slices.ContainsFunc(o.errs, isGone) || slices.ContainsFunc(op.out, func(m outgoing) bool { return isGone(m.err) })
}

// perform runs an operation in this process.
func (s *Server) perform(ctx context.Context, q *queue, op *operation) (o outcome) {
	c, wait := s.opts.Consumer, s.startWait(ctx)
	switch op.kind {
	case opReceive:
		o.received, o.err = c.Queue(q.spec).Receive(ctx, op.receive)
	case opDelete:
		o.errs = c.Queue(q.spec).Delete(ctx, op.handles)
	case opVisibility:
		for i := range op.changes {
			op.changes[i].Repeated = op.repeated
		}
		o.errs = c.Queue(q.spec).ChangeVisibility(ctx, op.changes)
	case opReturn:
		if op.repeated && !op.seen {
			return outcome{err: consumer.ErrInDoubt} // after an undone receive, the next receive reuses the handle
		}
		o.errs = c.Queue(q.spec).Return(ctx, op.handles, op.seen)
	case opPurge:
		o.err = s.purge(ctx, q, op.repeated)
	case opCounts:
		o.depth.Counts, o.err = c.Counts(ctx, q.spec)
	case opDepth:
		o.depth, o.err = c.Depth(ctx, q.spec)
	case opSend:
		s.sendFIFO(ctx, q, op.out)
		return o // sendFIFO traces its own waits.
	case opMove:
		if op.repeated {
			return outcome{err: consumer.ErrInDoubt} // the task must learn that its count may be too low
		}
		o.moved, o.err = c.Queue(q.spec).MoveOut(ctx, op.target, op.most)
	case opPeek:
		o.peeked, o.err = s.peek(ctx, q, op.peek)
	case opCatalog, opRelease: // see PeerHandler
	}
	wait.endOperation("consumer", op, &o)
	return o
}

// errPurged rejects a purge within the PurgeCooldown.
var errPurged = errors.New("the queue was purged within the last minute")

// purge purges a queue unless it is in its cooldown. A retry ignores the cooldown, which its first
// attempt may have started.
func (s *Server) purge(ctx context.Context, q *queue, repeated bool) error {
	if !s.purged.mark(q.Name) && !repeated {
		return errPurged
	}
	err := s.opts.Consumer.Queue(q.spec).Purge(ctx)
	if err != nil {
		s.purged.clear(q.Name)
	}
	return err
}

// dispatch runs an operation at the gateway that owns the queue.
func (s *Server) dispatch(ctx context.Context, q *queue, op *operation) outcome {
	if s.opts.Homes == nil {
		return s.perform(ctx, q, op)
	}
	return s.dispatchToOwner(ctx, q, op)
}

func (s *Server) dispatchReceive(ctx context.Context, q *queue, ask consumer.ReceiveRequest) ([]consumer.Received, error) {
	o := s.dispatch(ctx, q, &operation{kind: opReceive, receive: ask})
	return o.received, o.err
}

func (s *Server) dispatchDelete(ctx context.Context, q *queue, handles []string) []error {
	return s.dispatch(ctx, q, &operation{kind: opDelete, handles: handles}).errs
}

func (s *Server) dispatchVisibility(ctx context.Context, q *queue, changes []consumer.VisibilityChange) []error {
	return s.dispatch(ctx, q, &operation{kind: opVisibility, changes: changes}).errs
}

func (s *Server) dispatchReturn(ctx context.Context, q *queue, handles []string, seen bool) error {
	return errors.Join(s.dispatch(ctx, q, &operation{kind: opReturn, handles: handles, seen: seen}).errs...)
}

func (s *Server) dispatchPurge(ctx context.Context, q *queue) error {
	return s.dispatch(ctx, q, &operation{kind: opPurge}).err
}

func (s *Server) dispatchCounts(ctx context.Context, q *queue) (consumer.Counts, error) {
	o := s.dispatch(ctx, q, &operation{kind: opCounts})
	return o.depth.Counts, o.err
}

func (s *Server) dispatchMove(ctx context.Context, q *queue, target uint64, most int) (int, error) {
	o := s.dispatch(ctx, q, &operation{kind: opMove, target: target, most: most})
	return o.moved, o.err
}

// EndWaits prepares for shutdown: it ends the long polls forwarded to other gateways, and makes later
// ones return immediately. consumer.EndWaits does the same for local long polls.
func (s *Server) EndWaits() { s.endWaits() }
