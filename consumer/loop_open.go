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
	// shortBacklog is how many uncommitted messages a partition may have to be read before its journal.
	shortBacklog = 10
	// movesPerMilli is a shift: a journal's move sequence numbers start at its first owner's time
	// in ms << movesPerMilli. That exceeds every number in an earlier journal of the partition,
	// which had fewer than 65,536 moves per millisecond.
	movesPerMilli = 16
)

// open takes the partition over: fence, recovery, and the start of the readahead.
func (ep *epoch) open(ctx context.Context) error {
	owner := ep.owner
	ep.prepareReadahead()
	log, recovery, err := journal.Open(ctx, journal.Options{
		Topics:    ep.client.topics,
		Path:      ep.client.journalTopic,
		Partition: ep.client.journalPartition(owner.partition),
		Key:       ep.client.journalKey(owner.partition),
		New:       ep.assignment.takeNew(owner.partition),
		Scan:      ep.opening.scan,
		Owner:     ep.opts.Address,
		May:       ep.ownership.awaitMandate,
		Timeout:   ep.pace.timeout,
		Acked:     func(a journal.Ack) { owner.post(event{kind: eventAck, epoch: ep.id, ack: a}) },
	})
	ep.opening.scan.Leave(ep.client.journalKey(owner.partition))
	if err != nil {
		if ydb.Is(err, Ydb.StatusIds_SCHEME_ERROR) {
			owner.session.end(errNoJournal)
		}
		return err
	}
	ep.journal = log
	ep.lastResponse = time.Now()
	ep.clock = clock(recovery.Wallclock)
	if err := ep.restore(recovery); err != nil {
		return err
	}
	ep.mover.begun = ep.machine.LastMove()
	if err := ep.checkAhead(ctx, recovery); err != nil {
		return err
	}
	if err := ep.restoreDeduplication(ctx); err != nil {
		return err
	}
	if committed := owner.committed.Load(); committed > ep.machine.Cursor() {
		// Another reader finished these, or the journal is new to an old topic.
		ep.input(ep.now(), lease.Input{Kind: lease.Committed, Upto: committed})
	}
	ep.returnUndelivered()
	ep.skipUnfollowed()
	if err := ep.skipUnread(ctx); err != nil {
		return err
	}
	ep.skipRemoved()
	ep.watermarks.set(owner.partition, recovery.SnapshotOffset)
	ep.beginInheriting()
	ep.snapshots.retention = ep.client.journalRetention
	if ep.snapshots.retention > 0 {
		ep.snapshots.need() // the age of the last snapshot is unknown
	}
	ep.snapshots.begin(recovery, ep.now())
	ep.watermarks.setSize(owner.partition, int64(len(recovery.Snapshot)))
	ep.commits.begin(ep.finished(), ep.now())
	if ep.spec.FIFO {
		ep.loadWindow()
		ep.gotIDs(ep.now())
	} else {
		ep.window.Loaded(owner.partition)
	}
	ep.backlogEnd = ep.assignment.end(owner.partition)
	if !ep.waiting {
		ep.startReadahead()
	}
	ep.publish()
	return nil
}

// restoreDeduplication prepares a FIFO partition for checking messages. It follows the fence, so a purge that the
// generation lacks has yet to fence this epoch.
func (ep *epoch) restoreDeduplication(ctx context.Context) error {
	if !ep.spec.FIFO {
		return nil
	}
	if err := ep.rules.generation.catchUp(ctx); err != nil {
		return err
	}
	notePurgeMarks(ep.rules, ep.window, ep.owner.partition, ep.machine)
	ep.noteLostMarks()
	if ep.machine.KnowsIDs() {
		return nil
	}
	ep.snapshots.need()
	return readUnjournaledKeys(ctx, ep.rules, ep.client, ep.owner.partition, ep.machine)
}

