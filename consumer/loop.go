package consumer

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/consumer/internal/bodies"
	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/internal/fetch"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

const (
	appendTimeout = ydb.ResponseTimeout
	// commitDelay and commitBatch bound the lag of the server's committed offset.
	commitDelay = time.Second
	commitBatch = 10_000
	// readaheadCredit bounds the bytes of messages in flight to an owner.
	readaheadCredit = 4 << 20
	// aheadBytes and aheadMessages bound how far an owner reads ahead while it has deliverable
	// messages. The larger limit applies.
	aheadBytes    = 64 << 20
	aheadMessages = 32
	// firstAverage is the assumed size of messages until the first is read. Read credit cannot be
	// taken back, so a higher guess would load and cache many times the small messages that are wanted.
	firstAverage = 128
	// searchMessages is how many messages a FIFO partition without a ready group asks for at least.
	searchMessages = 2000
)

// epoch is one period of serving a partition, with its state machine, journal and readahead. Only
// the owner's goroutine changes its fields.
type epoch struct {
	// These belong to the queue or the Consumer, and are safe for concurrent use.
	spec         *Spec
	opts         *Options
	rules        *rules
	client       *topicClient
	ownership    *ownership
	assignment   *assignment
	window       *dedup.Window
	lineage      *lineage
	watermarks   *watermarks
	pace         *snapshotPace
	waits        *waitList
	unused       func() bool // Queue.unused
	pendingMoves *pendingMoves
	memory       *budget
	aside        *asideBudget
	skew         *skewMonitor
	confirmer    *confirmer
	metrics      *metrics

	clock
	log       *slog.Logger
	owner     *owner
	id        int64
	spawn     func(func(context.Context)) // starts a goroutine that ends with the epoch
	over      func() bool                 // the epoch has ended, or is about to
	journal   *journal.Log
	machine   *lease.Machine
	source    ydb.Source // for the readahead
	random    fetch.Log  // for all other reads
	readahead *readahead
	feed      *feed // nil without a follower
	bodies    *bodies.Share
	rereader  rereader
	average   int64      // average message size, bytes
	charged   asideCount // to the process's budget
	headers   headerReader
	events    []event
	opening   *opening

	// Work that waits for durability is in pending until the next append, and then in the pipeline
	// until that append is acknowledged.
	pending         batch
	pipeline        pipeline
	ops             []lease.Op
	lastResponse    time.Time // when the journal last responded
	catchUps        []*catchUp
	mover           mover
	moving          []*call // MoveOut calls with unfinished moves
	ancestors       ancestors
	ended           bool // the partition was split and is loaded to its end
	inheritRequests []*inheritRequest
	// waiting means that the partition was created by a split and has not inherited yet, so it
	// loads nothing.
	waiting   bool
	inherited chan struct{} // closed when it stops waiting
	// backlogEnd is the end of the partition when the epoch began.
	backlogEnd int64
	// first is the offset below which the messages are not meant for this consumer.
	first int64
	// beginMoves, if set, begins moves in every step without a request.
	beginMoves func(now int64)

	snapshots     snapshotPolicy
	commits       commitProgress
	expiry        expiry
	sent          sentIDs
	batchingSince int64 // when long polls began to be held back for a run of a FIFO group, ms
	idling        idleTimer
}

