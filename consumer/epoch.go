package consumer

import (
	"context"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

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
	// maxRereads bounds the sessions that read bodies again, per owner.
	maxRereads = 4

	deduplicationWindow = 5 * time.Minute
	// movesPerMilli is a shift: a journal's move sequence numbers start at its first owner's time
	// in ms << movesPerMilli. That exceeds every number in an earlier journal of the partition,
	// which had fewer than 65,536 moves per millisecond.
	movesPerMilli = 16
)

// epoch is one period of serving a partition, with its state machine, journal and readahead. Its
// fields belong to the owner's goroutine.
type epoch struct {
	parts     // the owner's
	owner     *owner
	id        int64
	spawn     func(func(context.Context)) // starts a goroutine that ends with the epoch
	over      func() bool                 // the epoch has ended, or is about to
	journal   *journal.Log
	machine   *lease.Machine
	source    ydb.Source
	readahead *readahead
	bodies    bodies
	rereads   chan struct{}
	clock     int64 // the latest now, ms
	average   int64 // average message size, bytes
	delayed   int   // delayed messages charged to the process's budget
	peeker
	events  []event
	opening *opening

	// Work that waits for durability is in pending until the next append, and then in the pipeline
	// until that append is acknowledged.
	pending         batch
	pipeline        pipeline
	ops             []lease.Op
	heard           time.Time // when the journal last responded
	catchUps        []*catchUp
	mover           mover
	moving          []*call // MoveOut calls with unfinished moves
	ancestors       ancestors
	ended           bool // the partition was split and is loaded to its end
	inheritRequests []*inheritRequest
	// waiting means that the partition was created by a split and has not inherited yet, so it
	// loads nothing.
	waiting bool
	begin   int64 // journal offset at which this epoch's replay began
	// backlogEnd is the end of the partition when the epoch began.
	backlogEnd int64

	snapshots snapshotPolicy
	commits   commitProgress
	expiry    expiry
	sent      sentIDs
	gathers   int64 // when long polls began to be held back for a run of a FIFO group, ms
	idleAt    int64 // when IDs may be freed, ms; 0 = there was nothing loaded
}

// serveEpoch serves the partition until it is released, which returns nil, or until it fails.
func (o *owner) serveEpoch(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	o.epochs++
	spawn, wait := spawner(ctx)
	ep := &epoch{
		parts: o.parts, owner: o, id: o.epochs,
		spawn: spawn, over: func() bool { return ctx.Err() != nil },
		bodies:  newBodies(o.bodies),
		rereads: make(chan struct{}, maxRereads),
		average: 1024,
		source:  o.remote.source(o.partition),
	}
	m := &ep.mover
	m.parts, m.partition, m.source, m.spawn, m.post = o.parts, o.partition, ep.source, spawn, ep.post
	m.cache = &ep.bodies
	defer func() {
		cancel()
		if ep.journal != nil {
			ep.journal.Close()
		}
		wait()
		ep.bodies.clear()
		ep.countDelayed(0)
		ep.owner.crowded.Store(false)
		ep.owner.busy.Store(false)
		ep.owner.recovering.Store(false)
		ep.failAll()
	}()
	var err error
	if ep.opening, err = o.enter(ctx); err != nil {
		return err
	}
	if err = o.mandate.await(ctx); err == nil {
		err = ep.open(ctx)
	} else {
		ep.opening.scan.Leave(o.remote.journalKey(o.partition))
	}
	ep.opening.leave()
	if err == nil {
		err = o.mandate.await(ctx)
	}
	if err != nil {
		return err
	}
	o.failure.Store(nil)
	o.serving.Store(true)
	// Settings may have changed since the machine was created, and only serving owners are notified.
	ep.machine.Configure(ep.now(), o.rules.config())
	o.assignment.ownerChanged()
	return ep.loop(ctx)
}