// prepareReadahead creates the readahead. A short backlog is read while the journal is recovered, and
// waits in the mailbox. A longer one is not, because the journal may show that most of it is finished.
// A retry, which may fail again, and a FIFO child, which may have to wait for its ancestors, do not
// read early either.
func (ep *epoch) prepareReadahead() {
	o := ep.owner
	ep.readahead = &readahead{
		open: func(ctx context.Context, offset int64) (*ydb.Reader, error) {
			reader, err := ep.source(ctx, ydb.ReadRequest{Offset: offset, Since: ep.readFrom(), Idle: ep.unused, InDebt: ep.random.InDebt})
			if ctx.Err() == nil {
				o.noteRead(err)
			}
			return reader, err
		},
		post:  ep.post,
		cache: ep.bodies,
		quota: ep.opts.ReadQuota,
		log:   ep.log,
	}
	placed, _, known := ep.assignment.lookup(o.partition)
	committed := o.committed.Load()
	mayWait := ep.spec.FIFO && len(placed.Parents) > 0
	short := known && placed.End-committed <= shortBacklog
	if short && ep.id == 1 && !mayWait {
		ep.readahead.start(ep.spawn, committed, skipBytes)
		ep.readahead.request(skipBytes)
	}
}

// startReadahead starts loading messages. A child delivers none until its ancestors have reported.
func (ep *epoch) startReadahead() {
	ep.holdForAncestors()
	ep.machine.StartLoading()
	ep.snapshots.recorded = ep.recordable()
	limit := int64(readaheadCredit)
	if ep.machine.Cursor() < ep.machine.Known() {
		limit = skipBytes // Finished messages may follow the first ones.
	}
	ep.readahead.start(ep.spawn, ep.machine.Cursor(), limit)
}

// skipRemoved skips the messages that the topic's retention has removed, so that the machine
// does not load them from the journal.
func (ep *epoch) skipRemoved() {
	if ep.machine.HasRecorded() {
		placed, _, _ := ep.assignment.lookup(ep.owner.partition)
		ep.input(ep.now(), lease.Input{Kind: lease.Gap, Upto: placed.Start})
	}
}

// restore builds the machine from what the journal holds.
func (ep *epoch) restore(recovery journal.Recovery) error {
	ep.machine = lease.New(ep.rules.config())
	ep.requireConfirmation()
	if ep.opts.ReadQuota && ep.spec.Relay == nil { // A relay has no receives.
		ep.machine.RequireBodies()
	}
	if err := recoverInto(ep.machine, recovery); err != nil {
		return err
	}
	ep.machine.Recovered(ep.now())
	ep.machine.MovesFrom(uint64(ep.now()) << movesPerMilli)
	ep.switchToLanes()
	return nil
}

func recoverInto(m *lease.Machine, recovery journal.Recovery) error {
	if recovery.Snapshot != nil {
		if err := m.Restore(recovery.Snapshot); err != nil {
			return fmt.Errorf("%w: snapshot: %w", journal.ErrDamaged, err)
		}
	}
	for _, op := range recovery.Ops {
		if err := m.Apply(op); err != nil {
			return fmt.Errorf("%w: %w", journal.ErrDamaged, err)
		}
	}
	if recovery.WithoutIDs {
		m.IDsUnknown()
	}
	if recovery.WithoutDelays {
		m.DelaysUnknown()
	}
	return nil
}

// checkAhead rejects a journal that refers to messages beyond the end of the topic, which means
// that the topic has lost data.
func (ep *epoch) checkAhead(ctx context.Context, recovery journal.Recovery) error {
	last := ep.known(recovery)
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
func (ep *epoch) known(recovery journal.Recovery) int64 {
	last := ep.machine.Known()
	for _, op := range recovery.Ops {
		switch op.Kind {
		case lease.OpLease, lease.OpDelete, lease.OpDeleteAhead, lease.OpAttempt, lease.OpDuplicate, lease.OpDelay:
			last = max(last, op.Offset+op.Count)
		case lease.OpVisible, lease.OpReturn, lease.OpMove, lease.OpDeadLetter, lease.OpUnmoved, lease.OpBacklogID, lease.OpMoveAhead, lease.OpHide:
			last = max(last, op.Offset+1)
		case lease.OpID:
			if op.Hash != (lease.Hash{}) {
				last = max(last, op.Offset+1)
			}
		case lease.OpPurge, lease.OpCursor:
			last = max(last, op.Offset)
		case lease.OpMoved, lease.OpInherit, lease.OpAncestorDuplicate, lease.OpCursorEnd, lease.OpCursorTime:
		}
	}
	return last
}
