package replica

import (
	"sync"
	"sync/atomic"
	"time"
)

// View is the state that the records read so far have produced. Its methods do no I/O and change no entry. It is safe
// for concurrent use.
type View struct {
	names    Names
	level    atomic.Uint32 // see RecordedLevel
	caughtUp chan struct{} // closed when the log has been read to its end once and the settings match
	behind   chan struct{} // signals that the log has unread records (expected > position)

	mu       sync.RWMutex
	state    *state
	position int64 // offset of the next record
	expected int64 // the highest position that the log is known to have
	down     error // why the log is not being followed, nil while it is
	// dropsRead holds, for each queue that is being deleted, when this gateway learned of the latest attempt to drop
	// its topic.
	dropsRead map[string]time.Time
}

// Entry returns the entry with this canonical name, as far as this gateway has read the catalog log. It does no I/O,
// and the entry's creation may be incomplete.
func (v *View) Entry(name string) (Entry, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	e, ok := v.state.queues[name]
	return e, ok
}

// Cached returns the queue and reports whether it is in the catalog. Unlike Get, it reads only memory. It does not find
// an external topic that is not yet recorded as a queue, and the creation of the queue may be incomplete.
func (v *View) Cached(name string) (Queue, bool) {
	canonical, _, _, err := v.names.Parse(name)
	if err != nil {
		return Queue{}, false
	}
	e, known := v.Entry(canonical)
	return e.Queue, known
}

// Has reports whether the catalog has a queue with this canonical name. It reads only memory, and the
// creation of the queue may be incomplete.
func (v *View) Has(name string) bool {
	e, ok := v.Entry(name)
	return ok && e.SNS == nil
}

// List returns the queue names that have the prefix and sort after the given name, in order and up to limit.
func (v *View) List(prefix, after string, limit int) []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.list(prefix, after, limit)
}

// Select returns the names of the queues that match a filter and sort after the given name, in order and up to limit.
// The filter must be fast and must not call the View.
func (v *View) Select(after string, limit int, keep func(Queue) bool) []string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.selected(after, limit, keep)
}

// Entries is like List, but returns the queues instead of their names.
func (v *View) Entries(prefix, after string, limit int) []Queue {
	v.mu.RLock()
	defer v.mu.RUnlock()
	names := v.state.list(prefix, after, limit)
	list := make([]Queue, len(names))
	for i, name := range names {
		list[i] = v.state.queues[name].Queue
	}
	return list
}

// HasEntries reports whether the catalog log has a queue or an SNS topic.
func (v *View) HasEntries() bool {
	v.mu.RLock()
	defer v.mu.RUnlock()

	return len(v.state.queues) > 0
}

// BoundQueues returns the fully created queues in order, and the settings by which their names were mapped to topics.
func (v *View) BoundQueues() (Names, []Entry) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var queues []Entry
	for _, name := range v.state.sorted {
		if e := v.state.queues[name]; e.Bound {
			queues = append(queues, e)
		}
	}
	return v.state.names, queues
}

// WithIncarnation returns the entry with this incarnation.
func (v *View) WithIncarnation(incarnation uint64) (Entry, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for name := range v.state.queues {
		if e := v.state.queues[name]; e.Incarnation == incarnation {
			return e, true
		}
	}
	return Entry{}, false
}

// Visit calls f with all entries by name. The view is locked meanwhile, so f must be fast, and must neither call the
// View nor modify or keep the map.
func (v *View) Visit(f func(entries map[string]Entry)) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	f(v.state.queues)
}

// Usage returns the number of entries, and the sum of their minimum partition counts.
func (v *View) Usage() (entries, partitions int64) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return int64(len(v.state.queues)), v.state.partitions
}

// TargetName returns the name of the queue that consumer.TargetOf maps to number, or "".
func (v *View) TargetName(number uint64) string {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.state.targets[number]
}
