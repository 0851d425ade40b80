package gateway

import (
	"context"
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

// Protocols of operations that this version speaks, both ends included. A protocol also stands for
// what its gateways write to journals: those of protocol 1 cannot read the ids of a backlog, and
// those of protocol 2 ignore the journal layout, the ID salt and the settings in the catalog.
const (
	PeerProtocolMin = 3
	PeerProtocolMax = 3
)

// sentinels are the errors that a client's answer depends on. Their places are part of the
// protocol.
func sentinels() []error {
	return []error{
		consumer.ErrUnavailable, // for every other error, too
		consumer.ErrHandle, consumer.ErrExpired, consumer.ErrGone, consumer.ErrTooLong, consumer.ErrOverLimit,
		consumer.ErrThrottled, consumer.ErrBusy, consumer.ErrQueueGone, consumer.ErrMoved,
		partition.ErrUnavailable, partition.ErrThrottled, partition.ErrOverloaded, partition.ErrDenied, partition.ErrTopicGone, partition.ErrRefused,
		codec.ErrMetadataTooLarge, errPurged, consumer.ErrOtherQueue, consumer.ErrInDoubt,
	}
}

// unmovable is the number of *consumer.UnmovableError.
const unmovable = 1000

func wired(err error) *forward.Error {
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

func unwired(e *forward.Error) error {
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
	return fmt.Errorf("%w: at its home: %s", list[e.Of], e.Text)
}

// encodeOperation makes the bytes of an operation for another gateway.
func (s *Server) encodeOperation(q *queue, op *operation, relayed bool) ([]byte, error) {
	w := forward.Operation{
		Kind: uint8(op.kind), Queue: q.Name, Incarnation: q.Incarnation, View: s.opts.Homes.View(), Relay: relayed, Wrote: s.recent.of(q.Topic),
		Repeated: op.repeated, Handles: op.handles, Seen: op.seen, Target: op.target, Most: op.most,
	}
	if op.kind == opReceive {
		w.Max, w.Visibility, w.Wait, w.AttemptID = op.receive.Max, op.receive.Visibility, op.receive.Wait, op.receive.AttemptID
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

// operationOf is what w asks for.
func operationOf(w *forward.Operation) *operation {
	op := &operation{kind: kind(w.Kind), handles: w.Handles, seen: w.Seen, target: w.Target, most: w.Most, relayed: w.Relay, repeated: w.Repeated}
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

// checkOperation refuses what no gateway asks for.
func checkOperation(w *forward.Operation) error {
	switch k := kind(w.Kind); {
	case k < opReceive || k > opRelease:
		return fmt.Errorf("operation %d is not known", w.Kind)
	case k == opVisibility && len(w.Handles) != len(w.Timeouts):
		return errors.New("a visibility change is incomplete")
	case len(w.Handles) > api.MaxBatchEntries || len(w.Messages) > api.MaxBatchEntries:
		return errors.New("there are more entries than a batch has")
	case k == opReceive && (w.Max < 1 || w.Max > api.MaxBatchEntries || w.Wait < 0 || w.Wait > api.MaxWaitSeconds*time.Second):
		return errors.New("a receive is out of range")
	case w.Visibility < 0 || w.Visibility > maxVisibility || slices.ContainsFunc(w.Timeouts, func(d time.Duration) bool { return d < 0 || d > maxVisibility }):
		return errors.New("a visibility timeout is out of range")
	case w.Most < 0:
		return errors.New("a number of messages is below 0")
	}
	return nil
}

const maxVisibility = api.MaxVisibilitySeconds * time.Second

// decodeOperation reads an operation of another gateway.
func decodeOperation(data []byte) (*forward.Operation, error) {
	w := new(forward.Operation)
	err := packed.Unmarshal(data, w)
	if err == nil {
		err = checkOperation(w)
	}
	if err != nil {
		return nil, fmt.Errorf("the operation of another gateway cannot be read: %w", err)
	}
	return w, nil
}

func (o *outcome) wire(op *operation) *forward.Outcome {
	w := &forward.Outcome{Err: wired(o.err), Visible: o.counts.Visible, InFlight: o.counts.InFlight, Delayed: o.counts.Delayed, Moved: o.moved}
	for _, err := range o.errs {
		w.Errs = append(w.Errs, wired(err))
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
		w.Sent = append(w.Sent, forward.Sent{MessageID: r.result.MessageID, SequenceNumber: r.result.SequenceNumber, Err: wired(r.err)})
	}
	return w
}

// decode reads an answer of another gateway, and notes what it says of messages that were sent.
func (a *attempt) decode(data []byte) (o outcome, err error) {
	var w forward.Outcome
	if err := packed.Unmarshal(data, &w); err != nil {
		return o, fmt.Errorf("%w: the answer of another gateway cannot be read: %w", consumer.ErrUnavailable, err)
	}
	if w.Elsewhere {
		return o, homes.ErrElsewhere
	}
	if w.Err == nil && !fits(&w, &a.op) {
		return o, fmt.Errorf("%w: the answer of another gateway does not fit: %d results, %d messages, %d sent", consumer.ErrUnavailable, len(w.Errs), len(w.Received), len(w.Sent))
	}
	o.err, o.moved, o.catalog = unwired(w.Err), w.Moved, w.Catalog
	o.counts = consumer.Counts{Visible: w.Visible, InFlight: w.InFlight, Delayed: w.Delayed}
	for _, e := range w.Errs {
		o.errs = append(o.errs, unwired(e))
	}
	for i := range w.Received {
		m := &w.Received[i]
		o.received = append(o.received, consumer.Received{
			Handle: m.Handle, Partition: m.Partition, Offset: m.Offset, Written: time.UnixMilli(m.Written),
			FirstReceived: time.UnixMilli(m.FirstReceived), ReceiveCount: m.ReceiveCount, Record: m.Record,
		})
	}
	a.answered(w.Sent)
	return o, nil
}

// fits reports whether w has a result for all that op asks for, and for nothing else.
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

// PeerHandler answers an operation that another gateway has sent: the handler of the peers port.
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
	answer, err := out.MarshalMsg(nil)
	s.opts.Consumer.Release(o.received)
	if err != nil {
		return nil, fmt.Errorf("encoding an outcome for another gateway: %w", err)
	}
	return answer, nil
}