// serveEpoch serves the partition until it is handed off, which returns nil, or until it fails.
func (o *owner) serveEpoch(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	o.epochs++
	spawn, wait := spawner(ctx)
	ep := o.newEpoch(o)
	ep.id = o.epochs
	ep.watermarks.set(o.partition, unknownWatermark) // The journal may have been recreated.
	ep.spawn = spawn
	ep.over = func() bool { return ctx.Err() != nil }
	ep.mover.spawn = spawn
	ep.mover.post = ep.post
	ep.mover.cache = ep.bodies
	defer func() {
		cancel()
		if ep.journal != nil {
			ep.journal.Close()
		}
		wait()
		ep.bodies.Close()
		ep.chargeSetAside(asideCount{})
		ep.owner.awaitsBodies.Store(false)
		ep.owner.crowded.Store(false)
		ep.owner.busy.Store(false)
		ep.owner.recovering.Store(false)
		ep.failAll()
	}()
	var err error
	if ep.opening, err = o.session.enter(ctx, o.partition); err != nil {
		return err
	}
	if err = ep.ownership.awaitMandate(ctx); err == nil {
		err = ep.open(ctx)
	} else {
		ep.opening.scan.Leave(ep.client.journalKey(o.partition))
	}
	ep.opening.leave()
	if err == nil {
		err = ep.ownership.awaitMandate(ctx)
	}
	if err != nil {
		return err
	}
	o.failure.Store(nil)
	o.serving.Store(true)
	// Settings may have changed since the machine was created, and only serving owners are notified.
	ep.machine.Configure(ep.now(), ep.rules.config())
	ep.assignment.ownerChanged()
	ep.feed.start()
	return ep.loop(ctx)
}

// post sends an event of this epoch's own tasks to the owner.
func (ep *epoch) post(e event) {
	e.epoch = ep.id
	ep.owner.post(e)
}

// loop handles events until the owner has handed the partition off or the journal fails.
func (ep *epoch) loop(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	handOffBegun := ep.owner.handOffBegun
	for handingOff := false; ; {
		select {
		case <-ep.owner.mailbox.wake:
		case <-timer.C:
		case <-handOffBegun:
			handingOff = true
			handOffBegun = nil
			ep.snapshots.force()
		case <-ctx.Done():
			return ctx.Err()
		}
		now := ep.now()
		if err := ep.step(now); err != nil {
			return err
		}
		if ep.pipeline.busy() && now > ep.pipeline.deadline {
			ep.journal.Timeouts().Note(ep.lastResponse)
			return fmt.Errorf("journal %s: %w", ep.client.journalTopic, ydb.ErrNoResponse)
		}
		if handingOff && ep.feed.stopped() && !ep.pipeline.busy() && len(ep.pending.calls) == 0 {
			ep.commit(now, true)
			return nil
		}
		timer.Reset(ep.pipeline.wait(ep.wait(now)))
	}
}

// step handles the mailbox and the due timers, and appends the resulting changes.
func (ep *epoch) step(now int64) error {
	events := ep.owner.mailbox.take(ep.events)
	for i := range events {
		ep.confirmExpiry(now)
		if err := ep.handle(now, &events[i]); err != nil {
			failCalls(events[i:], ErrUnavailable)
			return err
		}
	}
	clear(events)
	ep.events = events
	ep.confirmExpiry(now)
	ep.input(now, lease.Input{Kind: lease.Tick})
	ep.adoptPurgeMarks(now)
	ep.journalBacklog(now)
	ep.idle(now)
	ep.publish()
	ep.serveWaits(now)
	if ep.beginMoves != nil {
		ep.beginMoves(now)
	}
	ep.skipExpired(now)
	ep.recordExpiry(now)
	ep.recordDelays()
	if err := ep.flush(now); err != nil {
		return err
	}
	ep.commit(now, false)
	ep.trimBodies(now)
	ep.read()
	ep.rereadBodies()
	ep.publish()
	return nil
}

// publish updates the owner's atomic fields and wakes the callers that wait for loading.
func (ep *epoch) publish() {
	cursor := ep.machine.Cursor()
	ep.owner.cursor.Store(cursor)
	awaitsBodies := ep.machine.AwaitsBodies()
	ep.owner.awaitsBodies.Store(awaitsBodies)
	ep.owner.hasReady.Store(awaitsBodies || ep.machine.Ready())
	counts := ep.machine.Counts()
	ep.owner.busy.Store(counts.InFlight > 0 || counts.Moving > 0 || len(ep.moving) > 0)
	ep.chargeSetAside(ep.countSetAside())
	ep.owner.recovering.Store(cursor < ep.backlogEnd && ep.want() > 0)
	if len(ep.catchUps) == 0 {
		return
	}
	full := ep.want() == 0 // more will not be loaded soon
	rest := ep.catchUps[:0]
	for _, b := range ep.catchUps {
		if full || b.offset <= cursor {
			close(b.passed)
		} else {
			rest = append(rest, b)
		}
	}
	ep.catchUps = rest
}

