package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/homes"
	"sqsgate/internal/packed"
	"sqsgate/partition"
)

// The range of peer protocol versions that this build supports, inclusive. The version also covers
// what gateways write to journals. Version 1 cannot read the deduplication IDs of a backlog, and
// version 2 ignores the journal layout, the ID salt and the settings in the catalog.
const (
	PeerProtocolMin = 3
	PeerProtocolMax = 3
)

// sentinels lists the errors that determine a client's response. Their indexes are part of the
// peer protocol.
func sentinels() []error {
	return []error{
		consumer.ErrUnavailable, // also stands for every unlisted error
		consumer.ErrHandle, consumer.ErrExpired, consumer.ErrGone, consumer.ErrTooLong, consumer.ErrOverLimit,
		consumer.ErrThrottled, consumer.ErrBusy, consumer.ErrQueueGone, consumer.ErrMoved,
		partition.ErrUnavailable, partition.ErrThrottled, partition.ErrOverloaded, partition.ErrDenied, partition.ErrTopicGone, partition.ErrRefused,
		codec.ErrMetadataTooLarge, errPurged, consumer.ErrOtherQueue, consumer.ErrInDoubt, consumer.ErrNoPartition,
	}
}

// unmovable is the error code of *consumer.UnmovableError.
const unmovable = 1000

func encodeError(err error) *forward.Error {
	if err == nil {
		return nil
	}
	e := &forward.Error{Text: err.Error()}
	var cannot *consumer.UnmovableError
	if errors.As(err, &cannot) {
		return &forward.Error{Of: unmovable, Text: cannot.Reason.Error()}
	}
	for i, known := range sentinels() {
		if i > 0 && errors.Is(err, known) {
			e.Of = i
			return e
		}
	}
	return e
}

func decodeError(e *forward.Error) error {
	if e == nil {
		return nil
	}
	list := sentinels()
	switch {
	case e.Of == unmovable:
		return &consumer.UnmovableError{Reason: errors.New(e.Text)}
	case e.Of < 0 || e.Of >= len(list):
		return fmt.Errorf("%w: %s", list[0], e.Text)
	case e.Text == list[e.Of].Error():
		return list[e.Of]
	}
	return fmt.Errorf("%w: at the queue owner: %s", list[e.Of], e.Text)
}

// encodeOperation encodes an operation for another gateway.
func (s *Server) encodeOperation(q *queue, op *operation, relayed bool) ([]byte, error) {
	w := forward.Operation{
		Kind: uint8(op.kind), Queue: q.Name, Incarnation: q.Incarnation, View: s.opts.Homes.View(), Relay: relayed, Wrote: s.recent.of(q.Topic),
		Repeated: op.repeated, Handles: op.handles, Seen: op.seen, Target: op.target, Most: op.most, Peek: op.peek,
	}
	if op.kind == opReceive {
		w.Max, w.Visibility, w.Wait, w.AttemptID = op.receive.Max, op.receive.Visibility, op.receive.Wait, op.receive.AttemptID
	}
	if op.kind == opDepth {
		w.Kind, w.View, w.Depth = uint8(opCatalog), 0, true
	}
	for _, c := range op.changes {
		w.Handles, w.Timeouts = append(w.Handles, c.Handle), append(w.Timeouts, c.Timeout)
	}
	for i := range op.out {
		if op.out[i].err == nil {
			w.Messages = append(w.Messages, op.out[i].message)
		}
	}
	data, err := w.MarshalMsg(nil)
	if err != nil {
		return nil, fmt.Errorf("encoding an operation for another gateway: %w", err)
	}
	return data, nil
}

// operationOf converts a forwarded operation to a local one.
func operationOf(w *forward.Operation) *operation {
	op := &operation{kind: kind(w.Kind), handles: w.Handles, seen: w.Seen, target: w.Target, most: w.Most, peek: w.Peek, relayed: w.Relay, repeated: w.Repeated}
	op.receive = consumer.ReceiveRequest{Max: w.Max, Visibility: w.Visibility, Wait: w.Wait, AttemptID: w.AttemptID}
	if op.kind == opVisibility {
		op.handles = nil
		for i, h := range w.Handles {
			op.changes = append(op.changes, consumer.VisibilityChange{Handle: h, Timeout: w.Timeouts[i]})
		}
	}
	for i := range w.Messages {
		op.out = append(op.out, outgoing{message: w.Messages[i]})
	}
	return op
}

// checkOperation rejects operations that a correct gateway never sends.
func checkOperation(w *forward.Operation) error {
	switch k := kind(w.Kind); {
	case k < opReceive || k > opDepth:
		return fmt.Errorf("unknown operation %d", w.Kind)
	case k == opVisibility && len(w.Handles) != len(w.Timeouts):
		return errors.New("a visibility change is incomplete")
	case len(w.Handles) > api.MaxBatchEntries || len(w.Messages) > api.MaxBatchEntries:
		return errors.New("too many batch entries")
	case k == opReceive && (w.Max < 1 || w.Max > api.MaxBatchEntries || w.Wait < 0 || w.Wait > api.MaxWaitSeconds*time.Second):
		return errors.New("a receive is out of range")
	case w.Visibility < 0 || w.Visibility > maxVisibility || slices.ContainsFunc(w.Timeouts, func(d time.Duration) bool { return d < 0 || d > maxVisibility }):
		return errors.New("a visibility timeout is out of range")
	case k == opPeek && !validPeek(w.Peek):
		return errors.New("a peek is out of range")
	case w.Most < 0:
		return errors.New("the message count is negative")
	}
	return nil
}

