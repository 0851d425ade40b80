package fanout

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"sqsgate/gateway/sns/filter"
)

// AllSubscriptions selects every subscription where the ID of a single one can be given.
const AllSubscriptions = 0

// roster holds the subscriptions of a topic, and passes their changes to its dispatchers. The cost of a change does not
// depend on the number of subscriptions. The zero value is empty.
type roster struct {
	listed atomic.Pointer[listing]

	mu      sync.Mutex // held during Source.Changes
	entries map[uint64]*Entry
	// unseen holds the changes that each running dispatcher has not taken yet, in the form of Source.Changes.
	unseen map[*dispatcher]map[uint64]*Entry
	fields filter.Tally
}

// listing identifies the state of a roster at one Source.Version.
type listing struct {
	version int64
	count   int // of the subscriptions
}

// update brings the roster up to date, and returns its state.
func (r *roster) update(source Source) *listing {
	if l := r.listed.Load(); l != nil && l.version == source.Version() {
		return l
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.listed.Load()
	version := source.Version()
	if l == nil || l.version != version {
		r.apply(source.Changes())
		l = &listing{version: version, count: len(r.entries)}
		r.listed.Store(l)
	}
	return l
}

// apply requires r.mu.
func (r *roster) apply(changes map[uint64]*Entry) {
	if r.entries == nil {
		r.entries = make(map[uint64]*Entry)
	}
	for id, e := range changes {
		if before := r.entries[id]; before != nil {
			r.fields.Remove(before.Settings.Filter)
			delete(r.entries, id)
		}
		if e != nil {
			r.fields.Add(e.Settings.Filter)
			r.entries[id] = e
		}
	}
	for _, unseen := range r.unseen {
		maps.Copy(unseen, changes)
	}
}

// take returns the roster's state, and the changes that lead to it from the dispatcher's last call. The first call returns
// all subscriptions. The dispatcher must call leave when it stops.
func (r *roster) take(d *dispatcher) (*listing, map[uint64]*Entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	changes, joined := r.unseen[d]
	if !joined {
		changes = maps.Clone(r.entries)
	}
	if r.unseen == nil {
		r.unseen = make(map[*dispatcher]map[uint64]*Entry)
	}
	r.unseen[d] = make(map[uint64]*Entry)
	return r.listed.Load(), changes
}

func (r *roster) leave(d *dispatcher) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.unseen, d)
}

// selected returns the subscription with an ID if it exists, or all for AllSubscriptions.
func (r *roster) selected(id uint64) []*Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	if id == AllSubscriptions {
		return slices.Collect(maps.Values(r.entries))
	}
	if e := r.entries[id]; e != nil {
		return []*Entry{e}
	}
	return nil
}

// bodyFields returns the fields that the subscriptions test in message bodies, or nil if there are none.
func (r *roster) bodyFields() *filter.Fields {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fields.Fields()
}
