package gateway

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/homes"
	"sqsgate/internal/packed"
	"sqsgate/partition"
)

// Protocols of operations that this version speaks, both ends included. A protocol also stands for
// what its gateways write to journals: those of protocol 1 cannot read the ids of a backlog.
const (
	PeerProtocolMin = 2
	PeerProtocolMax = 2
)

// wireOperation is an operation on its way to the home of a queue.
type wireOperation struct {
	Kind        kind           `msgpack:"k"`
	Queue       string         `msgpack:"q"`
	Incarnation uint64         `msgpack:"i"`
	View        int64          `msgpack:"v"` // how far the sender has read the log of gateways
	Relay       bool           `msgpack:"r,omitempty"`
	Wrote       []writtenUntil `msgpack:"w,omitempty"`

	Max        int             `msgpack:"m,omitempty"`
	Visibility time.Duration   `msgpack:"t,omitempty"`
	Wait       time.Duration   `msgpack:"u,omitempty"`
	AttemptID  string          `msgpack:"a,omitempty"`
	Handles    []string        `msgpack:"h,omitempty"`
	Timeouts   []time.Duration `msgpack:"x,omitempty"` // of visibility changes
	Seen       bool            `msgpack:"s,omitempty"`
	Messages   []codec.Message `msgpack:"b,omitempty"`
	Target     uint64          `msgpack:"g,omitempty"`
	Most       int             `msgpack:"n,omitempty"`
}

// wireOutcome is what came of it.
type wireOutcome struct {
	Elsewhere bool           `msgpack:"e,omitempty"` // the gateway is not the home
	Err       *wireError     `msgpack:"f,omitempty"`
	Errs      []*wireError   `msgpack:"l,omitempty"`
	Received  []wireReceived `msgpack:"m,omitempty"`
	Visible   int64          `msgpack:"a,omitempty"`
	InFlight  int64          `msgpack:"b,omitempty"`
	Delayed   int64          `msgpack:"c,omitempty"`
	Sent      []sent         `msgpack:"s,omitempty"`
	Moved     int            `msgpack:"n,omitempty"`
}

// sent is the result of one FIFO message.
type sent struct {
	MessageID      string     `msgpack:"i,omitempty"`
	SequenceNumber string     `msgpack:"s,omitempty"`
	Err            *wireError `msgpack:"e,omitempty"`
}

// wireReceived is consumer.Received.
type wireReceived struct {
	Handle        string       `msgpack:"h"`
	Partition     int64        `msgpack:"p"`
	Offset        int64        `msgpack:"o"`
	Written       int64        `msgpack:"w"` // ms
	FirstReceived int64        `msgpack:"f"` // ms
	ReceiveCount  int          `msgpack:"c"`
	Record        codec.Record `msgpack:"r"`
}

// wireError is an error by the number of what it is, and its text.
type wireError struct {
	Of   int    `msgpack:"o"`
	Text string `msgpack:"t"`
}

// sentinels are the errors that a client's answer depends on. Their places are part of the
// protocol.
func sentinels() []error {
	return []error{
		consumer.ErrUnavailable, // for every other error, too
		consumer.ErrHandle, consumer.ErrExpired, consumer.ErrGone, consumer.ErrTooLong, consumer.ErrOverLimit,
		consumer.ErrThrottled, consumer.ErrBusy, consumer.ErrQueueGone, consumer.ErrMoved,
		partition.ErrUnavailable, partition.ErrThrottled, partition.ErrOverloaded, partition.ErrDenied, partition.ErrTopicGone, partition.ErrRefused,
		codec.ErrMetadataTooLarge, errPurged, consumer.ErrOtherQueue,
	}
}

// unmovable is the number of *consumer.UnmovableError.
const unmovable = 1000

func wired(err error) *wireError {
	if err == nil {
		return nil
	}
	e := &wireError{Text: err.Error()}
	var cannot *consumer.UnmovableError
	if errors.As(err, &cannot) {
		return &wireError{Of: unmovable, Text: cannot.Reason.Error()}
	}
	for i, known := range sentinels() {
		if i > 0 && errors.Is(err, known) {
			e.Of = i
			return e
		}
	}
	return e
}

