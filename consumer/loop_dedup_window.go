package consumer

import (
	"context"
	"time"

	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
)

// When a FIFO partition opens, it restores its recent deduplication keys to the queue's dedup.Window, and sends wait for
// that. The keys come from the partition's journal, its ancestors and its unread messages.

// windowWait bounds how long sends wait for deduplication keys that must be read from the topic, and for a partition that
// cannot be opened. The topic can hold minutes of other writers' messages. If a key is missed, a retried send is stored
// again, and the partition owner drops the duplicate while reading the topic.
const windowWait = 3 * time.Second

// unreadIDs is logged when windowWait has passed.
const unreadIDs = "sends continue although some deduplication IDs may be unread; a retry can get its own MessageId"

// loadWindow adds the partition's keys to the deduplication window. Keys that the journal lacks are read from the topic in
// the background.
func (pl *partitionLoop) loadWindow() {
	pl.window.Expect(pl.owner.partition) // Sends may have stopped waiting for this partition's keys.
	eachKept(pl.owner.partition, pl.machine, pl.window.Add)
	unloaded := &unloadedSends{
		rules:     pl.rules,
		client:    pl.client,
		window:    pl.window,
		partition: pl.owner.partition,
		from:      pl.machine.CheckedUpTo(),
		journaled: pl.machine.Backlog(),
	}

	// Sends also wait for the ancestors' deduplication keys, but only if no ancestor has a backlog that could delay them.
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

// windowLoaded reports that the partition's deduplication keys are restored, which lets sends proceed. It goes through
// the event loop, so that the partition accepts requests by then.
type windowLoaded struct{}

func (windowLoaded) apply(pl *partitionLoop, _ int64) error {
	pl.window.Loaded(pl.owner.partition)
	return nil
}

// eachKept calls visit for the deduplication keys that a partition's state machine has accepted or inherited. They include
// the keys of messages from Topic API writers, which never equal the key of an SQS send.
func eachKept(partition int64, m *lease.Machine, visit func(dedup.Entry)) {
	m.EachAncestorID(func(key lease.Hash, ancestor, at, offset int64) { visit(entryOf(key, ancestor, offset, at)) })
	m.EachID(func(key lease.Hash, at, offset int64) { visit(entryOf(key, partition, offset, at)) })
}

func entryOf(key dedup.Key, partition, offset, at int64) dedup.Entry {
	return dedup.Entry{Key: key, Partition: partition, Offset: offset, Time: at}
}
