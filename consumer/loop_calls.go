package consumer

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"sqsgate/consumer/internal/receipt"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// handle processes one event.
func (ep *epoch) handle(now int64, e *event) error {
	if e.epoch != 0 && e.epoch != ep.id {
		return nil // of an earlier epoch
	}
	switch e.kind {
	case eventCall:
		ep.call(now, e.call)
	case eventData:
		ep.load(now, e)
	case eventEnded:
		ep.end(now)
	case eventReread:
		ep.keep(now, e.response, ep.machine.Cursor())
	case eventRereadDone:
		ep.rereadDone(now, e.cost)
	case eventAck:
		return ep.acked(now, e.ack)
	case eventConfigure:
		ep.machine.Configure(now, ep.rules.config())
	case eventInspect:
		ep.inspect(e.inspection)
	case eventCatchUp:
		ep.catchUps = append(ep.catchUps, e.catchUp)
	case eventAbort:
		return e.err
	case eventGroupsRequest:
		ep.respondToChild(e.child)
	case eventHeld:
		ep.held(now, e.ancestor, e.groups)
	case eventFreed:
		ep.freed(now, e.ancestor, e.groups)
	case eventInherited:
		return ep.inherit(now, e)
	case eventInheritRequest:
		ep.respondToInheritRequest(e.inheritRequest)
	case eventSent:
		ep.sent.add(now, e.sent)
	case eventMoved:
		ep.moved(now, e.sequence, e.moves)
	case eventCommitted:
		if e.offset > ep.machine.CommitOffset() {
			return errSkipping
		}
	}
	return nil
}

// input steps the machine and records its effects, such as started moves and drained groups. It
// returns the response to a request, which is valid until the next input.
func (ep *epoch) input(now int64, in lease.Input) (response *lease.Effect) {
	if in.Visibility > 0 {
		in.Visibility = fromPresent(now, in.Visibility)
	}
	effects := ep.machine.Step(now, in)
	for i := range effects {
		switch effects[i].Kind {
		case lease.Answer:
			response = &effects[i]
		case lease.Move:
			ep.moveStarted(&effects[i])
		case lease.Oversize:
			ep.oversized(&effects[i])
		case lease.Drained:
			ep.pending.drained = append(ep.pending.drained, effects[i].Group)
		}
	}
	return response
}

// fromPresent extends a visibility timeout by the time since now, up to the limit of 12 hours. now is
// rounded down to a millisecond, so the timeout would otherwise end early. Times are in ms.
func fromPresent(now, timeout int64) int64 {
	const limit = int64(12 * time.Hour / time.Millisecond)
	present := time.Now().Add(time.Millisecond - 1).UnixMilli()
	return max(timeout, min(timeout+present-now, limit))
}

// call steps the machine through the inputs of a call. The call completes once its changes are
// durable.
func (ep *epoch) call(now int64, c *call) {
	if c.abandoned() {
		return
	}
	if c.beforeSplit && ep.owner.ended.Load() {
		c.respond(errPurgeNeedsUpgrade(ep.owner.partition))
		return
	}
	for i, in := range c.inputs {
		if response := ep.input(now, in); response != nil {
			c.take(i, response)
		}
		if in.Kind == lease.Receive {
			ep.rereader.asked = true
		}
		if in.Kind == lease.Delete && c.outcomes[i] == lease.Done {
			ep.bodies.Take(in.Offset)
		}
		if in.Kind == lease.Purge {
			ep.bodies.DropBelow(in.Upto)
			ep.readahead.skip(ep.machine.Cursor())
			if c.byMarks {
				ep.noteOwnPurge()
			}
		}
	}
	if kind := c.inputs[0].Kind; (kind == lease.Receive || kind == lease.Repeat) && len(c.leased) == 0 {
		ep.finish(c, nil) // nothing to make durable
		return
	}
	if c.chosen != nil {
		c.choices = len(c.leased)
		close(c.chosen)
	}
	ep.pending.owned = ep.pending.owned || c.reportsState()
	ep.pending.calls = append(ep.pending.calls, c)
}

