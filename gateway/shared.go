package gateway

import (
	"context"
	"errors"
	"slices"

	"sqsgate/consumer"
)

// Whatever is asked of the shared consumer of a queue is an operation. It is carried out in this
// process, or, where there are several gateways, at the home of the queue: then shared_wire.go has
// what goes over to it and comes back.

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
	opCatalog // the catalogue has changed: it is read
	opRelease // another gateway is the home of the queue: it is ended here
)

func (k kind) String() string {
	return [...]string{"", "receive", "delete", "visibility", "return", "purge", "counts", "send", "move", "catalog", "release"}[k]
}

// operation is one request to the shared consumer of a queue. Which members count is up to kind.
type operation struct {
	kind    kind
	receive consumer.ReceiveRequest
	handles []string
	changes []consumer.VisibilityChange
	seen    bool // see giveBack
	out     []outgoing
	target  uint64 // of a move
	most    int
	// relayed: another gateway has sent it on.
	relayed bool
	// repeated: an earlier try may have taken effect.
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

// outcome is what came of an operation. Errors of single entries are in errs, or in out.
type outcome struct {
	received []consumer.Received
	errs     []error
	counts   consumer.Counts
	moved    int
	err      error
	catalog  int64 // see forward.Outcome
}

// gone reports whether an operation found its queue gone.
func (o *outcome) gone(op *operation) bool {
	return isGone(o.err) || slices.ContainsFunc(o.errs, isGone) || slices.ContainsFunc(op.out, func(m outgoing) bool { return isGone(m.err) })
}

// perform carries an operation out in this process.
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
			return outcome{err: consumer.ErrInDoubt} // a receive that is undone leaves its handle to the next one
		}
		o.errs = c.Queue(q.spec).Return(ctx, op.handles, op.seen)
	case opPurge:
		o.err = s.purge(ctx, q, op.repeated)
	case opCounts:
		o.counts, o.err = c.Counts(ctx, q.spec)
	case opSend:
		s.sendFIFO(ctx, q, op.out)
		return o // sendFIFO traces its own waits.
	case opMove:
		if op.repeated {
			return outcome{err: consumer.ErrInDoubt} // the task must learn that its count may be short
		}
		o.moved, o.err = c.Queue(q.spec).MoveOut(ctx, op.target, op.most)
	case opCatalog, opRelease: // see PeerHandler
	}
	wait.endOperation("consumer", op, &o)
	return o
}

// errPurged: the queue was purged a moment ago.
var errPurged = errors.New("the queue was purged within the last minute")

// purge purges a queue, unless that was done a moment ago. One that is repeated may have done that itself.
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

// do carries an operation out where the queue is served.
func (s *Server) do(ctx context.Context, q *queue, op *operation) outcome {
	if s.opts.Homes == nil {
		return s.perform(ctx, q, op)
	}
	return s.doAtHome(ctx, q, op)
}

func (s *Server) shareReceive(ctx context.Context, q *queue, ask consumer.ReceiveRequest) ([]consumer.Received, error) {
	o := s.do(ctx, q, &operation{kind: opReceive, receive: ask})
	return o.received, o.err
}

func (s *Server) shareDelete(ctx context.Context, q *queue, handles []string) []error {
	return s.do(ctx, q, &operation{kind: opDelete, handles: handles}).errs
}

func (s *Server) shareVisibility(ctx context.Context, q *queue, changes []consumer.VisibilityChange) []error {
	return s.do(ctx, q, &operation{kind: opVisibility, changes: changes}).errs
}

func (s *Server) shareReturn(ctx context.Context, q *queue, handles []string, seen bool) error {
	return errors.Join(s.do(ctx, q, &operation{kind: opReturn, handles: handles, seen: seen}).errs...)
}

func (s *Server) sharePurge(ctx context.Context, q *queue) error {
	return s.do(ctx, q, &operation{kind: opPurge}).err
}

func (s *Server) shareCounts(ctx context.Context, q *queue) (consumer.Counts, error) {
	o := s.do(ctx, q, &operation{kind: opCounts})
	return o.counts, o.err
}

func (s *Server) shareMove(ctx context.Context, q *queue, target uint64, most int) (int, error) {
	o := s.do(ctx, q, &operation{kind: opMove, target: target, most: most})
	return o.moved, o.err
}

// EndWaits answers the receives that wait at other gateways, and makes later ones answer at
// once: the process is about to stop. consumer.EndWaits is for those that wait here.
func (s *Server) EndWaits() { s.endWaits() }
