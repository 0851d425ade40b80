// Release 0.5 and earlier ones have no stamps and no purge generations. While one of them can own a queue, every key has
// generation 0, and a purge clears keys by the purge mark in each partition's journal. Release 0.1 journals no keys.
// A purge mark is the offset below which the last purge removed every message.

package consumer

import (
	"context"
	"fmt"

	"sqsgate/codec"
	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
	"sqsgate/internal/format"
	"sqsgate/internal/ydb"
)

// keysExpiredAfter is the age of a message at which its key has expired in every gateway.
const keysExpiredAfter = dedup.Interval + clockSlack

// usesGenerations reports whether every gateway that can own the queue understands stamps and generations.
func (r *rules) usesGenerations() bool {
	return r.generation.known() > 0 || r.opts.Level() >= format.Generations
}

// encodeUnstamped encodes a send below format.Generations. Its Checked marks it as a send, also if it is written without
// a producer ID. It names no partition, so release 0.5 does not treat the message as a late copy. Earlier releases
// ignore it.
func encodeUnstamped(m *codec.Message) (codec.Record, error) {
	checked := codec.Checked{Partition: codec.MaxCheckedOffset, Offset: codec.MaxCheckedOffset, Valid: true}
	return codec.EncodeChecked(m, checked)
}

func errPurgeNeedsUpgrade(partition int64) error {
	return fmt.Errorf("%w (partition %d)", ErrPurgeNeedsUpgrade, partition)
}

// notePurgeMarks passes the marks in the journal of a partition to the window, while keys have generation 0.
func notePurgeMarks(r *rules, w *dedup.Window, partition int64, m *lease.Machine) {
	if r.generation.known() > 0 {
		return
	}
	raised := w.RaiseMark(partition, m.PurgeMark())
	for _, a := range m.Ancestors() {
		raised = w.RaiseMark(a.Partition, a.Purged) || raised
	}
	if !raised {
		return
	}
	r.generation.marked.Store(r.opts.Clock.Server().UnixMilli())
	if r.beganWithMarks {
		w.Suspend()
	}
}

// checkMarksKnown fails while a journal that may have purge marks cannot be opened.
func (q *Queue) checkMarksKnown() error {
	if !q.rules.beganWithMarks || q.rules.generation.known() > 0 {
		return nil
	}

	for _, o := range q.assignment.all() {
		if s := o.status(); s.failure != nil && !s.corrupt() {
			return fmt.Errorf("%w: partition %d is not served, and may have been purged", ErrUnavailable, o.partition)
		}
	}
	return nil
}

// noteOwnPurge passes a purge by marks to the window. The mark covers all checked messages, because one behind the end
// of the purge may have been dropped as the copy of a purged one.
func (pl *partitionLoop) noteOwnPurge() {
	pl.window.RaiseMark(pl.owner.partition, max(pl.machine.PurgeMark(), pl.machine.Judged()))
	for _, a := range pl.machine.Ancestors() {
		pl.window.RaiseMark(a.Partition, a.Purged)
	}
	pl.rules.generation.marked.Store(pl.opts.Clock.Server().UnixMilli())
}

// noteLostMarks handles a partition that has finished messages but no journal. The lost journal may have had purge
// marks, so all finished messages count as purged. The other messages are loaded again.
func (pl *partitionLoop) noteLostMarks() {
	if !pl.rules.beganWithMarks || pl.rules.generation.known() > 0 {
		return
	}
	committed := pl.owner.status().committed
	if pl.machine.Judged() > 0 || committed == 0 {
		return
	}
	pl.window.RaiseMark(pl.owner.partition, committed)
	for _, id := range pl.partitions.ancestors(pl.owner.partition) {
		ancestor, _, _ := pl.partitions.lookup(id)
		pl.window.RaiseMark(id, ancestor.Committed)
	}
}

// adoptPurgeMarks passes the window's marks of its ancestors to the machine. An earlier release can have stopped in the
// middle of a purge, after it had reached only the parent or a sibling.
func (pl *partitionLoop) adoptPurgeMarks(now int64) {
	if !pl.window.HasMarks() { // Ancestors allocates, and every step of an owner comes here.
		return
	}
	for _, a := range pl.machine.Ancestors() {
		if mark := pl.window.Mark(a.Partition); mark > a.Purged {
			pl.input(now, lease.Input{Kind: lease.Forget, Partition: a.Partition, Upto: mark})
		}
	}
}

// readUnjournaledKeys reads the keys that a journal of release 0.1 lacks from the log. That journal says which messages
// were dropped or purged, so only kept ones count.
func readUnjournaledKeys(ctx context.Context, r *rules, c *topicClient, partition int64, machine *lease.Machine) error {
	if machine.KnowsIDs() {
		return nil
	}
	log := c.random(partition)
	checked := machine.Judged()
	last, err := log.At(ctx, max(0, checked-1))
	if err != nil {
		return err
	}
	if last != nil {
		var headers headerReader
		err = log.Since(ctx, machine.PurgeMark(), checked, millis(last.WriteTime).Add(-dedup.Interval), func(m *ydb.Message) bool {
			key, _ := headers.deduplicationKey(r, partition, m)
			machine.Seen(key, m.WriteTime, m.Offset)
			return true
		})
	}
	if err == nil {
		machine.IDsRead()
	}
	return err
}
