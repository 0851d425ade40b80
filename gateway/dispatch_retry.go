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

// attempt tracks an operation across retries: op is the remaining work, and all is the outcome so far.
type attempt struct {
	s     *Server
	q     *queue
	op    operation
	all   outcome
	ends  time.Time // when the wait of a long poll ends
	which []int     // the original indexes of the entries that remain in op
}

// dispatchToOwner runs an operation at the queue owner, and retries it if necessary.
func (s *Server) dispatchToOwner(ctx context.Context, q *queue, op *operation) outcome {
	a := attempt{s: s, q: q, op: *op}
	if op.kind == opReceive && op.receive.Wait > 0 {
		a.ends = time.Now().Add(op.receive.Wait)
	}
	switch op.kind {
	case opDelete, opReturn:
		a.begin(len(op.handles))
	case opVisibility:
		a.begin(len(op.changes))
	case opSend, opReceive, opPurge, opCounts, opMove, opCatalog, opRelease, opPeek, opDepth:
	}
	if s.opts.Homes.Here(q.key) && a.take(s.perform(ctx, q, &a.op)) == nil {
		return a.result(nil)
	}
	if !a.ends.IsZero() {
		var leave context.CancelFunc
		ctx, leave = a.untilDisconnect(ctx)
		defer leave()
	}
	if op.kind == opReceive && q.FIFO && op.receive.AttemptID == "" && !s.opts.Homes.Here(q.key) {
		// With an attempt ID, a retry returns the same messages if the response is lost.
		a.op.receive.AttemptID = internalAttempt + newRequestID()
	}
	request := &homes.Request{
		Queue: q.key, Name: op.kind.String(),
		Lost: func() { a.op.repeated = true },
		Here: func(ctx context.Context) error { return a.take(s.perform(ctx, q, a.remaining())) },
		Encode: func(relayed bool) ([]byte, error) {
			if err := a.checkQueueExists(ctx); err != nil {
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
		first := attempt{s: s, q: q, op: a.op} // a copy, because a may be in use when a late response arrives
		request.Late = first.late
	}
	wait := s.startWait(ctx)
	o := a.result(s.opts.Homes.Do(ctx, request))
	s.endForward(wait, q, op, &o)
	return o
}

// result returns the outcome of the whole operation. err is the reason why it failed, if any.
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

// checkQueueExists fails if the queue was deleted or re-created since the operation began. The owner
// would otherwise wait for the queue to appear in its catalog.
func (a *attempt) checkQueueExists(ctx context.Context) error {
	switch now, err := a.s.queueOrTopic(ctx, a.q.Name); {
	case err == nil && now.Incarnation != a.q.Incarnation, errors.Is(err, catalog.ErrNotFound):
		return consumer.ErrQueueGone
	case err != nil:
		return fmt.Errorf("%w: %w", consumer.ErrUnavailable, err)
	}
	return nil
}

// internalAttempt is the prefix of attempt IDs that a gateway generates. It is invalid in a client's ID.
const internalAttempt = "\x00gateway "

// untilDisconnect returns a context that is canceled when a long poll's client disconnects or shutdown begins.
func (a *attempt) untilDisconnect(ctx context.Context) (context.Context, context.CancelFunc) {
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

// begin allocates the errors of the entries, and marks every entry as pending.
func (a *attempt) begin(entries int) {
	a.all.errs = make([]error, entries)
	a.which = make([]int, entries)
	for i := range a.which {
		a.which[i] = i
		a.all.errs[i] = consumer.ErrMoved
	}
}

// remaining returns the operation for the next attempt, with the remaining wait time.
func (a *attempt) remaining() *operation {
	if !a.ends.IsZero() {
		a.op.receive.Wait = max(0, time.Until(a.ends))
	}
	return &a.op
}

// take records the outcome of an attempt. It returns an error if some entries must be retried, and
// leaves only those in the operation.
func (a *attempt) take(o outcome) error {
	a.all.moved += o.moved // a move may fail after some messages
	if o.err != nil {
		a.all.err = nil
		if retryable(o.err) {
			return a.requestRetry(o.err)
		}
		a.all.err = o.err
		return nil
	}
	a.all.received, a.all.depth, a.all.peeked = o.received, o.depth, o.peeked
	if a.op.kind == opSend {
		return a.takeSent()
	}
	var last error
	var which []int
	handles, changes := a.op.handles, a.op.changes
	a.op.handles, a.op.changes = nil, nil
	for n, err := range o.errs {
		a.all.errs[a.which[n]] = err
		if !retryable(err) {
			continue
		}
		last = a.requestRetry(err)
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

// takeSent marks the messages with retryable errors to be sent again. Their deduplication IDs
// prevent duplicates.
func (a *attempt) takeSent() (last error) {
	for i := range a.op.out {
		if retryable(a.op.out[i].err) {
			last, a.op.out[i].err = a.requestRetry(a.op.out[i].err), nil
		}
	}
	return last
}

// fail ends the operation, and assigns err to every entry that has no result.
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

// retryable reports whether err means that the queue has another owner or is temporarily unavailable.
// Any operation may be retried, whatever its effect was. Deletes, counts and peeks are idempotent, sends have
// deduplication IDs, FIFO receives have attempt IDs, and a standard receive is treated as a lost
// response. The other operations check operation.repeated.
func retryable(err error) bool {
	return errors.Is(err, consumer.ErrMoved) || errors.Is(err, consumer.ErrUnavailable) || errors.Is(err, partition.ErrUnavailable)
}

// requestRetry returns the error that makes package homes retry the operation.
func (a *attempt) requestRetry(err error) error {
	a.op.repeated = a.op.repeated || !errors.Is(err, consumer.ErrMoved)
	return fmt.Errorf("%w: %w", homes.ErrAgain, err)
}

// recordSent records the owner's results for the messages of a send.
func (a *attempt) recordSent(list []forward.Sent) {
	for i := range a.op.out {
		o := &a.op.out[i]
		if o.err != nil || len(list) == 0 { // the message was not forwarded
			continue
		}
		o.err = decodeError(list[0].Err)
		o.result.MessageID, o.result.SequenceNumber = list[0].MessageID, list[0].SequenceNumber
		list = list[1:]
	}
}

// late releases the messages of a response that arrived after its request had ended.
func (a *attempt) late(data []byte) {
	o, err := a.decode(data)
	if err != nil || len(o.received) == 0 {
		return
	}
	for i := range o.received {
		o.received[i].Record = codec.Record{}
	}
	a.s.releaseMessages(context.Background(), a.q, o.received, a.op.receive.AttemptID != "")
}
