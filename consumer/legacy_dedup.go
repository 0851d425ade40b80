// Release 0.5 and earlier ones have no stamps and no purge generations. While one of them can own a queue, every key has
// generation 0, and a purge clears keys by the purge mark in each partition's journal. Release 0.1 journals no keys.

package consumer

import (
	"context"
	"fmt"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/internal/topology"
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
// a producer ID. It names no partition, so release 0.5 takes the message for no late copy. Earlier releases ignore it.
func encodeUnstamped(m *codec.Message) (codec.Record, error) {
	checked := codec.Checked{Partition: codec.MaxCheckedOffset, Offset: codec.MaxCheckedOffset, Valid: true}
	return codec.EncodeChecked(m, checked)
}

// checkPurgeByMarks rejects a purge without a generation while a key is alive, because marks do not reliably reach
// children and former owners. A program that can never get a generation must still be able to purge a busy queue. It
// relies on the marks of the partitions that are active and served, and those are returned.
func (q *Queue) checkPurgeByMarks(ctx context.Context, partitions topology.Map, owners []*owner) (marked []int64, _ error) {
	served := partitionsOf(owners)
	reliesOnMarks := q.spec.Generations == nil || q.opts.LevelIsFixed
	for id, p := range partitions {
		if reliesOnMarks && p.Active && served[id] {
			marked = append(marked, id)
			continue
		}
		recent, err := q.client.hasRecentMessage(ctx, id, p.End, keysExpiredAfter)
		if err != nil {
			return nil, fmt.Errorf("%w: reading the last message of partition %d: %s", ErrUnavailable, id, err.Error())
		}
		if recent {
			return nil, errPurgeNeedsUpgrade(id)
		}
	}
	return marked, nil
}

// checkStillActive follows a purge by marks. If a partition has split meanwhile, its children may lack the mark.
func (q *Queue) checkStillActive(ctx context.Context, partitions []int64) error {
	if len(partitions) == 0 {
		return nil
	}
	d, err := q.client.describe(ctx)
	if err != nil {
		return ErrUnavailable
	}
	current := topologyOf(d)
	for _, id := range partitions {
		if !current[id].Active {
			return errPurgeNeedsUpgrade(id)
		}
	}
	return nil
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
	r.generation.marked.Store(time.Now().UnixMilli())
	if r.beganWithMarks {
		w.Suspend()
	}
}

// noteOwnPurge passes a purge by marks to the window. The mark covers all checked messages, because one behind the end
// of the purge may have been dropped as the copy of a purged one.
func (ep *epoch) noteOwnPurge() {
	ep.window.RaiseMark(ep.owner.partition, max(ep.machine.PurgeMark(), ep.machine.Judged()))
	for _, a := range ep.machine.Ancestors() {
		ep.window.RaiseMark(a.Partition, a.Purged)
	}
	ep.rules.generation.marked.Store(time.Now().UnixMilli())
}

// noteLostMarks takes all finished messages for purged if a partition has some but no journal, which may have had marks.
// The other messages are loaded again.
func (ep *epoch) noteLostMarks() {
	if !ep.rules.beganWithMarks || ep.rules.generation.known() > 0 {
		return
	}
	committed := ep.owner.committed.Load()
	if ep.machine.Judged() > 0 || committed == 0 {
		return
	}
	ep.window.RaiseMark(ep.owner.partition, committed)
	for _, id := range ep.assignment.ancestors(ep.owner.partition) {
		ancestor, _, _ := ep.assignment.lookup(id)
		ep.window.RaiseMark(id, ancestor.Committed)
	}
}

// adoptPurgeMarks passes the window's marks of its ancestors to the machine. An earlier release can have stopped in the
// middle of a purge, after it had reached only the parent or a sibling.
func (ep *epoch) adoptPurgeMarks(now int64) {
	if !ep.window.HasMarks() { // Ancestors allocates, and every step of an owner comes here.
		return
	}
	for _, a := range ep.machine.Ancestors() {
		if mark := ep.window.Mark(a.Partition); mark > a.Purged {
			ep.input(now, lease.Input{Kind: lease.Forget, Partition: a.Partition, Upto: mark})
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
