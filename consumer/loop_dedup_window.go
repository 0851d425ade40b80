package consumer

import (
	"context"
	"time"

	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
)

// The window of a FIFO queue gets the journaled keys of each unfinished partition and its ancestors, and the keys of the
// sends that the partition has not loaded. An owner adds them when it opens its partition, and sends wait for that.

// windowWait bounds how long sends wait for the keys that only the log has, and for a partition that cannot be opened.
// The log can have minutes of other writers' messages. A retry whose key is missed is stored, and dropped on load.
const windowWait = 3 * time.Second

// unreadIDs is logged when that time has passed.
const unreadIDs = "sends continue although some deduplication IDs may be unread; a retry can get its own MessageId"

// loadWindow adds the partition to the window. What the journal lacks is read in the background.
func (pl *partitionLoop) loadWindow() {
	pl.window.Expect(pl.owner.partition) // Sends may have stopped waiting for it.
	eachKept(pl.owner.partition, pl.machine, pl.window.Add)
	unloaded := &unloadedSends{
		rules:     pl.rules,
		client:    pl.client,
		window:    pl.window,
		partition: pl.owner.partition,
		from:      pl.machine.Judged(),
		journaled: pl.machine.Backlog(),
	}

	// The keys of finished ancestors arrive with the inheritance, which then needs no ancestor's backlog.
	inheritsAtOnce := pl.awaitsInheritance && len(pl.partitions.unfinishedAncestors(pl.owner.partition)) == 0
	pl.spawn(func(ctx context.Context) {
		unloaded.add(ctx, pl.log)
		if inheritsAtOnce {
			select {
			case <-pl.inherited:
			case <-ctx.Done():
			}
		}
		if ctx.Err() == nil {
			pl.post(windowLoaded{})
		}
	})
}

// windowLoaded reports that the window has the partition's keys. It passes through the loop, so that the sends that
// waited for them find the partition served.
type windowLoaded struct{}

func (windowLoaded) apply(pl *partitionLoop, _ int64) error {
	pl.window.Loaded(pl.owner.partition)
	return nil
}

// eachKept calls visit for the keys that the machine of a partition has kept or inherited. They include the keys of
// messages from other writers, which never equal the key of a send.
func eachKept(partition int64, m *lease.Machine, visit func(dedup.Entry)) {
	m.EachAncestorID(func(key lease.Hash, ancestor, at, offset int64) { visit(entryOf(key, ancestor, offset, at)) })
	m.EachID(func(key lease.Hash, at, offset int64) { visit(entryOf(key, partition, offset, at)) })
}

func entryOf(key dedup.Key, partition, offset, at int64) dedup.Entry {
	return dedup.Entry{Key: key, Position: dedup.Position{Partition: partition, Offset: offset}, Time: at}
}
