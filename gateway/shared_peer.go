package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/homes"
	"sqsgate/internal/retry"
)

const (
	// catalogWait bounds how long an operation of another gateway waits for this one's catalogue
	// to know of the queue what the sender's does, and catalogRetry is how often that is looked at.
	catalogWait  = time.Second
	catalogRetry = 5 * time.Millisecond
)

// performFor carries out an operation of another gateway. homes.ErrElsewhere: the queue has its home
// elsewhere, and the operation is not to be passed on.
func (s *Server) performFor(ctx context.Context, w *forward.Operation, op *operation) (outcome, error) {
	q, err := s.queueOf(ctx, w)
	if err != nil {
		return outcome{}, err
	}
	here := s.opts.Homes.Here(q.key)
	if !here {
		s.opts.Homes.Await(ctx, w.View)
		here = s.opts.Homes.Here(q.key)
	}
	for _, end := range w.Wrote {
		s.opts.Consumer.Wrote(q.Topic, end.Partition, end.Offset)
	}
	switch {
	case here:
		o := s.perform(ctx, q, op)
		if ctx.Err() != nil && len(o.received) > 0 {
			s.giveBack(ctx, q, o.received, op.receive.AttemptID != "")
			s.opts.Consumer.Release(o.received)
			o.received = nil
		}
		return o, nil
	case w.Relay:
		return s.do(ctx, q, op), nil
	}
	return outcome{}, homes.ErrElsewhere
}

// queueOf waits until the catalogue has the queue of an operation, as its sender's has.
func (s *Server) queueOf(ctx context.Context, w *forward.Operation) (*queue, error) {
	for began := time.Now(); ; {
		q, err := s.queues.get(ctx, w.Queue)
		switch {
		case err == nil && q.Incarnation == w.Incarnation:
			return q, nil
		case err != nil && !errors.Is(err, catalog.ErrNotFound):
			return nil, fmt.Errorf("%w: %w", consumer.ErrUnavailable, err)
		}
		if time.Since(began) >= catalogWait || !retry.Wait(ctx, catalogRetry, nil) {
			return nil, fmt.Errorf("%w: the catalogue does not have the queue as another gateway's has", consumer.ErrMoved)
		}
	}
}

// awaitCatalog waits until the catalogue has been read as far as by a home that found a queue gone.
// Until then a queue that is being deleted looks like one that is there again: its topic goes last.
func (s *Server) awaitCatalog(ctx context.Context, position int64) {
	ctx, cancel := context.WithTimeout(ctx, catalogWait)
	defer cancel()
	s.opts.Catalog.AwaitPosition(ctx, position)
}

// ReleaseRequest is the request that asks another gateway to end a queue, whose home is here now.
func ReleaseRequest(queue string, view int64) []byte {
	return encoded(&forward.Operation{Kind: uint8(opRelease), Queue: queue, View: view})
}

// tellWait bounds how long a change of the catalogue waits until the other gateways know of it.
const tellWait = 200 * time.Millisecond

// TellChange has the other gateways read the catalogue as far as this one has.
func (s *Server) TellChange(ctx context.Context) {
	if s.opts.Homes != nil {
		wait := s.startWait(ctx)
		s.opts.Homes.Tell(ctx, catalogRequest(s.opts.Catalog.Position()), tellWait)
		wait.end("peer", "catalog", nil)
	}
}

// catalogRequest asks another gateway to read the catalogue up to a position.
func catalogRequest(position int64) []byte {
	return encoded(&forward.Operation{Kind: uint8(opCatalog), View: position})
}

// encoded is an operation that is about no messages.
func encoded(w *forward.Operation) []byte {
	data, err := w.MarshalMsg(nil)
	if err != nil {
		panic("gateway: an operation cannot be encoded: " + err.Error()) // a text and numbers
	}
	return data
}

// released ends a queue that has its home elsewhere. Its name is that of consumer.Spec.Key.
func (s *Server) released(ctx context.Context, w *forward.Operation) error {
	topic, name, ok := consumer.SplitKey(w.Queue)
	if !ok {
		return fmt.Errorf("%q is no queue", w.Queue)
	}
	s.opts.Homes.Await(ctx, w.View)
	s.opts.Consumer.Move(topic, name)
	return nil
}
