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
	// catalogWait bounds how long a forwarded operation waits for the local catalog to catch up
	// with the sender's. catalogRetry is the polling interval.
	catalogWait  = time.Second
	catalogRetry = 5 * time.Millisecond
)

// performFor runs an operation that another gateway forwarded. It returns homes.ErrElsewhere if this
// gateway does not own the queue and the sender did not ask for a relay.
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
			s.releaseMessages(ctx, q, o.received, op.receive.AttemptID != "")
			s.opts.Consumer.Release(o.received)
			o.received = nil
		}
		return o, nil
	case w.Relay:
		return s.dispatch(ctx, q, op), nil
	}
	return outcome{}, homes.ErrElsewhere
}

// queueOf waits until the catalog has the incarnation of the queue that an operation names.
func (s *Server) queueOf(ctx context.Context, w *forward.Operation) (*queue, error) {
	for began := time.Now(); ; {
		q, err := s.queueOrTopic(ctx, w.Queue)
		switch {
		case err == nil && q.Incarnation == w.Incarnation:
			return q, nil
		case err != nil && !errors.Is(err, catalog.ErrNotFound):
			return nil, fmt.Errorf("%w: %w", consumer.ErrUnavailable, err)
		}
		if time.Since(began) >= catalogWait || !retry.Wait(ctx, catalogRetry, nil) {
			return nil, fmt.Errorf("%w: the catalog does not have the queue incarnation that another gateway requested", consumer.ErrMoved)
		}
	}
}

// awaitCatalog waits until the catalog reaches the position at which the owner found a queue gone.
// Until then, a queue that is being deleted looks re-created, because its topic is deleted last.
func (s *Server) awaitCatalog(ctx context.Context, position int64) {
	ctx, cancel := context.WithTimeout(ctx, catalogWait)
	defer cancel()
	s.opts.Catalog.AwaitPosition(ctx, position)
}

// ReleaseRequest encodes a request to another gateway to close a queue that this gateway now owns.
func ReleaseRequest(queue string, view int64) []byte {
	return encoded(&forward.Operation{Kind: uint8(opRelease), Queue: queue, View: view})
}

// notifyTimeout bounds how long a catalog change waits for the other gateways to read it.
const notifyTimeout = 200 * time.Millisecond

// TellChange asks the other gateways to read the catalog up to this gateway's position.
func (s *Server) TellChange(ctx context.Context) {
	if s.opts.Homes != nil {
		wait := s.startWait(ctx)
		s.opts.Homes.Tell(ctx, catalogRequest(s.opts.Catalog.Position()), notifyTimeout)
		wait.end("peer", "catalog", nil)
	}
}

// catalogRequest asks another gateway to read the catalog up to a position.
func catalogRequest(position int64) []byte {
	return encoded(&forward.Operation{Kind: uint8(opCatalog), View: position})
}

// encoded encodes an operation that carries no messages.
func encoded(w *forward.Operation) []byte {
	data, err := w.MarshalMsg(nil)
	if err != nil {
		panic("gateway: an operation cannot be encoded: " + err.Error()) // strings and numbers always encode
	}
	return data
}

// released closes a queue that another gateway now owns. w.Queue is a consumer.Spec.Key.
func (s *Server) released(ctx context.Context, w *forward.Operation) error {
	topic, name, ok := consumer.SplitKey(w.Queue)
	if !ok {
		return fmt.Errorf("invalid queue key %q", w.Queue)
	}
	s.opts.Homes.Await(ctx, w.View)
	s.opts.Consumer.Move(topic, name)
	return nil
}
