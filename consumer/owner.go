package consumer

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/consumer/internal/fairness"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
)

const (
	// ownerStopTimeout bounds the graceful stop of a partition owner.
	ownerStopTimeout = 5 * time.Second
	// corruptRetry is the retry interval for a partition whose journal is corrupt.
	corruptRetry = 30 * time.Second
)

// owner is the goroutine that serves one partition. It runs the partition's event loop (partitionLoop), and starts a new
// one after a failure. Each event loop first fences the journal, which locks out earlier writers. Other goroutines send
// the owner events and read its status.
type owner struct {
	// These fields do not change.
	env       *loopEnv
	log       *slog.Logger
	partition int64

	// These fields are safe for concurrent use.
	mailbox      mailbox
	board        statusBoard
	undelivered  undelivered  // the leases of receives that failed when a loop ended
	awaited      atomic.Int64 // the offset that awaitRecentSends was waiting for when it last timed out
	cancel       context.CancelFunc
	handOffBegun chan struct{}
	handOffOnce  sync.Once
	done         chan struct{}

	// Only the owner's goroutine uses these fields.
	draft      servingStatus  // the status that publish makes visible next
	draftOffer fairness.Offer // the offer that goes with it
	attempts   int64
	skipping   bool // the last loop ended in order to skip unneeded messages (errSkipping)
	// formerClock is the clock of the last event loop that has served the partition, or nil.
	formerClock *machineClock
}

// newOwner returns the owner of a partition, and the function that serves the partition until ctx ends or the owner is
// stopped. The caller must run that function once. In initial, only written and committed may be set.
func newOwner(ctx context.Context, env *loopEnv, log *slog.Logger, partition int64, initial status) (o *owner, serve func()) {
	ctx, cancel := context.WithCancel(ctx)
	o = &owner{
		env:          env,
		log:          log.With(slog.Int64("partition", partition)),
		partition:    partition,
		mailbox:      newMailbox(),
		board:        statusBoard{current: initial},
		cancel:       cancel,
		handOffBegun: make(chan struct{}),
		done:         make(chan struct{}),
	}
	env.window.Expect(partition)
	return o, func() {
		defer close(o.done)
		defer cancel()
		o.run(ctx)
	}
}

// run serves the partition until it is handed off or the owner is aborted.
func (o *owner) run(ctx context.Context) {
	var line repeats.Line
	for attempt := 0; ; attempt++ {
		began := time.Now()
		err := o.serveOnce(ctx)
		if o.draft.serving {
			// While the partition is not served here, another gateway may accept sends to it, so our deduplication keys may become
			// incomplete. Record that before the status changes, so that no send relies on them.
			o.env.window.Expect(o.partition)
		}
		o.draft.serving = false
		o.publish()

		// These are not failures: a stop, a restart to skip messages, a clock jump and a takeover by another gateway.
		if err == nil || ctx.Err() != nil || o.handingOff() {
			break
		}
		o.skipping = errors.Is(err, errSkipping)
		if o.skipping || errors.Is(err, errClockSet) {
			continue
		}
		if errors.Is(err, ErrMoved) { // the queue is about to be closed on this gateway
			o.env.supervisor.ownerChanged()
			if !retry.Wait(ctx, retry.Delay(attempt), o.handOffBegun) {
				break
			}
			continue
		}

		if isGone(err) {
			o.env.refresher.refreshTopology() // The refresh stops the owners if the topic was dropped.
		}

		// The failure is published first, because the callers that ownerChanged wakes read the status.
		o.draft.failure = err
		o.publish()
		o.env.supervisor.ownerChanged()
		if errors.Is(err, journal.ErrCorrupt) {
			o.env.window.Loaded(o.partition) // A corrupt journal has no deduplication keys for sends to wait for.
		}
		o.env.metrics.loopsFailed.Inc()
		rejectAll(o.mailbox.take(nil), ErrUnavailable)

		// Wait before logging. If the failure was caused by the queue's deletion, this goroutine is stopped during the wait and
		// logs no error.
		if !retry.Wait(ctx, retry.Delay(attempt), nil) {
			break // the queue was deleted, and its journal was removed first
		}
		if line.ShouldLog(err) {
			o.log.Error("partition is not served", slog.Any("error", err), slog.Int("attempt", attempt))
		}

		if time.Since(began) > time.Minute {
			attempt = 0
		}
		if errors.Is(err, journal.ErrCorrupt) && !retry.Wait(ctx, corruptRetry, nil) {
			break
		}
		if !o.env.supervisor.mayRetry(ctx) {
			break
		}
	}

	o.env.supervisor.ownerChanged()
	rejectAll(o.mailbox.close(), o.env.supervisor.rejection())
}

// handOff stops the owner gracefully and waits for it. The owner completes pending calls, writes a
// snapshot and commits its offset.
func (o *owner) handOff() {
	o.handOffOnce.Do(func() { close(o.handOffBegun) })
	if o.status().serving && retry.Wait(context.Background(), ownerStopTimeout, o.done) && !isClosed(o.done) {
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

// post sends an event to the partition's event loop. It returns false if the mailbox is full or closed.
func (o *owner) post(e event) bool { return o.mailbox.put(envelope{event: e}) }

// submit sends a call without waiting. If the owner has stopped, the call fails with ErrUnavailable.
func (o *owner) submit(c *call) {
	if !o.post(c) {
		c.respond(ErrUnavailable)
	}
}

// do sends a call and waits for its response.
func (o *owner) do(ctx context.Context, c *call) error {
	if !o.post(c) {
		return o.env.supervisor.rejection()
	}
	return c.wait(ctx)
}

// returnLeases makes received messages visible again, because they did not reach a client.
func (o *owner) returnLeases(leased []lease.Delivery) {
	inputs := make([]lease.Input, len(leased))
	for i, d := range leased {
		inputs[i] = lease.Input{Kind: lease.Return, Offset: d.Offset, Attempt: d.Receives}
	}
	// If this fails, the messages become visible when their visibility timeout ends.
	o.post(newCall(inputs...))
}

// catchUp is a request to be notified once the partition has read all messages below an offset, or has paused reading.
type catchUp struct {
	offset int64
	passed chan struct{}
}

// caughtUp returns a channel that is closed once the partition has read all messages that are known to be written. It
// returns nil if the partition already has.
func (o *owner) caughtUp() <-chan struct{} {
	s := o.status()
	if !s.behind() {
		return nil
	}
	b := &catchUp{offset: s.written, passed: make(chan struct{})}
	if !o.post(b) {
		return nil
	}
	return b.passed
}
