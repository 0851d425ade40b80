package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// Deleting returns the deleted entry with this canonical name, if its deletion is not complete.
func (v *View) Deleting(name string) (Entry, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	e, ok := v.state.deleting[name]
	return e, ok
}

// LatestDrop returns the current entry of the deleted queue e, when this gateway learned of the latest attempt to drop
// its topic, and whether the deletion is still incomplete.
func (v *View) LatestDrop(e Entry) (now Entry, learned time.Time, there bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	now, there = v.state.deleting[e.Name]
	if !there || now.Incarnation != e.Incarnation {
		return Entry{}, time.Time{}, false
	}
	return now, v.dropsRead[e.Name], true
}

// Restorable finds the latest queue of this name that left the catalog because the topic t or its consumer was missing,
// and that can still be restored.
func (v *View) Restorable(name string, t *Ydb_Topic.DescribeTopicResult) (last Orphan, ok bool) {
	identity := ydb.TopicID(t.GetSelf())
	if identity == "" {
		return Orphan{}, false
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, f := range v.state.orphaned {
		matches := f.Name == name && f.TopicCreated == identity && f.Restore && f.Bound
		if matches && (!ok || f.Since > last.Since) {
			last, ok = f, true
		}
	}
	return last, ok
}

// FindRollback returns the queue of this name whose rollback is not complete.
func (v *View) FindRollback(name string) (Orphan, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, f := range v.state.orphaned {
		if f.Name == name && f.RollingBack() {
			return f, true
		}
	}
	return Orphan{}, false
}

// Deletions returns the deleted entries whose deletion is not complete.
func (v *View) Deletions() []Entry {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.Collect(maps.Values(v.state.deleting))
}

// Orphan returns the orphaned queue with this incarnation.
func (v *View) Orphan(incarnation uint64) (Orphan, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	f, ok := v.state.orphaned[incarnation]
	return f, ok
}

// Orphans returns all orphaned queues.
func (v *View) Orphans() []Orphan {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return slices.Collect(maps.Values(v.state.orphaned))
}

// NeedsJournal reports whether e is in the catalog, or is orphaned and may return.
func (v *View) NeedsJournal(e Entry) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	_, orphaned := v.state.orphaned[e.Incarnation]
	return orphaned || v.state.queues[e.Name].Incarnation == e.Incarnation
}
