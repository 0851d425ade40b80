//go:build ignore

package main

import (
	"fmt"
	"slices"
	"time"
)

// fillPurges creates FIFO queues with deduplication IDs that a purge has cleared, and with IDs that were reused
// afterwards. One queue splits before its purge, and one after it.
func (w *writer) fillPurges(prefix string) {
	whole := prefix + "-purged.fifo"
	sharded := prefix + "-purged-sharded.fifo"
	splitFirst := prefix + "-split-purged.fifo"
	purgedFirst := prefix + "-purged-split.fifo"
	w.create(whole, object{})
	w.create(sharded, object{"YdbShards": "2", "YdbMinActivePartitions": "2", "DeduplicationScope": "messageGroup"})
	for _, name := range []string{splitFirst, purgedFirst} {
		w.create(name, object{"YdbPartitionWriteSpeedBytes": "4096", "YdbMaxActivePartitions": "2"})
	}

	for _, name := range []string{whole, sharded, splitFirst, purgedFirst} {
		w.sendDeleted(name)
		w.receive(name, w.send(name, "in flight", object{}), 600)
		w.sendVisible(name, 5)
	}
	for _, name := range []string{whole, sharded, purgedFirst} {
		w.purgeAndReuse(name)
	}
	w.splitAll(splitFirst, purgedFirst)
	w.sendVisible(splitFirst, 6)
	w.purgeAndReuse(splitFirst)
}

func (w *writer) sendVisible(name string, count int) {
	for range count {
		w.send(name, "visible", object{})
	}
}

// splitAll sends to queues of one partition until each has split.
func (w *writer) splitAll(names ...string) {
	for _, name := range names {
		w.splitEarly(name)
	}
	await(fmt.Sprint("the splits of ", names), func() bool {
		names = slices.DeleteFunc(names, func(name string) bool { return len(w.partitions(name)) == 3 })
		for _, name := range names {
			w.send(name, "visible", object{})
		}
		time.Sleep(200 * time.Millisecond) // a low rate keeps the archive small
		return len(names) == 0
	})
}

// purgeAndReuse purges a FIFO queue, and then sends a new message with the ID and group of every third purged one.
func (w *writer) purgeAndReuse(name string) {
	w.call("PurgeQueue", name, object{}, nil)
	for i, m := range w.Queues[name].Messages {
		m.State = "purged"
		if i%3 != 2 {
			continue
		}
		m.State = "purged, ID reused"
		reuse := object{"MessageDeduplicationId": m.Send["MessageDeduplicationId"], "MessageGroupId": m.Send["MessageGroupId"]}
		if w.send(name, "visible", reuse).MessageID == m.MessageID {
			panic(fmt.Sprintf("the purge of %s has not cleared the ID of %s", name, m.MessageID))
		}
	}
}
