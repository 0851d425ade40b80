package broker

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"sqsgate/cluster/packed"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/broker/homes"
	"sqsgate/partition"
)

func (b *Broker) encodeOperation(q *Queue, op *operation, relayed bool) ([]byte, error) {
	w := forward.Operation{
		Kind: uint8(op.kind), Queue: q.Name, Incarnation: q.Incarnation, View: b.Homes.View(), Relay: relayed, Shard: q.spec.Shard,
		Repeated: op.repeated, Handles: op.handles, Messages: op.messages, Seen: op.seen, Target: op.target, Only: op.only, Most: op.maxMessages, Peek: op.peek, Edit: op.edit,
		Max: op.receive.Max, Visibility: op.receive.Visibility, Wait: op.ownerRequest().Wait, AttemptID: op.receive.AttemptID,
		Stamp: op.stamp, Restore: op.restore, Offsets: op.offsets, Backlog: op.backlog, Below: op.belowEnds, Whole: op.allPartitions,
		WholeSend: op.writeOptions.Whole, Part: op.writeOptions.Part, Resent: op.writeOptions.Resent,
	}
	w.Wrote = b.ownWrites(q, op)
	if op.kind == opDepth { // see forward.Operation.Depth
		w.Kind = uint8(opCatalog)
		w.View = 0
		w.Depth = true
	}
	for _, c := range op.changes {
		w.Handles = append(w.Handles, c.Handle)
		w.Timeouts = append(w.Timeouts, c.Timeout)
	}
	data, err := w.MarshalMsg(nil)
	if err != nil {
		return nil, fmt.Errorf("encoding an operation for another gateway: %w", err)
	}
	return data, nil
}

// ownWrites returns the offsets that this gateway has recently written. They are forwarded with an operation so that
// clients can read their own writes.
func (b *Broker) ownWrites(q *Queue, op *operation) []forward.Written {
	if op.longPoll {
		return nil
	}
	switch op.kind.describe().readsOwnWrites {
	case recentSends:
		return b.recent.of(q.topicKey)
	case recentPublications:
		return slices.Concat(op.published, b.published.of(q.asSNSTopic()))
	case noWrites:
	}
	return nil
}

// operationOf converts a forwarded operation to a local one. It copies only the batch entries that this kind of
// operation uses.
func operationOf(w *forward.Operation) *operation {
	op := &operation{
		kind: kind(w.Kind), relayed: w.Relay, repeated: w.Repeated,
		seen: w.Seen, target: w.Target, only: w.Only, maxMessages: w.Most, peek: w.Peek, edit: w.Edit,
		stamp: w.Stamp, restore: w.Restore, offsets: w.Offsets, backlog: w.Backlog, belowEnds: w.Below, allPartitions: w.Whole,
	}
	described := op.kind.describe()
	switch described.arguments {
	case receiveRequest:
		op.receive = consumer.ReceiveRequest{Max: w.Max, Visibility: w.Visibility, Wait: w.Wait, AttemptID: w.AttemptID}
	case handleBatch:
		op.handles = w.Handles
	case changeBatch:
		for i, h := range w.Handles {
			op.changes = append(op.changes, consumer.VisibilityChange{Handle: h, Timeout: w.Timeouts[i]})
		}
	case messageBatch:
		op.messages = w.Messages
		op.writeOptions = partition.WriteOptions{Whole: w.WholeSend, Part: w.Part, Resent: w.Resent}
	case plainArguments:
	}
	if described.readsOwnWrites == recentPublications {
		op.published = w.Wrote
	}
	return op
}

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

