package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/retry"
)

const (
	// catalogWait bounds how long a forwarded operation waits for the local catalog to catch up
	// with the sender's. catalogRetry is the polling interval.
	catalogWait  = time.Second
	catalogRetry = 5 * time.Millisecond
)

// errOtherRestore rejects an operation between two gateways of which one has not noticed a restore yet, and will exit
// when it does. They would derive different IDs from the same offsets.
var errOtherRestore = fmt.Errorf("%w: one of the two gateways has not restarted since the topic server was restored", consumer.ErrUnavailable)

// ServePeer serves an operation that another gateway forwarded.
func (b *Broker) ServePeer(ctx context.Context, request []byte) ([]byte, error) {
	w, err := decodeOperation(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, b.opts.RequestTimeout+w.Wait)
	defer cancel()
	if notify := kind(w.Kind).describe().notify; notify != nil {
		return nil, notify(b, ctx, w)
	}
	o, elsewhere := b.performFor(ctx, w, operationOf(w))
	out := o.wire()
	out.Elsewhere = elsewhere
	if o.gone() {
		out.Catalog = b.Catalog.Position()
	}
	response, err := out.MarshalMsg(nil)
	b.Consumer.Free(o.received)
	if err != nil {
		return nil, fmt.Errorf("encoding an outcome for another gateway: %w", err)
	}
	return response, nil
}

// performFor runs an operation that another gateway forwarded. If this gateway does not own the queue, it relays the
// operation when asked to, and otherwise returns elsewhere=true.
func (b *Broker) performFor(ctx context.Context, w *forward.Operation, op *operation) (_ outcome, elsewhere bool) {
	q, err := b.awaitQueue(ctx, w)
	if err != nil {
		return outcome{err: err}, false
	}
	if op.restore != nil && *op.restore != q.Restores.Last() {
		return outcome{err: errOtherRestore}, false
	}
	if w.Shard < 0 || w.Shard >= max(1, q.spec.Shards) {
		return outcome{err: fmt.Errorf("%w: the queue has no shard %d", consumer.ErrUnavailable, w.Shard)}, false
	}
	if w.Shard > 0 {
		q = q.Shards()[w.Shard]
	}
	here := b.Homes.Here(q.key)
	if !here {
		b.Homes.Await(ctx, w.View)
		here = b.Homes.Here(q.key)
	}
	for _, end := range w.Wrote {
		b.Consumer.Wrote(q.Topic, end.Partition, end.Offset)
	}
	switch {
	case here:
		o := b.perform(ctx, q, op)
		if ctx.Err() != nil && len(o.received) > 0 {
			b.Return(ctx, q, o.received, false)
			b.Consumer.Free(o.received)
			o.received = nil
		}
		return o, false
	case w.Relay:
		return b.dispatch(ctx, q, op), false
	}
	return outcome{}, true
}

// awaitQueue waits until the local catalog has the queue that an operation names, and not an earlier
// queue of the same name.
func (b *Broker) awaitQueue(ctx context.Context, w *forward.Operation) (*Queue, error) {
	for began := time.Now(); ; {
		if q, err := b.lookupIncarnation(ctx, w.Queue, w.Incarnation); err == nil || errors.Is(err, consumer.ErrUnavailable) {
			return q, err
		}
		if time.Since(began) >= catalogWait || !retry.Wait(ctx, catalogRetry, nil) {
			return nil, fmt.Errorf("%w: the catalog does not have the queue incarnation that another gateway requested", consumer.ErrMoved)
		}
	}
}

// awaitCatalog waits for the local catalog to catch up after another gateway has reported a queue as deleted. Deleting
// a queue removes its topic last, so a lagging catalog could still find the topic and treat the queue as re-created.
func (b *Broker) awaitCatalog(ctx context.Context, position int64) {
	ctx, cancel := context.WithTimeout(ctx, catalogWait)
	defer cancel()
	b.Catalog.AwaitPosition(ctx, position)
}

// HandOffRequest encodes a request to another gateway to unload a queue that this gateway now owns.
func HandOffRequest(queue string, view int64) []byte {
	return encoded(&forward.Operation{Kind: uint8(opHandOff), Queue: queue, View: view})
}

func encoded(w *forward.Operation) []byte {
	data, err := w.MarshalMsg(nil)
	if err != nil {
		panic("broker: an operation cannot be encoded: " + err.Error()) // strings and numbers always encode
	}
	return data
}

// readCatalog waits until the local catalog has caught up with the sending gateway's, whose offset is in w.View.
func (b *Broker) readCatalog(ctx context.Context, w *forward.Operation) error {
	b.Catalog.AwaitPosition(ctx, w.View)
	return nil
}

// handOff unloads a queue that another gateway now owns. w.Queue is a consumer.Spec.Key.
func (b *Broker) handOff(ctx context.Context, w *forward.Operation) error {
	topic, name, ok := consumer.SplitKey(w.Queue)
	if !ok {
		return fmt.Errorf("invalid queue key %q", w.Queue)
	}
	b.Homes.Await(ctx, w.View)
	b.Consumer.HandOff(topic, name)
	return nil
}
