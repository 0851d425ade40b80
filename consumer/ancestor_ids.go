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

// A child of a FIFO partition judges its messages by the ids of its ancestors, too. The machine
// of a parent that is loaded to its end knows the last five minutes of them, its own and
// those of its own ancestors, and they are kept until the last descendant has inherited. Otherwise, in
// a process that did not load the parent, they are read from the logs. Snapshots hold them, so that
// this happens once.

// ancestorID is the deduplication id of a message of an ancestor.
type ancestorID struct {
	key       lease.Hash
	partition int64
	at        int64 // when it was written, ms
	offset    int64
}

// knownIDs are deduplication ids that a machine knows.
type knownIDs struct {
	ids []ancestorID // shared, not to be changed
	// since tells for partitions from which time on ids has all of theirs, ms. Those of others
	// stand in their logs alone.
	since map[int64]int64
}

// idsOf are the ids of a partition and its ancestors that its machine knows.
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
		k.ids = append(k.ids, ancestorID{key, ancestor, at, offset})
	})
	m.EachID(func(key lease.Hash, at, offset int64) {
		k.ids = append(k.ids, ancestorID{key, partition, at, offset})
	})
	return k
}

// and adds what another machine knows.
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

// tell keeps the ids of a partition for its children, when all of it is loaded.
func (ep *epoch) tell() {
	known := idsOf(ep.machine, ep.owner.partition)
	ep.assignment.mu.Lock()
	defer ep.assignment.mu.Unlock()
	ep.lineage.ids[ep.owner.partition] = known
}

// noteAncestorWindows puts the last five minutes of ancestors into the window of sends, when
// nothing is written to them any more.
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
		ep.window.cover(e.Partition)
	}
}

// coveredAll tells whether the window holds all of these partitions.
func (w *window) coveredAll(list []lease.Ancestor) bool {
	w.assignment.mu.Lock()
	defer w.assignment.mu.Unlock()
	return !slices.ContainsFunc(list, func(e lease.Ancestor) bool { return !w.loaded[e.Partition] })
}

// told gives what tell kept.
func (l *lineage) told(partition int64) (knownIDs, bool) {
	l.assignment.mu.Lock()
	defer l.assignment.mu.Unlock()
	known, ok := l.ids[partition]
	return known, ok
}

// untell drops what was kept for a partition that has inherited and for no other.
func (l *lineage) untell(partition int64) {
	l.assignment.mu.Lock()
	ancestors := l.assignment.partitions.ancestors(partition)
	l.assignment.mu.Unlock()
	for _, p := range ancestors {
		if _, kept := l.told(p); kept && !l.assignment.awaited(p) {
			l.assignment.mu.Lock()
			delete(l.ids, p)
			l.assignment.mu.Unlock()
		}
	}
}

// ancestorIDs finds the ids of ancestors' messages that may matter to those of a partition from
// offset on, and to those to come. What the ancestors' machines did not tell is read from their
// logs.
func (l *lineage) ancestorIDs(ctx context.Context, partition, offset int64, from inheritance) ([]ancestorID, error) {
	since := time.Now().Add(-deduplicationWindow).UnixMilli()
	first, ok, err := l.remote.source(partition).At(ctx, offset)
	if err != nil {
		return nil, fmt.Errorf("reading the first message to judge: %w", err)
	}
	if ok {
		since = min(since, first.WriteTime-deduplicationWindow.Milliseconds())
	}
	ids := slices.Clip(from.known.ids)
	var p peeker
	for _, e := range from.ancestors {
		end := l.assignment.end(e.Partition)
		if end == 0 || e.Last < since || e.Purged >= end {
			continue
		}
		if all, told := from.known.since[e.Partition]; told && all <= since {
			continue
		}
		err := l.remote.source(e.Partition).Since(ctx, e.Purged, millis(since), end, func(m *ydb.Message) {
			if key := p.deduplicationKey(l.rules, m); key != (lease.Hash{}) {
				ids = append(ids, ancestorID{key, e.Partition, m.WriteTime, m.Offset})
			}
		})
		if err != nil {
			return nil, fmt.Errorf("reading deduplication ids of partition %d: %w", e.Partition, err)
		}
	}
	return ids, nil
}