// finish completes a call. Messages that do not reach their client are returned.
func (ep *epoch) finish(c *call, err error) {
	if err != nil || len(c.received) == 0 {
		c.freeMemory(ep.memory)
		c.received = nil
	} else {
		c.received[0].held = c.held
	}
	switch {
	case len(c.leased) == 0:
		c.respond(err)
	case err != nil && ep.over():
		ep.returnInNextEpoch(c)
		c.respond(ErrUnavailable)
	case err != nil:
		// This precedes the response, so that the next receive finds the messages. The machine keeps a lease
		// that another response with the same attempt ID has carried.
		ep.owner.returnLeases(c.leased)
		c.respond(err)
	case !c.respond(nil):
		c.freeMemory(ep.memory)
		ep.owner.returnLeases(c.leased)
	}
}

// batchingGroup reports whether messages of a FIFO group are becoming due in quick succession. Receives
// are held back briefly, because delivering only the first message would block the rest.
func (ep *epoch) batchingGroup(now int64) bool {
	if at := ep.machine.NextOfRun(); at == 0 || at > now+readYourWrites.Milliseconds() {
		ep.batchingSince = 0
		return false
	}
	if ep.batchingSince == 0 {
		ep.batchingSince = now
	}
	return now-ep.batchingSince < readYourWrites.Milliseconds()
}

// serveWaits delivers messages to the long polls in arrival order.
func (ep *epoch) serveWaits(now int64) {
	for ep.machine.Ready() && !ep.batchingGroup(now) {
		c := ep.waits.pop()
		if c == nil {
			return
		}
		if c.watch {
			c.respond(nil)
			continue
		}
		if response := ep.input(now, c.inputs[0]); response != nil {
			c.take(0, response)
		}
		if len(c.leased) == 0 {
			ep.waits.putBack(c)
			return
		}
		ep.pending.calls = append(ep.pending.calls, c)
	}
}

// load passes messages from the readahead to the machine.
func (ep *epoch) load(now int64, e *event) {
	messages := e.response.Messages
	var passed int64 // the offset after the last message that was loaded from the journal instead
	ep.skipGap(now, e.start)
	if n := int64(len(messages)); n > 0 {
		ep.average = max(1, (7*ep.average+e.cost)/(7+n)) // the past weighs as much as seven messages
	}
	if ep.spec.FIFO {
		ep.adoptPurgeMarks(now)
		defer ep.gotIDs(now)
	}
	for i := range messages {
		m := &messages[i]
		if m.Offset < ep.machine.Cursor() {
			passed = m.Offset + 1
			continue // It is finished, or loaded already.
		}
		ep.skipGap(now, m.Offset)
		if m.WriteTime < ep.client.readFrom.Load() {
			ep.skipGap(now, m.Offset+1)
			continue
		}
		cursor := ep.machine.Cursor()
		msg, isSend := ep.headers.message(ep.rules, ep.owner.partition, m)
		ep.input(now, lease.Input{Kind: lease.Load, Offset: m.Offset, Message: msg})
		ep.feed.passed(cursor, m)
		if isSend && ep.machine.Counted() {
			ep.window.Add(entryOf(msg.Deduplication, ep.owner.partition, m.Offset, m.WriteTime))
		}
	}
	if n := int64(len(messages)); n > 0 {
		ep.headers.free()
		ep.keep(now, e.response, passed)
		ep.readahead.advance(ep.machine.Cursor(), e.cost/n)
	}
}

// skipGap skips the offsets below upto, for which the log has no messages.
func (ep *epoch) skipGap(now, upto int64) {
	if cursor := ep.machine.Cursor(); upto > cursor {
		ep.input(now, lease.Input{Kind: lease.Gap, Upto: upto})
		ep.feed.passed(cursor, nil)
	}
}

// flush appends the changes to the journal when the pipeline allows it. If no append is needed and
// none is in flight, it completes the pending calls immediately.
func (ep *epoch) flush(now int64) error {
	due := ep.machine.OpsDue()
	if !ep.mayAppend(due) {
		return nil
	}
	ep.snapshots.lag(ep.owner.lag.Swap(0))
	ep.recordSetAside()
	var snapshot []byte
	if ep.snapshots.take(now, due, due > 0 || ep.pending.owned) {
		snapshot = ep.snapshot(now)
	}
	if due == 0 && snapshot == nil && !ep.pending.owned {
		ep.publishBatch(&ep.pending)
		return nil
	}
	ep.ops = ep.machine.TakeOps(ep.ops[:0])
	ep.commits.sealed = ep.finished()
	ep.pending.sent = time.Now()
	ep.pending.skewSent = ep.skew.begin()
	ep.pending.finished = ep.commits.sealed
	ep.pending.inherited = snapshot != nil && !ep.waiting
	if err := ep.journal.AppendAt(ep.opts.Level(), now, ep.ops, snapshot); err != nil {
		return err
	}
	ep.metrics.appends.Inc()
	ep.metrics.ops.Add(float64(len(ep.ops)))
	if !ep.pipeline.busy() {
		ep.awaitJournal(now)
	}
	ep.reserveMessages()
	ep.pipeline.seal(&ep.pending)
	return nil
}