func (e *wireError) error() error {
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
	w := wireOperation{
		Kind: op.kind, Queue: q.Name, Incarnation: q.Incarnation, View: s.opts.Homes.View(), Relay: relayed, Wrote: s.recent.of(q.Topic),
		Handles: op.handles, Seen: op.seen, Target: op.target, Most: op.most,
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
	data, err := msgpack.Marshal(&w)
	if err != nil {
		return nil, fmt.Errorf("encoding an operation for another gateway: %w", err)
	}
	return data, nil
}

// operation is what w asks for.
func (w *wireOperation) operation() *operation {
	op := &operation{kind: w.Kind, handles: w.Handles, seen: w.Seen, target: w.Target, most: w.Most, relayed: w.Relay}
	op.receive = consumer.ReceiveRequest{Max: w.Max, Visibility: w.Visibility, Wait: w.Wait, AttemptID: w.AttemptID}
	if w.Kind == opVisibility {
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

// check refuses what no gateway asks for.
func (w *wireOperation) check() error {
	switch {
	case w.Kind < opReceive || w.Kind > opRelease:
		return fmt.Errorf("operation %d is not known", w.Kind)
	case w.Kind == opVisibility && len(w.Handles) != len(w.Timeouts):
		return errors.New("a visibility change is incomplete")
	case len(w.Handles) > api.MaxBatchEntries || len(w.Messages) > api.MaxBatchEntries:
		return errors.New("there are more entries than a batch has")
	case w.Kind == opReceive && (w.Max < 1 || w.Max > api.MaxBatchEntries || w.Wait < 0 || w.Wait > api.MaxWaitSeconds*time.Second):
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
func decodeOperation(data []byte) (*wireOperation, error) {
	w := new(wireOperation)
	err := packed.Unmarshal(data, w)
	if err == nil {
		err = w.check()
	}
	if err != nil {
		return nil, fmt.Errorf("the operation of another gateway cannot be read: %w", err)
	}
	return w, nil
}

func (o *outcome) wire(op *operation) *wireOutcome {
	w := &wireOutcome{Err: wired(o.err), Visible: o.counts.Visible, InFlight: o.counts.InFlight, Delayed: o.counts.Delayed, Moved: o.moved}
	for _, err := range o.errs {
		w.Errs = append(w.Errs, wired(err))
	}
	for i := range o.received {
		m := &o.received[i]
		w.Received = append(w.Received, wireReceived{
			Handle: m.Handle, Partition: m.Partition, Offset: m.Offset, Written: m.Written.UnixMilli(),
			FirstReceived: m.FirstReceived.UnixMilli(), ReceiveCount: m.ReceiveCount, Record: m.Record,
		})
	}
	for i := range op.out {
		r := &op.out[i]
		w.Sent = append(w.Sent, sent{MessageID: r.result.MessageID, SequenceNumber: r.result.SequenceNumber, Err: wired(r.err)})
	}
	return w
}

// decode reads an answer of another gateway, and notes what it says of messages that were sent.
func (a *attempt) decode(data []byte) (o outcome, err error) {
	var w wireOutcome
	if err := packed.Unmarshal(data, &w); err != nil {
		return o, fmt.Errorf("%w: the answer of another gateway cannot be read: %w", consumer.ErrUnavailable, err)
	}
	if w.Elsewhere {
		return o, homes.ErrElsewhere
	}
	if w.Err == nil && !w.answers(&a.op) {
		return o, fmt.Errorf("%w: the answer of another gateway does not fit: %d results, %d messages, %d sent", consumer.ErrUnavailable, len(w.Errs), len(w.Received), len(w.Sent))
	}
	o.err, o.moved = w.Err.error(), w.Moved
	o.counts = consumer.Counts{Visible: w.Visible, InFlight: w.InFlight, Delayed: w.Delayed}
	for _, e := range w.Errs {
		o.errs = append(o.errs, e.error())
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

// answers reports whether w has a result for all that op asks for, and for nothing else.
func (w *wireOutcome) answers(op *operation) bool {
	most, unsent := 0, 0
	if op.kind == opReceive {
		most = op.receive.Max
	}
	if op.kind == opSend {
		unsent = op.unsent()
	}
	return len(w.Errs) == len(op.handles)+len(op.changes) && len(w.Received) <= most && len(w.Sent) == unsent &&
		!slices.ContainsFunc(w.Sent, func(s sent) bool { return s.Err == nil && s.MessageID == "" })
}

// PeerHandler answers an operation that another gateway has sent: the handler of the peers port.
func (s *Server) PeerHandler(ctx context.Context, _ string, request []byte) ([]byte, error) {
	w, err := decodeOperation(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.opts.RequestTimeout+w.Wait)
	defer cancel()
	switch w.Kind { //nolint:exhaustive // the others are about a queue
	case opRelease:
		return nil, s.released(ctx, w)
	case opCatalog:
		s.opts.Catalog.AwaitPosition(ctx, w.View)
		return nil, nil
	}
	op := w.operation()
	o, err := s.performFor(ctx, w, op)
	out := &wireOutcome{Elsewhere: true}
	if !errors.Is(err, homes.ErrElsewhere) {
		if err != nil {
			o.err = err
		}
		out = o.wire(op)
	}
	answer, err := msgpack.Marshal(out)
	s.opts.Consumer.Release(o.received)
	if err != nil {
		return nil, fmt.Errorf("encoding an outcome for another gateway: %w", err)
	}
	return answer, nil
}
