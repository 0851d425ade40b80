package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/homes"
	"sqsgate/partition"
)

// attempt is an operation under doAtHome: what of it is to be carried out still, and what has come
// of it so far.
type attempt struct {
	s     *Server
	q     *queue
	op    operation
	all   outcome
	ends  time.Time // of the wait of a receive
	which []int     // the entries that op is about, by their place in the whole
}

// doAtHome carries an operation out at the home of its queue.
func (s *Server) doAtHome(ctx context.Context, q *queue, op *operation) outcome {
	a := attempt{s: s, q: q, op: *op}
	if op.kind == opReceive && op.receive.Wait > 0 {
		a.ends = time.Now().Add(op.receive.Wait)
	}
	switch op.kind {
	case opDelete, opReturn:
		a.begin(len(op.handles))
	case opVisibility:
		a.begin(len(op.changes))
	case opSend, opReceive, opPurge, opCounts, opMove, opCatalog, opRelease:
	}
	if s.opts.Homes.Here(q.key) && a.take(s.perform(ctx, q, &a.op)) == nil {
		return a.result(nil)
	}
	if !a.ends.IsZero() {
		var leave context.CancelFunc
		ctx, leave = a.untilLeft(ctx)
		defer leave()
	}
	if op.kind == opReceive && q.FIFO && op.receive.AttemptID == "" && !s.opts.Homes.Here(q.key) {
		// An answer that is lost on the way is asked for again.
		a.op.receive.AttemptID = internalAttempt + newRequestID()
	}
	request := &homes.Request{
		Queue: q.key, Name: op.kind.String(),
		Lost: func() { a.op.repeated = true },
		Here: func(ctx context.Context) error { return a.take(s.perform(ctx, q, a.remaining())) },
		Encode: func(relayed bool) ([]byte, error) {
			if err := a.stillThere(ctx); err != nil {
				return nil, err
			}
			return s.encodeOperation(q, a.remaining(), relayed && !op.relayed)
		},
		Answer: func(data []byte) error {
			o, err := a.decode(data)
			if err != nil {
				return err
			}
			if o.catalog > 0 {
				s.awaitCatalog(ctx, o.catalog)
			}
			return a.take(o)
		},
	}
	if op.kind == opReceive {
		first := attempt{s: s, q: q, op: a.op} // a is in use while a late answer is read
		request.Late = first.late
	}
	wait := s.startWait(ctx)
	o := a.result(s.opts.Homes.Do(ctx, request))
	s.endForward(wait, q, op, &o)
	return o
}

// result is the outcome of the whole operation; err is why it could not be carried out.
func (a *attempt) result(err error) outcome {
	if err == nil {
		err = a.all.err
	}
	if err != nil {
		a.fail(err)
	}
	if a.op.repeated {
		doubtThrottled(a.op.out)
	}
	return a.all
}

// stillThere fails when the queue was deleted or made again since the operation began: its home
// would wait for it in vain.
func (a *attempt) stillThere(ctx context.Context) error {
	switch now, err := a.s.queues.get(ctx, a.q.Name); {
	case err == nil && now.Incarnation != a.q.Incarnation, errors.Is(err, catalog.ErrNotFound):
		return consumer.ErrQueueGone
	case err != nil:
		return fmt.Errorf("%w: %w", consumer.ErrUnavailable, err)
	}
	return nil
}

// internalAttempt begins the attempt ids that a gateway makes itself: no client's can have it.
const internalAttempt = "\x00gateway "

