package consumer

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
)

const (
	// ownerStopTimeout bounds a graceful end of an owner.
	ownerStopTimeout = 5 * time.Second
	// corruptRetry is the retry interval for a partition whose journal is corrupt.
	corruptRetry = 30 * time.Second
)

// owner serves one partition for as long as its session lasts. Each attempt is an
// epoch, which begins with a fence and ends with the first journal failure.
type owner struct {
	log        *slog.Logger
	assignment *assignment
	metrics    *metrics
	newEpoch   func(*owner) *epoch
	session    *session

	partition int64
	mailbox   mailbox

	start        func() // call it once
	cancel       context.CancelFunc
	handOffBegun chan struct{}
	handOffOnce  sync.Once
	done         chan struct{}
	epochs       int64
	skipping     bool // the last epoch ended with errSkipping

	serving atomic.Bool
	failure atomic.Pointer[error]
	// readErr is why the readahead could not open its session; see noteRead.
	readErr atomic.Pointer[error]
	// ended: the partition was split, and the readahead has reached its end.
	ended atomic.Bool
	// committed is the offset the server has confirmed, and durable the one that the committer was last given.
	committed, durable atomic.Int64
	// cursor is the offset of the next message to load.
	cursor atomic.Int64
	// inherited: the partition needs nothing of its ancestors' journals any more.
	inherited atomic.Bool
	// busy: messages are in flight or moving.
	busy atomic.Bool
	// recovering: the owner is still loading messages that were there when its epoch began.
	recovering atomic.Bool
	// crowded: visible messages may be blocked by those that are set aside.
	crowded atomic.Bool
	// awaitsBodies: there are messages that a receive could deliver if their bodies were cached.
	awaitsBodies atomic.Bool
	// hasReady: a receive would find a message now, or would cause bodies to be read.
	hasReady atomic.Bool
	// undelivered holds the leases of receives that failed when an epoch ended.
	undelivered undelivered
	// written is the offset after the last message that this process saw acknowledged.
	written atomic.Int64
	// lag is the number of journal records after this partition's last snapshot. It is set when
	// that snapshot prevents trimming.
	lag atomic.Int64
}

// newOwner creates the owner of a partition that this process is about to serve. assignment.mu is held.
func (s *session) newOwner(ctx context.Context, partition int64) *owner {
	ctx, cancel := context.WithCancel(ctx)
	o := &owner{
		log:          s.log.With(slog.Int64("partition", partition)),
		assignment:   s.assignment,
		metrics:      s.metrics,
		newEpoch:     s.newEpoch,
		session:      s,
		partition:    partition,
		mailbox:      newMailbox(),
		cancel:       cancel,
		handOffBegun: make(chan struct{}),
		done:         make(chan struct{}),
	}
	s.window.Expect(partition)
	o.start = func() {
		s.spawn(func(context.Context) {
			defer close(o.done)
			defer cancel()
			o.run(ctx)
		})
	}
	return o
}

// run serves the partition until it is handed off or the owner is aborted.
func (o *owner) run(ctx context.Context) {
	var line repeats.Line
	for attempt := 0; ; attempt++ {
		began := time.Now()
		err := o.serveEpoch(ctx)
		if o.serving.Load() {
			// Another gateway may accept sends meanwhile. This comes first, so that no send sees a complete
			// window for a partition that is not served.
			o.session.window.Expect(o.partition)
			o.serving.Store(false)
		}
		o.hasReady.Store(false)
		if err == nil || ctx.Err() != nil || o.handingOff() {
			break
		}
		o.skipping = errors.Is(err, errSkipping)
		if o.skipping {
			continue
		}
		if errors.Is(err, ErrMoved) { // the queue is about to be closed on this gateway
			o.assignment.ownerChanged()
			if !retry.Wait(ctx, retry.Delay(attempt), o.handOffBegun) {
				break
			}
			continue
		}
		if isGone(err) {
			o.session.refreshTopology() // It ends the session if the topic was dropped.
		}
		o.failure.Store(&err)
		o.assignment.ownerChanged()
		o.metrics.epochsLost.Inc()
		failCalls(o.mailbox.take(nil), ErrUnavailable)
		if !retry.Wait(ctx, retry.Delay(attempt), nil) {
			break // the queue was deleted, and its journal was removed first
		}
		if line.ShouldLog(err) {
			o.log.Error("partition is not served", slog.Any("error", err), slog.Int("attempt", attempt))
		}
		if time.Since(began) > time.Minute {
			attempt = 0
		}
		if errors.Is(err, journal.ErrDamaged) && !retry.Wait(ctx, corruptRetry, nil) {
			break
		}
		if !o.mayRetry(ctx) {
			break
		}
	}
	o.assignment.ownerChanged()
	failCalls(o.mailbox.close(), o.assignment.rejection())
}

