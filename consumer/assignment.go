package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	"sqsgate/consumer/internal/topology"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// assignment tracks a queue's partitions and the goroutines that serve them (owners). Only its own methods lock it.
type assignment struct {
	changes *broadcast // notified of every change

	mu         sync.Mutex
	partitions topology.Map      // of the topic; nil before the first describe
	children   map[int64][]int64 // of the partitions that were split
	owners     map[int64]*owner
	written    map[int64]int64 // by partition: the offset after the last send that was acknowledged while the partition had no owner
	current    *session        // nil between sessions
	err        error           // why the last session failed
	final      error           // set when the queue has been stopped
	// The fields complete and served are cached, because every request needs them and computing them scans all partitions.
	cached   bool
	complete bool     // the result of allServed
	served   []*owner // the owners that serve, lowest partition first; the list is shared
	// settled lets requests find the partition owners without the lock. It is nil unless the queue is ready for requests.
	settled atomic.Pointer[settledOwners]
}

type settledOwners struct {
	served []*owner
	owners map[int64]*owner
}

func newAssignment(changes *broadcast) *assignment {
	return &assignment{changes: changes, owners: make(map[int64]*owner), written: make(map[int64]int64)}
}

// reset forgets the topic's partitions, because the topic may have been recreated.
func (a *assignment) reset() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.partitions, a.children = nil, nil
	clear(a.written)
	a.notify()
}

func (a *assignment) opened(s *session) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.current = s
	a.err = nil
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

func (a *assignment) ownerChanged() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.notify()
}

// notify wakes the callers that wait for a change of state. a.mu is held.
func (a *assignment) notify() {
	sole := a.soleOwner()
	a.cached = false
	a.settled.Store(nil)
	a.changes.notify()

	if sole != nil {
		sole.mailbox.poke() // After a split, receives need its offer even if it is idle.
	}
}

// soleOwner implements partitionView.
func (a *assignment) soleOwner() *owner {
	if s := a.settled.Load(); s != nil && len(s.served) == 1 {
		return s.served[0]
	}
	return nil
}

// missing reports whether the last attempt to serve the queue found that it does not exist.
func (a *assignment) missing() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return isGone(a.err)
}

// rejection returns the error for a request that no partition has started to process.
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
		s := o.status()
		errs = append(errs, cmp.Or(s.failure, s.readErr))
	}
	return errors.Join(errs...)
}

// unserved counts the partitions that are not served because of a failure. A queue that cannot be opened counts as one.
func (a *assignment) unserved() (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()

	for _, o := range a.owners {
		if s := o.status(); s.failure != nil || s.readErr != nil {
			n++
		}
	}

	servedElsewhere := errors.Is(a.err, ErrMoved) || errors.Is(a.err, errStandby)
	if a.err != nil && !servedElsewhere && !isGone(a.err) {
		return max(n, 1)
	}
	return n
}

// isDeleted waits briefly after a partition has failed and reports whether the queue was deleted.
// When a topic is dropped, the server ends its sessions one by one.
func (a *assignment) isDeleted(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, deletionWait)
	defer cancel()
	var gone bool
	return a.changes.await(ctx, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.updateCache()
		gone = isGone(a.err) || errors.Is(a.final, ErrQueueGone)
		return gone || a.final != nil || len(a.served) > 0 || a.allCorrupt()
	}) && gone
}

// stopped returns the error that the queue was stopped with, or nil.
func (a *assignment) stopped() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.final
}

// ready waits until every partition has either opened or failed, and returns the owners of the open ones. The error is
// ErrQueueGone for a deleted queue, and ErrBroken if all journals are corrupt. It is ErrUnavailable if ctx ends first or
// all partitions have failed otherwise.
func (a *assignment) ready(ctx context.Context) (owners []*owner, err error) {
	if s := a.settled.Load(); s != nil {
		return s.served, nil
	}
	decided := a.changes.await(ctx, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.updateCache()
		switch {
		case a.final != nil:
			err = a.final
		case isGone(a.err):
			err = ErrQueueGone
		case !a.complete:
			return false
		case a.allCorrupt():
			err = ErrBroken
		case len(a.served) == 0:
			err = ErrUnavailable
		default:
			owners = a.served
			a.settled.Store(&settledOwners{owners, maps.Clone(a.owners)})
		}
		return true
	})
	if !decided {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, cmp.Or(a.failure(), ctx.Err()))
	}
	if errors.Is(err, ErrUnavailable) {
		if cause := a.failure(); ydb.DiskFull(cause) {
			err = fmt.Errorf("%w: %w", err, cause)
		}
	}
	return owners, err
}