const maxVisibility = api.MaxVisibilitySeconds * time.Second

// decodeOperation decodes and validates an operation from another gateway.
func decodeOperation(data []byte) (*forward.Operation, error) {
	w := new(forward.Operation)
	err := packed.Unmarshal(data, w)
	if w.Depth {
		w.Kind = uint8(opDepth)
	}
	if err == nil {
		err = checkOperation(w)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot decode an operation from another gateway: %w", err)
	}
	return w, nil
}

func (o *outcome) wire(op *operation) *forward.Outcome {
	d := &o.depth
	w := &forward.Outcome{Err: encodeError(o.err), Visible: d.Visible, InFlight: d.InFlight, Delayed: d.Delayed, Oldest: d.Oldest, Written: d.Written, Moved: o.moved}
	if o.peeked != nil {
		w.Peeked = o.peeked.encode()
	}
	for _, err := range o.errs {
		w.Errs = append(w.Errs, encodeError(err))
	}
	for i := range o.received {
		m := &o.received[i]
		w.Received = append(w.Received, forward.Received{
			Handle: m.Handle, Partition: m.Partition, Offset: m.Offset, Written: m.Written.UnixMilli(),
			FirstReceived: m.FirstReceived.UnixMilli(), ReceiveCount: m.ReceiveCount, Record: m.Record,
		})
	}
	for i := range op.out {
		r := &op.out[i]
		w.Sent = append(w.Sent, forward.Sent{MessageID: r.result.MessageID, SequenceNumber: r.result.SequenceNumber, Err: encodeError(r.err)})
	}
	return w
}

// decode decodes another gateway's response, and records the results of sent messages.
func (a *attempt) decode(data []byte) (o outcome, err error) {
	var w forward.Outcome
	if err := packed.Unmarshal(data, &w); err != nil {
		return o, fmt.Errorf("%w: cannot decode the response of another gateway: %w", consumer.ErrUnavailable, err)
	}
	if w.Elsewhere {
		return o, homes.ErrElsewhere
	}
	if w.Err == nil && !fits(&w, &a.op) {
		return o, fmt.Errorf("%w: the response of another gateway does not match the request: %d results, %d messages, %d sent", consumer.ErrUnavailable, len(w.Errs), len(w.Received), len(w.Sent))
	}
	if w.Err == nil && a.op.kind == opPeek {
		if err := json.Unmarshal(w.Peeked, &o.peeked); err != nil || o.peeked == nil {
			return o, fmt.Errorf("%w: the response of another gateway to a peek is invalid", consumer.ErrUnavailable)
		}
	}
	o.err, o.moved, o.catalog = decodeError(w.Err), w.Moved, w.Catalog
	o.depth = consumer.Depth{Counts: consumer.Counts{Visible: w.Visible, InFlight: w.InFlight, Delayed: w.Delayed}, Oldest: w.Oldest, Written: w.Written}
	for _, e := range w.Errs {
		o.errs = append(o.errs, decodeError(e))
	}
	for i := range w.Received {
		m := &w.Received[i]
		o.received = append(o.received, consumer.Received{
			Handle: m.Handle, Partition: m.Partition, Offset: m.Offset, Written: time.UnixMilli(m.Written),
			FirstReceived: time.UnixMilli(m.FirstReceived), ReceiveCount: m.ReceiveCount, Record: m.Record,
		})
	}
	a.recordSent(w.Sent)
	return o, nil
}

// fits reports whether w has exactly the results that op requires.
func fits(w *forward.Outcome, op *operation) bool {
	most, unsent := 0, 0
	if op.kind == opReceive {
		most = op.receive.Max
	}
	if op.kind == opSend {
		unsent = op.unsent()
	}
	return len(w.Errs) == len(op.handles)+len(op.changes) && len(w.Received) <= most && len(w.Sent) == unsent &&
		!slices.ContainsFunc(w.Sent, func(s forward.Sent) bool { return s.Err == nil && s.MessageID == "" })
}

// PeerHandler serves an operation that another gateway forwarded. It is the handler of the peer port.
func (s *Server) PeerHandler(ctx context.Context, _ string, request []byte) ([]byte, error) {
	w, err := decodeOperation(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.opts.RequestTimeout+w.Wait)
	defer cancel()
	switch kind(w.Kind) { //nolint:exhaustive // the others are about a queue
	case opRelease:
		return nil, s.released(ctx, w)
	case opCatalog:
		s.opts.Catalog.AwaitPosition(ctx, w.View)
		return nil, nil
	}
	op := operationOf(w)
	o, err := s.performFor(ctx, w, op)
	out := &forward.Outcome{Elsewhere: true}
	if !errors.Is(err, homes.ErrElsewhere) {
		if err != nil {
			o.err = err
		}
		out = o.wire(op)
		if o.gone(op) {
			out.Catalog = s.opts.Catalog.Position()
		}
	}
	response, err := out.MarshalMsg(nil)
	s.opts.Consumer.Release(o.received)
	if err != nil {
		return nil, fmt.Errorf("encoding an outcome for another gateway: %w", err)
	}
	return response, nil
}