// acked completes the calls of the oldest append in flight, which is durable.
func (ep *epoch) acked(now int64, ack journal.Ack) error {
	if ack.Err != nil {
		return ack.Err
	}
	ep.lastResponse = time.Now()
	b := ep.pipeline.acked(ep.lastResponse, ack.Throttled)
	if ep.pipeline.busy() {
		ep.awaitJournal(now)
	}
	ep.commits.acked(now, b.finished)
	ep.machine.FreeDuplicates(b.finished)
	if sent := b.skewSent; !sent.IsZero() {
		ep.spawn(func(ctx context.Context) { ep.skew.measure(ctx, ep.client, ep.owner.partition, sent) })
	}
	if ack.SnapshotOffset >= 0 {
		ep.watermarks.set(ep.owner.partition, ack.SnapshotOffset)
		ep.requestSnapshots(ack.SnapshotOffset)
		ep.trim()
	}
	ep.publishBatch(b)
	return nil
}

// publishBatch carries out a batch that has become durable.
func (ep *epoch) publishBatch(b *batch) {
	if b.inherited {
		ep.owner.inherited.Store(true)
	}
	for _, durable := range b.saved {
		close(durable)
	}
	for _, c := range b.calls {
		switch {
		case len(c.leased) > 0:
			ep.deliver(c)
		case c.moves > 0:
			ep.moving = append(ep.moving, c)
		default:
			ep.finish(c, nil)
		}
	}
	ep.moving = slices.DeleteFunc(ep.moving, func(c *call) bool {
		over := c.lastMove <= b.moved
		if over {
			ep.finish(c, nil)
		}
		return over
	})
	ep.mover.record(b.moved)
	ep.mover.add(b.moves)
	ep.notifyDescendants(b)
	b.reset()
}

// trim trims the journal records that no partition needs.
func (ep *epoch) trim() {
	o := ep.owner
	offset, ok := ep.watermarks.due(o.partition, ep.client.journalPartitions)
	if !ok {
		return
	}
	ep.spawn(func(ctx context.Context) {
		if err := journal.Trim(ctx, ep.client.topics, ep.client.journalTopic, ep.client.journalPartition(o.partition), offset); err != nil && ctx.Err() == nil {
			ep.log.Warn("failed to trim the journal", slog.Any("error", err))
		}
	})
}

// requestSnapshots requests new snapshots from the partitions that prevent trimming. Many partitions
// share one journal partition, so an idle one would retain everything that the others write.
func (ep *epoch) requestSnapshots(offset int64) {
	for p, lag := range ep.watermarks.lags(ep.owner.partition, ep.client.journalPartitions, offset) {
		switch placed, o, known := ep.assignment.lookup(p); {
		case o != nil:
			o.lag.Store(lag)
			o.mailbox.poke()
		case known && placed.Finished() && !ep.assignment.journalNeeded(p):
			ep.watermarks.forget(p)
		}
	}
}

// commit passes the partition's finished offset to the committer when a commit is due.
func (ep *epoch) commit(now int64, force bool) {
	if !ep.commits.ready(now, force) {
		return
	}
	ep.commits.sent = ep.commits.durable
	if ep.commits.durable <= ep.owner.durable.Load() {
		return // An earlier epoch got further. A follower's next epoch begins at the committed offset.
	}
	ep.owner.durable.Store(ep.commits.durable)
	ep.owner.session.committer.Request(ep.owner.partition, ep.commits.durable)
}

func (ep *epoch) received(d lease.Delivery, m *ydb.Message) Received {
	r := receipt.Receipt{
		Shard:     ep.spec.Shard,
		Partition: ep.owner.partition,
		Offset:    d.Offset,
		Receives:  d.Receives,
		Epoch:     ep.journal.Epoch(),
	}
	return Received{
		Handle:        r.Handle(ep.spec.Incarnation),
		Partition:     ep.owner.partition,
		Offset:        d.Offset,
		Written:       millis(m.WriteTime),
		FirstReceived: millis(d.FirstReceived),
		ReceiveCount:  int(d.Receives),
		Record:        record(m),
	}
}
