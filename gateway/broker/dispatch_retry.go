package broker

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/broker/homes"
	"sqsgate/partition"
)

// attempt tracks an operation across retries: op is the remaining work, and all is the outcome so far.
type attempt struct {
	broker *Broker
	queue  *Queue
	op     operation
	all    outcome
	ends   time.Time // when the wait of a long poll ends
	which  []int     // the original indexes of the entries that remain in op

	stamped  forward.Stamp // fencing token of the last attempt; see stamps.go
	term     uint64        // the owner's term, if it rejected the last attempt as stale
	viaRelay bool          // the last attempt went through a third gateway
	lost     bool          // an attempt got no response
}

// dispatchToOwner runs an operation at the queue owner, and retries it if necessary.
func (b *Broker) dispatchToOwner(ctx context.Context, q *Queue, op *operation) outcome {
	a := attempt{broker: b, queue: q, op: *op}
	if op.receive.Wait > 0 {
		a.ends = time.Now().Add(op.receive.Wait)
	}
	a.all.errs = make([]error, len(op.handles)+len(op.changes))
	a.all.sent = make([]Sent, len(op.messages))
	a.which = make([]int, len(a.all.errs)+len(a.all.sent))
	for i := range a.which {
		a.which[i] = i
	}

	// Fast path: if this gateway is the owner, the first attempt needs no routing.
	if b.Homes.Here(q.key) {
		local := b.perform(ctx, q, &a.op)
		if again := a.take(local); again == nil {
			return a.result(nil)
		}
	}

	if !a.ends.IsZero() {
		var leave context.CancelFunc
		ctx, leave = a.untilDisconnect(ctx)
		defer leave()
	}

	leases := op.kind.describe().retry == retryWithAttemptID
	needsAttemptID := leases && q.FIFO && op.receive.AttemptID == ""
	if needsAttemptID && !b.Homes.Here(q.key) {
		// With an attempt ID, a retry returns the same messages if the response is lost.
		a.op.receive.AttemptID = internalAttempt + rand.Text()
	}

	request := &homes.Request{
		Queue: q.key, Name: op.kind.String(),
		Lost: a.lose,
		Here: func(ctx context.Context) error {
			if err := a.mayContinue(); err != nil {
				return err
			}
			return a.take(b.perform(ctx, q, a.remaining()))
		},
		Encode: func(relayed bool) ([]byte, error) { return a.encode(ctx, relayed) },
		Response: func(data []byte) error {
			o, err := a.decode(data)
			if err != nil {
				return err
			}
			if o.catalog > 0 {
				b.awaitCatalog(ctx, o.catalog)
			}
			b.throttled.note(q.Topic, &o)
			return a.take(o)
		},
	}
	if leases {
		first := attempt{broker: b, queue: q, op: a.op} // copied, because a retry may be using the original when a late response arrives
		request.Late = first.late
	}

	wait := b.opts.Tracer.StartWait(ctx)
	o := a.result(b.Homes.Do(ctx, request))
	if wait.Request != nil {
		wait.Peer = b.Homes.Home(q.key)
	}
	o.trace(&wait, "peer", op.kind.String())
	return o
}

// encode serializes the next attempt for sending to another gateway.
func (a *attempt) encode(ctx context.Context, viaRelay bool) ([]byte, error) {
	b, q := a.broker, a.queue
	if err := a.mayContinue(); err != nil {
		return nil, err
	}
	// Fail early if the queue was deleted or recreated. The receiving gateway would otherwise wait for the old queue to
	// appear in its catalog.
	if _, err := b.lookupIncarnation(ctx, q.Name, q.Incarnation); err != nil {
		return nil, err
	}
	op := *a.remaining()
	op.restore = new(q.Restores.Last())
	if !op.relayed && op.kind.describe().late == lateRejected {
		op.stamp = a.stamp()
	}
	a.viaRelay = viaRelay
	return b.encodeOperation(q, &op, viaRelay && !op.relayed)
}

// lose records that the last attempt got no response.
func (a *attempt) lose() {
	a.op.repeated = true
	a.lost = true
	a.revoke()
}

// relays reports whether this gateway only passes on another gateway's attempt. A relay never retries, because a
// retry needs a new fencing token from the original sender (see stamps.go).
func (a *attempt) relays() bool { return a.op.stamp != nil }