// untilLeft ends the context of a receive that waits when its client has gone, or the process stops.
func (a *attempt) untilLeft(ctx context.Context) (context.Context, context.CancelFunc) {
	var gone <-chan struct{}
	if a.op.receive.Gone != nil {
		gone = a.op.receive.Gone()
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-gone:
			cancel()
		case <-a.s.waits.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// begin makes room for the errors of entries; none has an answer yet.
func (a *attempt) begin(entries int) {
	a.all.errs = make([]error, entries)
	a.which = make([]int, entries)
	for i := range a.which {
		a.which[i] = i
		a.all.errs[i] = consumer.ErrMoved
	}
}

// remaining is the operation as it is to be carried out now.
func (a *attempt) remaining() *operation {
	if !a.ends.IsZero() {
		a.op.receive.Wait = max(0, time.Until(a.ends))
	}
	return &a.op
}

// take keeps an outcome. The error says whether it is to be repeated, for the entries that have
// no other answer.
func (a *attempt) take(o outcome) error {
	a.all.moved += o.moved // a move may fail after some messages
	if o.err != nil {
		a.all.err = nil
		if repeatable(o.err) {
			return a.again(o.err)
		}
		a.all.err = o.err
		return nil
	}
	a.all.received, a.all.counts = o.received, o.counts
	if a.op.kind == opSend {
		return a.takeSent()
	}
	var last error
	var which []int
	handles, changes := a.op.handles, a.op.changes
	a.op.handles, a.op.changes = nil, nil
	for n, err := range o.errs {
		a.all.errs[a.which[n]] = err
		if !repeatable(err) {
			continue
		}
		last = a.again(err)
		which = append(which, a.which[n])
		if handles != nil {
			a.op.handles = append(a.op.handles, handles[n])
		} else {
			a.op.changes = append(a.op.changes, changes[n])
		}
	}
	a.which = which
	return last
}

// takeSent says that messages are to be sent again: their deduplication ids tell whether they
// were stored.
func (a *attempt) takeSent() (last error) {
	for i := range a.op.out {
		if repeatable(a.op.out[i].err) {
			last, a.op.out[i].err = a.again(a.op.out[i].err), nil
		}
	}
	return last
}

// fail ends the operation with an error for all that has no answer.
func (a *attempt) fail(err error) {
	if !a.ends.IsZero() && a.s.waits.Err() != nil {
		a.all.err = nil // a long poll that is ended because the process stops returns no messages
		return
	}
	for _, i := range a.which {
		a.all.errs[i] = err
	}
	for i := range a.op.out {
		if o := &a.op.out[i]; o.err == nil && o.result.MessageID == "" {
			o.err = err
		}
	}
	if len(a.which) == 0 && a.op.kind != opSend {
		a.all.err = err
	}
}

// repeatable reports whether an error says that the queue is served elsewhere, or could not be served
// just now. Whatever came of it, an operation may be repeated: deletes and counts have the same effect
// again, sends have their deduplication ids, and FIFO receives their attempts; the answer of another
// receive is as good as lost. Changes, returns and purges are told that they are repeated.
func repeatable(err error) bool {
	return errors.Is(err, consumer.ErrMoved) || errors.Is(err, consumer.ErrUnavailable) || errors.Is(err, partition.ErrUnavailable)
}

// again asks homes to repeat an operation.
func (a *attempt) again(err error) error {
	a.op.repeated = a.op.repeated || !errors.Is(err, consumer.ErrMoved)
	return fmt.Errorf("%w: %w", homes.ErrAgain, err)
}

// answered are the results of messages that were sent at the home.
func (a *attempt) answered(list []forward.Sent) {
	for i := range a.op.out {
		o := &a.op.out[i]
		if o.err != nil || len(list) == 0 { // it was not sent there
			continue
		}
		o.err = unwired(list[0].Err)
		o.result.MessageID, o.result.SequenceNumber = list[0].MessageID, list[0].SequenceNumber
		list = list[1:]
	}
}

// late gives back the messages of an answer that came after its request had ended.
func (a *attempt) late(data []byte) {
	o, err := a.decode(data)
	if err != nil || len(o.received) == 0 {
		return
	}
	for i := range o.received {
		o.received[i].Record = codec.Record{}
	}
	a.s.giveBack(context.Background(), a.q, o.received, a.op.receive.AttemptID != "")
}