// open takes the partition over: fence, replay, and the start of the readahead.
func (ep *epoch) open(ctx context.Context) error {
	o := ep.owner
	log, replay, err := journal.Open(ctx, journal.Options{
		Topics:    o.opts.Topics,
		Path:      o.remote.journalTopic,
		Partition: o.partition % o.remote.journalPartitions,
		Key:       o.remote.journalKey(o.partition),
		New:       o.assignment.takeNew(o.partition),
		Scan:      ep.opening.scan,
		Owner:     o.opts.Address,
		May:       o.mandate.await,
		Timeout:   o.pace.timeout,
		Acked:     func(a journal.Ack) { o.post(event{kind: eventAck, epoch: ep.id, ack: a}) },
	})
	ep.opening.scan.Leave(o.remote.journalKey(o.partition))
	if err != nil {
		if ydb.Is(err, Ydb.StatusIds_SCHEME_ERROR) {
			o.session.cancel() // the next session recreates the journal
		}
		return err
	}
	ep.journal, ep.heard = log, time.Now()
	ep.clock = replay.Wallclock
	if err := ep.restore(replay); err != nil {
		return err
	}
	ep.mover.begun = ep.machine.LastMove()
	if err := ep.checkAhead(ctx, replay); err != nil {
		return err
	}
	o.lineage.notePurge(o.partition, ep.machine.PurgeMark())
	if committed := o.committed.Load(); committed > ep.machine.Cursor() {
		// Another reader finished these, or the journal is new to an old topic.
		ep.input(ep.now(), lease.Input{Kind: lease.Committed, Upto: committed})
	}
	ep.releaseUndelivered()
	if err := ep.skipUnread(ctx); err != nil {
		return err
	}
	ep.skipRemoved()
	ep.begin = replay.SnapshotOffset
	if err := ep.beginInheriting(ctx); err != nil {
		return fmt.Errorf("inheriting deduplication IDs: %w", err)
	}
	if ep.snapshots.kept = o.remote.journalKept; ep.snapshots.kept > 0 {
		ep.snapshots.need() // the age of the last snapshot is unknown
	}
	ep.snapshots.begin(replay, ep.now())
	ep.watermarks.setSize(o.partition, int64(len(replay.Snapshot)))
	ep.commits.begin(o.partitionSession.Load(), o.committed.Load(), ep.machine.CommitOffset(), ep.now())
	if o.spec.FIFO {
		if err := ep.loadDeduplication(ctx); err != nil {
			return err
		}
		ep.loadWindow()
		ep.idleAt = ep.now() + idleAfter.Milliseconds()
	}
	ep.readahead = &readahead{
		open: func(ctx context.Context, offset int64) (*ydb.Reader, error) {
			reader, err := ep.source(ctx, ydb.ReadRequest{Offset: offset, Since: ep.readFrom(), Idle: ep.unused})
			if ctx.Err() == nil {
				o.noteRead(err)
			}
			return reader, err
		},
		post:  ep.post,
		log:   o.log,
		limit: readaheadCredit,
	}
	if ep.machine.Cursor() < ep.machine.Known() {
		ep.readahead.limit = skipBytes // Finished messages may follow the first ones.
	}
	ep.backlogEnd = ep.assignment.end(o.partition)
	if !ep.waiting {
		ep.startReadahead()
	}
	ep.publish()
	return nil
}

// startReadahead starts loading messages. A child delivers none until its ancestors have reported.
func (ep *epoch) startReadahead() {
	ep.holdForAncestors()
	ep.machine.StartLoading()
	ep.readahead.next = ep.machine.Cursor()
	ep.spawn(ep.readahead.run)
}

// skipRemoved skips the messages that the topic's retention has removed, so that the machine
// does not load them from the journal.
func (ep *epoch) skipRemoved() {
	if ep.machine.HasRecorded() {
		ep.input(ep.now(), lease.Input{Kind: lease.Gap, Upto: ep.assignment.start(ep.owner.partition)})
	}
}

// restore builds the machine from what the journal holds.
func (ep *epoch) restore(replay journal.Replay) error {
	ep.machine = lease.New(ep.rules.config())
	if err := replayInto(ep.machine, replay); err != nil {
		return err
	}
	ep.machine.Replayed(ep.now())
	ep.machine.MovesFrom(uint64(ep.now()) << movesPerMilli)
	return nil
}

func replayInto(m *lease.Machine, replay journal.Replay) error {
	if replay.Snapshot != nil {
		if err := m.Restore(replay.Snapshot); err != nil {
			return fmt.Errorf("%w: snapshot: %w", journal.ErrDamaged, err)
		}
	}
	for _, op := range replay.Ops {
		if err := m.Apply(op); err != nil {
			return fmt.Errorf("%w: %w", journal.ErrDamaged, err)
		}
	}
	if replay.WithoutIDs {
		m.IDsUnknown()
	}
	if replay.WithoutDelays {
		m.DelaysUnknown()
	}
	return nil
}

// checkAhead rejects a journal that refers to messages beyond the end of the topic, which means
// that the topic has lost data.
func (ep *epoch) checkAhead(ctx context.Context, replay journal.Replay) error {
	last := ep.known(replay)
	if ep.assignment.outdated(ep.owner.partition) || last > ep.assignment.end(ep.owner.partition) {
		if err := ep.owner.session.refresh(ctx); err != nil {
			return err
		}
	}
	end := ep.assignment.end(ep.owner.partition)
	ep.owner.wrote(end - 1) // the first receive waits for the existing messages to load
	if last > end {
		return fmt.Errorf("%w: it refers to messages up to offset %d, but the topic ends at %d", journal.ErrDamaged, last, end)
	}
	return nil
}

