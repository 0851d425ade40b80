package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// A child of a FIFO partition also deduplicates against the IDs of its ancestors. Once a parent is
// fully loaded, its machine has the last five minutes of IDs, including those of its own ancestors.
// They are kept in memory until the last descendant has inherited. A process that did not load the
// parent reads them from the logs instead. Snapshots store them, so this happens only once.

// knownIDs are deduplication IDs that a machine knows.
type knownIDs struct {
	ids []placedID // shared; must not be modified
	// since maps a partition to the time in ms from which its IDs are complete here. The IDs of
	// other partitions are only in their logs.
	since map[int64]int64
}

// idsOf returns the IDs of a partition and its ancestors that its machine knows.
func idsOf(m *lease.Machine, partition int64) knownIDs {
	if !m.KnowsIDs() {
		return knownIDs{}
	}
	since := m.Written() - deduplicationWindow.Milliseconds()
	k := knownIDs{since: map[int64]int64{partition: since}}
	if m.KnowsAncestorIDs() {
		for _, e := range m.Ancestors() {
			k.since[e.Partition] = since
		}
	}
	m.EachAncestorID(func(key lease.Hash, ancestor, at, offset int64) {
		k.ids = append(k.ids, placedID{key, ancestor, at, offset})
	})
	m.EachID(func(key lease.Hash, at, offset int64) {
		k.ids = append(k.ids, placedID{key, partition, at, offset})
	})
	return k
}

// and returns the union of k and o.
func (k knownIDs) and(o knownIDs) knownIDs {
	switch {
	case len(k.since) == 0:
		return o
	case len(o.since) == 0:
		return k
	}
	since := maps.Clone(k.since)
	maps.Copy(since, o.since)
	return knownIDs{slices.Concat(k.ids, o.ids), since}
}

// shareIDs stores the IDs of a fully loaded partition for its children.
func (l *lineage) shareIDs(partition int64, known knownIDs) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ids[partition] = known
}

// noteAncestorWindows adds the ancestors' last five minutes of IDs to the send window. Ancestors
// receive no more writes.
func (ep *epoch) noteAncestorWindows() {
	ancestors := ep.machine.Ancestors()
	if !ep.machine.KnowsAncestorIDs() || ep.window.coveredAll(ancestors) {
		return
	}
	since := time.Now().Add(-deduplicationWindow).UnixMilli()
	ep.machine.EachAncestorID(func(key lease.Hash, ancestor, at, offset int64) {
		if at > since {
			ep.window.add(key, at, ancestor, offset)
		}
	})
	for _, e := range ancestors {
		ep.window.coverage.of(e.Partition).add(0, coveredToEnd)
		ep.window.cover(e.Partition)
	}
}

// coveredAll reports whether the window holds all of these partitions.
func (w *window) coveredAll(list []lease.Ancestor) bool {
	w.loadedMu.Lock()
	defer w.loadedMu.Unlock()
	return !slices.ContainsFunc(list, func(e lease.Ancestor) bool { return !w.loaded[e.Partition] })
}

// sharedIDs returns what shareIDs stored for a partition.
func (l *lineage) sharedIDs(partition int64) (knownIDs, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	known, ok := l.ids[partition]
	return known, ok
}

// dropInherited drops the shared IDs of a partition's ancestors that no other descendant needs.
func (l *lineage) dropInherited(partition int64) {
	for _, p := range l.assignment.ancestors(partition) {
		if _, kept := l.sharedIDs(p); kept && !l.assignment.journalNeeded(p) {
			l.mu.Lock()
			delete(l.ids, p)
			l.mu.Unlock()
		}
	}
}

// ancestorIDs returns the ancestors' IDs that may matter to a partition's present and future
// messages from offset on. IDs that the ancestors' machines did not provide are read from their logs.
func (l *lineage) ancestorIDs(ctx context.Context, partition, offset int64, from inheritance) ([]placedID, error) {
	since := time.Now().Add(-deduplicationWindow).UnixMilli()
	first, err := l.client.random(partition).At(ctx, offset)
	if err != nil {
		return nil, fmt.Errorf("reading the first message to deduplicate: %w", err)
	}
	if first != nil {
		since = min(since, first.WriteTime-deduplicationWindow.Milliseconds())
	}
	ids := slices.Clip(from.known.ids)
	var p headerReader
	for _, e := range from.ancestors {
		end := l.assignment.end(e.Partition)
		if end == 0 || e.Last < since || e.Purged >= end {
			continue
		}
		if all, shared := from.known.since[e.Partition]; shared && all <= since {
			continue
		}
		err := l.client.random(e.Partition).Since(ctx, e.Purged, end, millis(since), func(m *ydb.Message) bool {
			if key := p.deduplicationKey(l.rules, m); key != (lease.Hash{}) {
				ids = append(ids, placedID{key, e.Partition, m.WriteTime, m.Offset})
			}
			return true
		})
		if err != nil {
			return nil, fmt.Errorf("reading deduplication IDs of partition %d: %w", e.Partition, err)
		}
	}
	return ids, nil
}