// want returns how many more messages should be loaded. If messages are large, it returns fewer
// than the machine asks for, because the cache could not keep them.
func (ep *epoch) want() int64 {
	if ep.waiting {
		return 0
	}
	want := int64(ep.machine.Want(ep.spareSetAside()))
	if want == 0 || ep.machine.MoveWaits() {
		return want
	}
	queued := int64(ep.machine.Queued())
	ahead := ep.ahead(ep.average)
	if queued > ahead/2 {
		return 0
	}
	return min(want, ahead-queued)
}

// ahead returns how many deliverable messages of the given size the cache should hold. Under a read quota, a body
// that does not fit uses the quota twice.
func (ep *epoch) ahead(size int64) int64 {
	messages := aheadBytes / size
	if ep.opts.ReadQuota {
		messages = min(messages, ep.bodies.Room()/2/(size+bodies.MessageOverhead))
	}
	return max(aheadMessages, messages)
}

// read grants the readahead as much as the machine wants to load.
func (ep *epoch) read() {
	if ep.feed != nil {
		ep.readahead.request(ep.feed.signal())
		return
	}
	want := ep.want()
	if ep.spec.FIFO && !ep.machine.Ready() {
		// The machine wants a whole window, but the next message may end its search for a ready
		// group, and credit cannot be taken back. So each grant at most doubles what is loaded.
		counts := ep.machine.Counts()
		want = min(want, max(searchMessages, int64(counts.Visible+counts.InFlight+counts.Delayed)))
	}
	ep.readahead.request(want * ep.average)
}

// wait returns the time until the next timer is due.
func (ep *epoch) wait(now int64) time.Duration {
	next := now + time.Hour.Milliseconds()
	if at, ok := ep.machine.NextTimer(); ok {
		next = min(next, at)
	}
	if ep.pipeline.busy() {
		next = min(next, ep.pipeline.deadline+1)
	}
	if at, ok := ep.commits.due(); ok {
		next = min(next, at)
	}
	if at, ok := ep.expiry.due(); ok {
		next = min(next, at)
	}
	if at := ep.expiry.nextConfirm; at > 0 {
		next = min(next, at)
	}
	if until := ep.batchingSince + readYourWrites.Milliseconds(); until > now {
		next = min(next, until)
	}
	if len(ep.sent.ids) > 0 {
		next = min(next, ep.sent.due)
	}
	if at, ok := ep.bodies.Due(); ok {
		next = min(next, at)
	}
	if ep.idling.at > 0 {
		next = min(next, ep.idling.at)
	}
	if at, ok := ep.snapshots.due(); ok && !ep.pipeline.busy() { // else it goes with the next append
		next = min(next, at)
	}
	return time.Duration(max(0, next-time.Now().UnixMilli())) * time.Millisecond
}

// failAll fails every outstanding request when the epoch ends.
func (ep *epoch) failAll() {
	calls := ep.moving
	requests := ep.inheritRequests
	for _, b := range append(ep.pipeline.sealed, ep.pending) {
		calls = append(calls, b.calls...)
		requests = append(requests, b.inheritRequests...)
	}
	for _, c := range calls {
		ep.returnInNextEpoch(c)
		c.respond(ErrUnavailable)
	}
	for _, b := range ep.catchUps {
		close(b.passed)
	}
	for _, h := range requests {
		close(h.done)
	}
	ep.inheritRequests = nil
	ep.pipeline = pipeline{}
	ep.pending = batch{}
	ep.moving = nil
	ep.catchUps = nil
}