// known returns the offset after the last message that the journal refers to.
func (ep *epoch) known(replay journal.Replay) int64 {
	last := ep.machine.Known()
	for _, op := range replay.Ops {
		switch op.Kind {
		case lease.OpLease, lease.OpDelete, lease.OpAttempt, lease.OpDuplicate, lease.OpDelay:
			last = max(last, op.Offset+op.Count)
		case lease.OpVisible, lease.OpReturn, lease.OpMove, lease.OpDeadLetter, lease.OpUnmoved, lease.OpBacklogID:
			last = max(last, op.Offset+1)
		case lease.OpID:
			if op.Hash != (lease.Hash{}) {
				last = max(last, op.Offset+1)
			}
		case lease.OpPurge:
			last = max(last, op.Offset)
		case lease.OpMoved, lease.OpInherit, lease.OpAncestorDuplicate:
		}
	}
	return last
}

// post sends an event of this epoch's own tasks to the owner.
func (ep *epoch) post(e event) {
	e.epoch = ep.id
	ep.owner.post(e)
}

// now returns the machine's clock. It never goes back, even relative to an earlier owner's.
func (ep *epoch) now() int64 {
	ep.clock = max(ep.clock, time.Now().UnixMilli())
	return ep.clock
}

// loop handles events until the owner is released or the journal fails.
func (ep *epoch) loop(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	releasing := ep.owner.releasing
	for released := false; ; {
		select {
		case <-ep.owner.mailbox.wake:
		case <-timer.C:
		case <-releasing:
			released, releasing = true, nil
			ep.snapshots.force()
		case <-ctx.Done():
			return ctx.Err()
		}
		now := ep.now()
		if err := ep.step(now); err != nil {
			return err
		}
		if ep.pipeline.busy() && now > ep.pipeline.deadline {
			ep.journal.Timeouts().Note(ep.heard)
			return fmt.Errorf("journal %s: %w", ep.remote.journalTopic, ydb.ErrNoResponse)
		}
		if released && !ep.pipeline.busy() && len(ep.pending.calls) == 0 {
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
		if err := ep.handle(now, &events[i]); err != nil {
			failCalls(events[i:], ErrUnavailable)
			return err
		}
	}
	clear(events)
	ep.events = events
	ep.input(now, lease.Input{Kind: lease.Tick})
	ep.journalBacklog(now)
	ep.idle(now)
	ep.publish()
	ep.serveWaits(now)
	ep.relay(now)
	ep.skipExpired(now)
	ep.recordExpiry(now)
	ep.recordDelays()
	if err := ep.flush(now); err != nil {
		return err
	}
	ep.commit(now, false)
	ep.bodies.settle(now, ep.machine.Outlook)
	ep.read()
	ep.publish()
	return nil
}

// publish updates the owner's atomic fields and wakes the callers that wait for loading.
func (ep *epoch) publish() {
	cursor := ep.machine.Cursor()
	ep.owner.cursor.Store(cursor)
	ep.owner.hasReady.Store(ep.machine.Ready())
	counts := ep.machine.Counts()
	ep.owner.busy.Store(counts.InFlight > 0 || counts.Moving > 0 || len(ep.moving) > 0)
	if !ep.spec.FIFO {
		ep.countDelayed(counts.Delayed)
	}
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
	want := int64(ep.machine.Want(ep.spareDelayed()))
	if want == 0 || !ep.machine.Ready() || ep.machine.MoveWaits() {
		return want
	}
	ahead := max(aheadMessages, aheadBytes/ep.average)
	visible := int64(ep.machine.Counts().Visible)
	if visible > ahead/2 {
		return 0
	}
	return min(want, ahead-visible)
}

// read grants the readahead as much as the machine wants to load.
func (ep *epoch) read() {
	ep.readahead.request(ep.want() * ep.average)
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
	if until := ep.gathers + readYourWrites.Milliseconds(); until > now {
		next = min(next, until)
	}
	if len(ep.sent.ids) > 0 {
		next = min(next, ep.sent.due)
	}
	if at, ok := ep.bodies.due(); ok {
		next = min(next, at)
	}
	if ep.idleAt > 0 {
		next = min(next, ep.idleAt)
	}
	if at, ok := ep.snapshots.due(); ok && !ep.pipeline.busy() { // else it goes with the next append
		next = min(next, at)
	}
	return time.Duration(max(0, next-time.Now().UnixMilli())) * time.Millisecond
}

// failAll fails every outstanding request when the epoch ends.
func (ep *epoch) failAll() {
	calls, requests := ep.moving, ep.inheritRequests
	for _, b := range append(ep.pipeline.sealed, ep.pending) {
		calls, requests = append(calls, b.calls...), append(requests, b.inheritRequests...)
	}
	for _, c := range calls {
		ep.releaseInNextEpoch(c)
		c.respond(ErrUnavailable)
	}
	for _, b := range ep.catchUps {
		close(b.passed)
	}
	for _, h := range requests {
		close(h.done)
	}
	ep.inheritRequests = nil
	ep.pipeline, ep.pending, ep.moving, ep.catchUps = pipeline{}, batch{}, nil, nil
}