func (o *outcome) wire() *forward.Outcome {
	d := &o.depth
	w := &forward.Outcome{
		Err: encodeError(o.err), Moved: o.moved, Term: o.term, Pending: o.pending,
		Visible: d.Visible, InFlight: d.InFlight, Delayed: d.Delayed, Oldest: d.Oldest, Written: d.Written,
		ThrottledAgo: o.throttledAgo, ByMessageRate: o.byMessageRate,
	}
	if o.peeked != nil {
		w.Peeked, _ = json.Marshal(o.peeked) // strings and numbers always encode
	}
	if o.report != nil {
		w.Peeked, _ = json.Marshal(o.report)
	}
	if o.writes != nil {
		w.Peeked, _ = json.Marshal(o.writes)
	}
	for _, err := range o.errs {
		w.Errs = append(w.Errs, encodeError(err))
	}
	for i := range o.received {
		m := &o.received[i]
		w.Received = append(w.Received, forward.Received{
			Handle: m.Handle, Partition: m.Partition, Offset: m.Offset, Written: m.Written.UnixMilli(),
			FirstReceived: m.FirstReceived.UnixMilli(), ReceiveCount: m.ReceiveCount, PauseCount: m.PauseCount,
			Record: m.Record,
		})
	}
	for _, m := range o.sent {
		w.Sent = append(w.Sent, forward.Sent{MessageID: m.MessageID, SequenceNumber: m.SequenceNumber, Err: encodeError(m.Err), Partition: m.partition, End: m.end})
	}
	return w
}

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
	if decodeJSON := a.op.kind.describe().decodeJSON; decodeJSON != nil && w.Err == nil {
		if err := decodeJSON(w.Peeked, &o); err != nil {
			return o, err
		}
	}
	o.err = decodeError(w.Err)
	o.moved = w.Moved
	o.catalog = w.Catalog
	o.term = w.Term
	o.pending = w.Pending
	o.throttledAgo = w.ThrottledAgo
	o.byMessageRate = w.ByMessageRate
	o.depth = consumer.Depth{Counts: consumer.Counts{Visible: w.Visible, InFlight: w.InFlight, Delayed: w.Delayed}, Oldest: w.Oldest, Written: w.Written}
	for _, e := range w.Errs {
		o.errs = append(o.errs, decodeError(e))
	}
	for i := range w.Received {
		m := &w.Received[i]
		o.received = append(o.received, consumer.Received{
			Handle: m.Handle, Partition: m.Partition, Offset: m.Offset, Written: time.UnixMilli(m.Written),
			FirstReceived: time.UnixMilli(m.FirstReceived), ReceiveCount: m.ReceiveCount, PauseCount: m.PauseCount,
			Record: m.Record,
		})
	}
	for _, m := range w.Sent {
		o.sent = append(o.sent, Sent{MessageID: m.MessageID, SequenceNumber: m.SequenceNumber, Err: decodeError(m.Err), partition: m.Partition, end: m.End})
	}
	return o, nil
}

func decodePage(data []byte, o *outcome) error {
	if err := json.Unmarshal(data, &o.peeked); err != nil || o.peeked == nil {
		return fmt.Errorf("%w: the response of another gateway to a peek is invalid", consumer.ErrUnavailable)
	}
	return nil
}

func decodeReport(data []byte, o *outcome) error {
	if err := json.Unmarshal(data, &o.report); err != nil || o.report == nil {
		return fmt.Errorf("%w: the report of another gateway is invalid", consumer.ErrUnavailable)
	}
	return nil
}

// decodeWrites decodes the send statistics in another gateway's response.
func decodeWrites(data []byte, o *outcome) error {
	if len(data) == 0 {
		return nil
	}
	if err := json.Unmarshal(data, &o.writes); err != nil {
		return fmt.Errorf("%w: the write statistics of another gateway are invalid", consumer.ErrUnavailable)
	}
	return nil
}

// fits reports whether w has exactly the results that op requires.
func fits(w *forward.Outcome, op *operation) bool {
	switch {
	case len(w.Errs) != len(op.handles)+len(op.changes):
		return false
	case len(w.Received) > op.receive.Max:
		return false
	case len(w.Sent) != len(op.messages):
		return false
	}
	lacksID := func(s forward.Sent) bool { return s.Err == nil && s.MessageID == "" }
	return !slices.ContainsFunc(w.Sent, lacksID)
}
