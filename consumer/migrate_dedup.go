// This file reads the deduplication state in the journals of releases up to 0.5. All their keys have purge generation 0,
// so a purge cleared keys through a mark in each partition's journal: the offset below which it had removed every message.
// The journals of release 0.1 have no keys at all.

package consumer

import (
	"context"

	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// notePurgeMarks passes the purged offsets from a partition's journal to the deduplication window. It does nothing once
// the queue has a purge generation.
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
}

// adoptPurgeMarks tells the state machine about purges of ancestor partitions, as recorded in the deduplication window. A
// gateway of an earlier release may have stopped in the middle of a purge, after the purge had reached only the parent or a sibling.
func (pl *partitionLoop) adoptPurgeMarks(now int64) {
	if !pl.window.HasMarks() { // This runs in every loop iteration, so avoid the allocation in Ancestors.
		return
	}
	for _, a := range pl.machine.Ancestors() {
		if mark := pl.window.Mark(a.Partition); mark > a.Purged {
			pl.input(now, lease.Input{Kind: lease.Forget, Partition: a.Partition, Upto: mark})
		}
	}
}

// readUnjournaledKeys reads the deduplication keys from the topic if the journal was written by release 0.1, which stores
// none. It ignores the messages that the journal lists as duplicates or purged.
func readUnjournaledKeys(ctx context.Context, r *rules, c *topicClient, partition int64, machine *lease.Machine) error {
	if machine.KnowsIDs() {
		return nil
	}
	log := c.random(partition)
	checked := machine.CheckedUpTo()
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
