package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"sqsgate/consumer/lease"
)

// assignment tracks a queue's partitions and which of them this process serves.
type assignment struct {
	mandate mandate

	mu         sync.Mutex
	partitions topology          // of the topic; nil before the first describe
	children   map[int64][]int64 // of the partitions that were split
	owners     map[int64]*owner
	sessions   map[int64]*owner // by partition session
	written    map[int64]int64  // offset after the last message acknowledged while the partition had no owner
	view       *view            // cached; nil = must be recomputed
	current    *session         // the read session; nil while there is none
	err        error            // why there is none
	final      error            // set when the queue has been stopped
	changed    chan struct{}    // closed and replaced when one of the above changes
}

func newAssignment(m mandate) *assignment {
	return &assignment{
		mandate: m, owners: make(map[int64]*owner), sessions: make(map[int64]*owner),
		written: make(map[int64]int64), changed: make(chan struct{}),
	}
}

// reset forgets the topic's partitions, because the topic may have been recreated.
func (a *assignment) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.partitions, a.children, a.view = nil, nil, nil
	clear(a.written)
}

// opened notes that the server has accepted a read session.
func (a *assignment) opened(s *session) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.current, a.err = s, nil
	a.notify()
}

func (a *assignment) setError(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.err = err
	a.notify()
}

// fail marks the queue as permanently stopped.
func (a *assignment) fail(final error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.final = final
	a.notify()
}

// ownerChanged is called by owners when they begin or cease to serve.
func (a *assignment) ownerChanged() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.notify()
}

// notify wakes the callers that wait for a change of state. a.mu is held.
func (a *assignment) notify() {
	a.view = nil
	close(a.changed)
	a.changed = make(chan struct{})
}

// missing reports whether the read session failed because the queue does not exist.
func (a *assignment) missing() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return isGone(a.err)
}

// rejection returns the error for a call that no owner has started to process.
func (a *assignment) rejection() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if errors.Is(a.final, ErrMoved) {
		return ErrMoved
	}
	return ErrUnavailable
}

// failure returns the errors that prevent the queue from being served, or nil.
func (a *assignment) failure() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	errs := []error{a.final, a.err}
	for _, o := range a.owners {
		errs = append(errs, cmp.Or(o.broken(), o.readError()))
	}
	return errors.Join(errs...)
}

// broken counts the partitions that are not served because of a failure.
func (a *assignment) broken() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := 0
	for _, o := range a.owners {
		if o.broken() != nil {
			n++
		}
	}
	return n
}

// isDeleted waits briefly after a partition has failed and reports whether the queue was deleted.
// When a topic is dropped, the server ends its sessions one by one.
func (a *assignment) isDeleted(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, deletionWait)
	defer cancel()
	for {
		a.mu.Lock()
		gone := isGone(a.err) || errors.Is(a.final, ErrQueueGone)
		over := a.final != nil || len(a.viewed().owners()) > 0
		changed := a.changed
		a.mu.Unlock()
		if gone || over {
			return gone
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// ready waits until every partition of the queue is served or known to be broken
// and returns those that are served. It fails with ErrQueueGone, or with
// ErrUnavailable when ctx ends first or no partition is served.
func (a *assignment) ready(ctx context.Context) ([]*owner, error) {
	for {
		a.mu.Lock()
		final, sessionErr, changed := a.final, a.err, a.changed
		now := a.viewed()
		var list []*owner
		if now.allServed {
			list = now.owners()
		}
		a.mu.Unlock()
		switch {
		case final != nil:
			return nil, final
		case isGone(sessionErr):
			return nil, ErrQueueGone
		case now.allServed && len(list) > 0:
			return list, nil
		case now.allServed:
			return nil, ErrUnavailable
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, cmp.Or(a.failure(), ctx.Err()))
		}
	}
}

// owner waits for the owner of a partition. It returns ErrHandle if the topic has no such partition.
func (a *assignment) owner(ctx context.Context, partition int64) (*owner, error) {
	a.mu.Lock()
	o := a.owners[partition]
	a.mu.Unlock()
	if o != nil && o.serving.Load() {
		return o, nil
	}
	list, err := a.ready(ctx)
	if err != nil {
		return nil, err
	}
	for _, o := range list {
		if o.partition == partition {
			return o, nil
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, known := a.partitions[partition]; !known {
		return nil, ErrHandle
	}
	return nil, ErrUnavailable
}

// of returns the owner of a partition, or nil if it has none in this process.
func (a *assignment) of(partition int64) *owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.owners[partition]
}

// serving lists the owners that serve now, lowest partition first. The list is shared.
func (a *assignment) serving() []*owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.viewed().owners()
}

// anyOwner reports whether any owner in this process satisfies is.
func (a *assignment) anyOwner(is func(*owner) bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, o := range a.owners {
		if is(o) {
			return true
		}
	}
	return false
}

// viewed returns the current view. a.mu is held.
func (a *assignment) viewed() *view {
	if a.view == nil {
		a.view = &view{a: a, allServed: a.allServed()}
	}
	return a.view
}

// allServed reports whether every partition that can be served now is either served or known to
// have failed. a.mu is held.
func (a *assignment) allServed() bool {
	if a.partitions == nil || a.current == nil {
		return false
	}
	for id, p := range a.partitions {
		o := a.owners[id]
		switch {
		case o != nil:
			if !o.serving.Load() && o.broken() == nil {
				return false
			}
		case p.finished(), a.waitsForParent(id):
		default:
			return false
		}
	}
	return true
}

// wrote records that a send was acknowledged at offset, with its deduplication ID on a FIFO queue.
func (a *assignment) wrote(partition, offset int64, ids ...lease.BacklogID) {
	a.mu.Lock()
	o := a.owners[partition]
	_, known := a.partitions[partition]
	current := a.current
	if o == nil {
		a.written[partition] = max(a.written[partition], offset+1)
	}
	a.mu.Unlock()
	switch {
	case o != nil:
		o.wrote(offset)
		if len(ids) > 0 && offset >= o.cursor.Load() {
			o.post(event{kind: eventSent, sent: ids})
		}
	case current != nil && !known:
		current.refreshTopology()
	}
}

func (a *assignment) bySession(id int64) *owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sessions[id]
}

// bind gives an owner the partition session that it commits in. a.mu is held.
func (a *assignment) bind(o *owner, id int64) {
	o.bindings.Add(1)
	o.partitionSession.Store(id)
	a.sessions[id] = o
	o.mailbox.poke()
}

// dropOwners aborts the owners of a session that has ended.
func (a *assignment) dropOwners() {
	a.mu.Lock()
	a.current = nil
	owners := a.owners
	a.owners, a.sessions = make(map[int64]*owner), make(map[int64]*owner)
	a.notify()
	a.mu.Unlock()
	for _, o := range owners {
		o.abort()
	}
}

// foreignReader returns the name of a reader that claims partitions by its read session, such as
// a standalone gateway, or "" if there is none.
func (a *assignment) foreignReader() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.partitions {
		if p.reader != "" && !strings.HasPrefix(p.reader, homeReader) {
			return p.reader
		}
	}
	return ""
}

// refresh waits for a topology refresh that begins after the call.
func (a *assignment) refresh(ctx context.Context) error {
	a.mu.Lock()
	s := a.current
	a.mu.Unlock()
	if s == nil {
		return ErrUnavailable
	}
	return s.refresh(ctx)
}