// mayRetry keeps a process without a Home from fencing one that has taken its queue over. The refresh ends
// the session if it finds such a process. It returns false if the owner has been stopped.
func (o *owner) mayRetry(ctx context.Context) bool {
	if o.session.ownership.holdsSession() {
		_ = o.session.refresh(ctx) // After another error, the fence still keeps the queue consistent.
	}
	return ctx.Err() == nil && !isClosed(o.session.ended)
}

// failCalls fails the calls among events with err, and wakes the other waiters.
func failCalls(events []event, err error) {
	for _, e := range events {
		switch {
		case e.call != nil:
			e.call.respond(err)
		case e.inspection != nil:
			close(e.inspection.done)
		case e.catchUp != nil:
			close(e.catchUp.passed)
		case e.inheritRequest != nil:
			close(e.inheritRequest.done)
		}
	}
}

// handOff stops the owner gracefully and waits for it. The owner completes pending calls, writes a
// snapshot and commits its offset.
func (o *owner) handOff() {
	o.handOffOnce.Do(func() { close(o.handOffBegun) })
	if o.serving.Load() && retry.Wait(context.Background(), ownerStopTimeout, o.done) && !isClosed(o.done) {
		o.log.Warn("partition was not handed off in time")
	}
	o.abort()
}

func (o *owner) handingOff() bool { return isClosed(o.handOffBegun) }

// abort stops the owner immediately and waits for it.
func (o *owner) abort() {
	o.cancel()
	<-o.done
}

// broken returns why the partition is not served. It returns nil if the partition is served or is
// being opened for the first time.
func (o *owner) broken() error {
	if o.serving.Load() {
		return nil
	}
	if err := o.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// corrupt reports whether the partition is not served because its journal is corrupt.
func (o *owner) corrupt() bool { return errors.Is(o.broken(), journal.ErrDamaged) }

func (o *owner) post(e event) bool { return o.mailbox.put(e) }

// submit sends a call without waiting. If the owner has stopped, the call fails with ErrUnavailable.
func (o *owner) submit(c *call) {
	if !o.post(event{kind: eventCall, call: c}) {
		c.respond(ErrUnavailable)
	}
}

// do sends a call and waits for its response.
func (o *owner) do(ctx context.Context, c *call) error {
	if !o.post(event{kind: eventCall, call: c}) {
		return o.assignment.rejection()
	}
	return c.wait(ctx)
}

// returnLeases ends the leases of messages that did not reach a client.
func (o *owner) returnLeases(leased []lease.Delivery) {
	inputs := make([]lease.Input, len(leased))
	for i, d := range leased {
		inputs[i] = lease.Input{Kind: lease.Return, Offset: d.Offset, Attempt: d.Receives}
	}
	// If the mailbox rejects the call, the leases expire normally.
	o.post(event{kind: eventCall, call: newCall(inputs...)})
}

// wrote notes that offset was acknowledged to a writer of this process.
func (o *owner) wrote(offset int64) {
	for {
		old := o.written.Load()
		if offset < old || o.written.CompareAndSwap(old, offset+1) {
			return
		}
	}
}

// noteCommitted records the server's committed offset. One beyond what the owner has asked for comes from a
// former owner or another client.
func (o *owner) noteCommitted(offset int64) {
	before := o.committed.Swap(offset)
	if offset > max(before, o.durable.Load()) {
		o.post(event{kind: eventCommitted, offset: offset})
	}
}

// catchUp waits until the owner has loaded everything below offset.
type catchUp struct {
	offset int64
	passed chan struct{}
}

// caughtUp returns a channel that is closed once every message that this process saw acknowledged
// is loaded. It returns nil if they already are.
func (o *owner) caughtUp() <-chan struct{} {
	if !o.behind() {
		return nil
	}
	b := &catchUp{offset: o.written.Load(), passed: make(chan struct{})}
	if !o.post(event{kind: eventCatchUp, catchUp: b}) {
		return nil
	}
	return b.passed
}

// behind reports whether something this process saw acknowledged is not loaded.
func (o *owner) behind() bool { return o.cursor.Load() < o.written.Load() }