// mayContinue keeps a gateway that only relays an operation from retrying it after a lost response.
func (a *attempt) mayContinue() error {
	if a.relays() && a.lost {
		return fmt.Errorf("%w: the queue owner did not respond to the relay", consumer.ErrUnavailable)
	}
	return nil
}

// result returns the outcome of the whole operation. err is the reason why it failed, if any.
func (a *attempt) result(err error) outcome {
	if err = cmp.Or(err, a.all.err); err != nil {
		a.fail(err)
	}
	if a.op.repeated {
		throttledToUnavailable(a.all.sent)
	}
	return a.all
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
		case <-a.broker.waits.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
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
	if a.relays() {
		a.all = o
		a.which = nil
		return nil
	}

	if o.term != 0 {
		a.learnTerm(o.term)
	}
	a.all.moved += o.moved    // a move may fail after some messages
	a.all.depth = o.depth     // a shard that fails with ErrBroken still returns an estimate
	a.all.pending = o.pending // a shard that fails with ErrBroken may be about to recover

	if o.err != nil {
		a.all.err = nil
		if retryable(o.err) {
			return a.requestRetry(o.err)
		}
		a.all.err = o.err
		return nil
	}

	a.all.received = o.received
	a.all.peeked = o.peeked
	a.all.report = o.report
	a.all.writes = o.writes

	// n is the index of an entry in this attempt, and i is its index in the original operation.
	var last error
	var again []int
	for n, i := range a.which {
		if a.op.sends() {
			a.all.sent[i] = o.sent[n]
		} else {
			a.all.errs[i] = o.errs[n]
		}
		if err := *a.errorOf(i); retryable(err) {
			last = a.requestRetry(err)
			again = append(again, n)
		}
	}

	a.which = pick(a.which, again)
	a.op.handles = pick(a.op.handles, again)
	a.op.changes = pick(a.op.changes, again)
	a.op.messages = pick(a.op.messages, again)
	return last
}

func (a *attempt) errorOf(entry int) *error {
	if a.op.sends() {
		return &a.all.sent[entry].Err
	}
	return &a.all.errs[entry]
}

// pick returns the elements of list at the given indexes. An empty list stays empty.
func pick[T any](list []T, indexes []int) []T {
	if len(list) == 0 {
		return nil
	}
	picked := make([]T, len(indexes))
	for n, i := range indexes {
		picked[n] = list[i]
	}
	return picked
}

// fail ends the operation, and assigns err to every entry that has no result.
func (a *attempt) fail(err error) {
	if !a.ends.IsZero() && a.broker.waits.Err() != nil {
		a.all.err = nil // a long poll that is ended because the process stops returns no messages
		return
	}
	for _, i := range a.which {
		*a.errorOf(i) = err
	}
	if len(a.which) == 0 {
		a.all.err = err
	}
}

// throttledToUnavailable turns the throttling errors of a retried send into ErrUnavailable. Throttling promises
// that nothing was stored, but an earlier attempt may have stored the messages.
func throttledToUnavailable(sent []Sent) {
	for i := range sent {
		if err := sent[i].Err; errors.Is(err, partition.ErrThrottled) || errors.Is(err, consumer.ErrThrottled) {
			sent[i].Err = fmt.Errorf("%w: the outcome of an attempt is unknown, and the retry was rejected: %s", partition.ErrUnavailable, err.Error())
		}
	}
}

// retryable reports whether err means that the queue has moved to another gateway or is temporarily unavailable. The
// operation is then sent again even if it may have taken effect; see retryRule.
func retryable(err error) bool {
	if errors.Is(err, consumer.ErrBroken) {
		return false
	}
	return errors.Is(err, consumer.ErrMoved) || errors.Is(err, consumer.ErrUnavailable) || errors.Is(err, partition.ErrUnavailable)
}

// requestRetry wraps err so that Homes.Do retries the operation.
func (a *attempt) requestRetry(err error) error {
	inDoubt := !errors.Is(err, consumer.ErrMoved)
	a.op.repeated = a.op.repeated || inDoubt
	if inDoubt && a.viaRelay {
		a.revoke() // The relay may have lost the owner's response.
	}
	return fmt.Errorf("%w: %w", homes.ErrAgain, err)
}

// late handles a receive response that arrived after its request had ended, by making its messages visible again.
func (a *attempt) late(data []byte) {
	o, err := a.decode(data)
	if err != nil || len(o.received) == 0 {
		return
	}
	for i := range o.received {
		o.received[i].Record = codec.Record{}
	}
	a.broker.Return(context.Background(), a.queue, o.received, false)
}
