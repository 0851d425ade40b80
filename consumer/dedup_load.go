package consumer

import (
	"context"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// loadDeduplication reads the IDs that matter to the partition's unloaded messages from the log,
// if the journal lacks them.
func (ep *epoch) loadDeduplication(ctx context.Context) error {
	checked := ep.machine.Judged()
	purged := ep.machine.PurgeMark() // a purge forgets the IDs
	var end int64
	if purged > 0 || !ep.machine.KnowsIDs() {
		var err error
		if end, err = ep.source.End(ctx); err != nil {
			return err
		}
	}
	if err := ep.notePurge(ctx, purged, end); err != nil {
		return err
	}
	if ep.machine.KnowsIDs() {
		return nil
	}
	window := deduplicationWindow.Milliseconds()
	before := ep.now() - window
	if checked < end {
		first, err := ep.random.At(ctx, checked)
		if err != nil {
			return err
		}
		if first != nil { // the first message that has not been deduplicated
			before = min(before, first.WriteTime-window)
		}
	}
	err := ep.random.Since(ctx, 0, checked, millis(before), func(m *ydb.Message) bool {
		if key := ep.headers.deduplicationKey(ep.rules, m); m.Offset >= purged && key != (lease.Hash{}) {
			ep.machine.Seen(key, m.WriteTime, m.Offset)
		}
		return true
	})
	if err != nil {
		return err
	}
	ep.machine.IDsRead()
	ep.snapshots.need()
	return nil
}

// notePurge records the latest time at which the partition or an ancestor can have been purged,
// because the server may still know the purged IDs.
func (ep *epoch) notePurge(ctx context.Context, mark, end int64) error {
	for _, e := range ep.machine.Ancestors() {
		if e.Purged > 0 {
			ep.window.purgedBefore(ep.now())
		}
	}
	if mark == 0 {
		return nil
	}
	at := ep.now()
	if mark < end {
		m, err := ep.random.At(ctx, mark)
		if err != nil {
			return err
		}
		if m != nil {
			at = min(at, m.WriteTime)
		}
	}
	ep.window.purgedBefore(at)
	return nil
}