// owner waits until a partition is served, and returns its owner. It returns ErrHandle if the topic has no such partition,
// and ErrGone if the partition is not served because it has split and is fully committed.
func (a *assignment) owner(ctx context.Context, partition int64) (*owner, error) {
	if o := a.of(partition); o != nil && o.status().serving {
		return o, nil
	}
	o, err := a.knownOwner(ctx, partition)
	if !errors.Is(err, ErrHandle) {
		return o, err
	}
	// The handle may come from another gateway that took the queue over, and name a partition that is not known here yet.
	if err := a.refresh(ctx); err != nil {
		return nil, a.rejection()
	}
	return a.knownOwner(ctx, partition)
}

// knownOwner waits for the owner of a partition, like assignment.owner, but does not refresh the topology if the partition
// is unknown.
func (a *assignment) knownOwner(ctx context.Context, partition int64) (*owner, error) {
	list, err := a.ready(ctx)
	if err != nil {
		return nil, err
	}
	for _, o := range list {
		if o.partition == partition {
			return o, nil
		}
	}
	switch p, _, known := a.lookup(partition); {
	case !known:
		return nil, ErrHandle
	case p.Finished():
		return nil, ErrGone
	}
	return nil, ErrUnavailable
}

// of returns the owner of a partition, or nil if it has none in this process.
func (a *assignment) of(partition int64) *owner {
	if s := a.settled.Load(); s != nil {
		return s.owners[partition]
	}
	_, o, _ := a.lookup(partition)
	return o
}

// serving lists the partition owners that accept requests, lowest partition first. The caller must not change the list.
func (a *assignment) serving() []*owner {
	if s := a.settled.Load(); s != nil {
		return s.served
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.updateCache()
	return a.served
}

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

// updateCache brings a.complete and a.served up to date. a.mu is held.
func (a *assignment) updateCache() {
	if a.cached {
		return
	}
	a.cached = true
	a.complete = a.allServed()
	a.served = nil
	for _, o := range a.owners {
		if o.status().serving {
			a.served = append(a.served, o)
		}
	}
	sortOwners(a.served)
}

// allServed reports whether every partition has either opened or failed, apart from those that have split and drained.
// a.mu is held.
func (a *assignment) allServed() bool {
	if a.partitions == nil || a.current == nil {
		return false
	}
	for id, p := range a.partitions {
		o := a.owners[id]
		if o == nil && !p.Finished() {
			return false
		}
		if o != nil && o.status().opening() {
			return false
		}
	}
	return true
}

// allCorrupt reports whether every partition owner has found its journal corrupt. It returns false if there are no owners.
// Other failures do not count, because the owner's next attempt may succeed. a.mu is held.
func (a *assignment) allCorrupt() bool {
	for _, o := range a.owners {
		if !o.status().corrupt() {
			return false
		}
	}
	return len(a.owners) > 0
}

// wrote records that a send was acknowledged at offset, with its deduplication ID on a FIFO queue.
func (a *assignment) wrote(partition, offset int64, ids ...lease.BacklogID) {
	var o *owner
	if s := a.settled.Load(); s != nil {
		o = s.owners[partition]
	}
	if o == nil {
		o = a.ownerOrNote(partition, offset)
	}
	if o == nil {
		return
	}
	unloaded := o.wrote(offset)
	if unloaded && len(ids) > 0 {
		o.post(sendsStored{ids})
	}
}

// ownerOrNote returns the owner of a partition. If there is none, it records the written offset for the future owner.
func (a *assignment) ownerOrNote(partition, offset int64) *owner {
	a.mu.Lock()
	o := a.owners[partition]
	current := a.current
	_, known := a.partitions[partition]
	if o == nil {
		a.written[partition] = max(a.written[partition], offset+1)
	}
	a.mu.Unlock()
	if o == nil && current != nil && !known {
		current.refreshTopology()
	}
	return o
}

// writtenUnknown lists the partitions that have been written to, but are missing from the cached topology.
func (a *assignment) writtenUnknown() (partitions []int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id := range a.written {
		if _, known := a.partitions[id]; !known {
			partitions = append(partitions, id)
		}
	}
	return partitions
}

// forgetUnknown drops the recorded writes to partitions that a refresh has not found, so that they trigger no further refresh.
func (a *assignment) forgetUnknown(partitions []int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range partitions {
		if _, known := a.partitions[id]; !known {
			delete(a.written, id)
		}
	}
}

// refresh waits for a topology refresh that begins after the call.
func (a *assignment) refresh(ctx context.Context) error {
	s := a.session()
	if s == nil {
		return ErrUnavailable
	}
	return s.refresh(ctx)
}

func (a *assignment) session() *session {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.current
}

// poll starts a background check of the topic for changes.
func (a *assignment) poll() {
	if s := a.session(); s != nil {
		s.polls.Wake()
	}
}
