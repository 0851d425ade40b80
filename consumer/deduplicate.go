package consumer

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

const (
	// deduplicationCapacity bounds the ids a queue remembers for its sends: 5 minutes
	// of ten partitions at 1,000 sends a second each, and their bursts.
	deduplicationCapacity = 3_100_000
	// indexShards is how many indexes share them: one holds 2^20.
	indexShards = 4
)

// DeduplicationID is the id of one FIFO send and its group.
type DeduplicationID struct {
	ID    string
	Group string
}

// deduplicator is the deduplication window of one FIFO queue, for sends. It holds
// what the log says of the last five minutes, and the sends under way.
type deduplicator struct {
	mu       sync.Mutex
	shards   [indexShards]*lease.Index
	underWay map[lease.Hash]chan struct{} // closed when the send is completed
	purged   int64                        // time of the last purge, ms
	marks    map[int64]int64              // by partition: up to where it is durably purged
	capacity int
}

func newDeduplicator(capacity int) *deduplicator {
	d := &deduplicator{
		capacity: capacity,
		underWay: make(map[lease.Hash]chan struct{}),
		marks:    make(map[int64]int64),
	}
	for i := range d.shards {
		d.shards[i] = lease.NewIndex(deduplicationWindow.Milliseconds(), capacity)
	}
	return d
}

// index is the shard of an id, by the part of it that is journaled. d.mu is held.
func (d *deduplicator) index(key lease.Hash) *lease.Index {
	return d.shards[key[lease.IDBytes-1]%indexShards]
}

// size counts the ids. d.mu is held.
func (d *deduplicator) size() (n int) {
	for _, x := range d.shards {
		n += x.Len()
	}
	return n
}

// purge drops the ids that do not count any more. d.mu is held.
func (d *deduplicator) purge(now int64) {
	for _, x := range d.shards {
		x.Purge(now)
	}
}

// add notes a message of the log.
func (d *deduplicator) add(key lease.Hash, at, partition, offset int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, _, known := d.lookup(key, at); !known && offset >= d.marks[partition] {
		d.index(key).Add(key, at, partition, offset)
	}
}

// refute takes back the id of a message that turned out to be a duplicate itself.
func (d *deduplicator) refute(key lease.Hash, at, partition, offset int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p, o, known := d.index(key).Lookup(key, at); known && p == partition && o == offset {
		d.index(key).Forget(key)
	}
}

// lookup finds the message that makes a send of the id at ms a duplicate. One that is
// purged does not. d.mu is held.
func (d *deduplicator) lookup(key lease.Hash, at int64) (partition, offset int64, known bool) {
	partition, offset, known = d.index(key).Lookup(key, at)
	return partition, offset, known && offset >= d.marks[partition]
}

// purging notes that a purge begins: the server will know ids that do not count any more.
func (d *deduplicator) purging() { d.purgedBefore(time.Now().UnixMilli()) }

// forget notes that the messages of a partition below upto are durably purged.
func (d *deduplicator) forget(partition, upto int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.marks[partition] = max(d.marks[partition], upto)
}

// expire gives the memory of ids back that do not count any more.
func (d *deduplicator) expire(now int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.purge(now)
}

// sweep gives the room of ids back that a purge has forgotten.
func (d *deduplicator) sweep() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, x := range d.shards {
		x.Each(func(key lease.Hash, _, partition, offset int64) {
			if offset < d.marks[partition] {
				x.Forget(key)
			}
		})
	}
}

// purgedBefore notes a purge of an earlier owner, at ms at the latest.
func (d *deduplicator) purgedBefore(at int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.purged = max(d.purged, at)
}

// PrivateDeduplication reports whether messages must hide their deduplication id
// from the server's own deduplication, which knows ids alone: the scope is the
// group, or the queue was purged within the window.
func (q *Queue) PrivateDeduplication() bool {
	return q.rules.settings.Load().DeduplicationPerGroup || q.window.purgedLately()
}

// purgedLately reports whether the server may know ids that a purge has forgotten.
func (d *deduplicator) purgedLately() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Now().UnixMilli()-d.purged < 2*deduplicationWindow.Milliseconds()
}

// Reserve asks the deduplication window of a FIFO queue for each id (with its
// group); the ids of one call differ. It waits for earlier sends of the same id
// that are under way. Every reservation that is not a duplicate must be completed. On error
// nothing is reserved: ErrQueueGone, ErrUnavailable, or ErrThrottled when the window
// is full, so that no id is ever forgotten.
func (q *Queue) Reserve(ctx context.Context, ids []DeduplicationID) ([]Reservation, error) {
	if _, err := q.assignment.ready(ctx); err != nil {
		return nil, err
	}
	if err := q.window.awaitWindow(ctx); err != nil {
		return nil, err
	}
	return q.window.reserve(ctx, ids)
}

// reserve is Reserve, once the window is complete.
func (w *window) reserve(ctx context.Context, ids []DeduplicationID) ([]Reservation, error) {
	reservations := make([]Reservation, len(ids))
	for i, id := range ids {
		reservations[i].key = w.rules.deduplicationKey(id)
	}
	order := reservationOrder(reservations)
	for n, i := range order {
		reservation, err := w.reserveOne(ctx, reservations[i].key)
		if err != nil {
			held := make([]Reservation, n)
			for k, j := range order[:n] {
				held[k] = reservations[j]
			}
			w.release(held)
			return nil, err
		}
		reservations[i] = reservation
	}
	return reservations, nil
}

// reservationOrder is the order in which ids are reserved: by their bytes, everywhere. Otherwise
// two senders that each hold a reservation could wait for that of the other.
func reservationOrder(reservations []Reservation) []int {
	order := make([]int, len(reservations))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return bytes.Compare(reservations[a].key[:], reservations[b].key[:]) })
	return order
}

// release ends reservations whose messages were not sent.
func (w *window) release(reservations []Reservation) {
	written := make([]Written, len(reservations))
	for i := range written {
		written[i].Err = ErrUnavailable
	}
	w.complete(reservations, written)
}

func (w *window) reserveOne(ctx context.Context, key lease.Hash) (Reservation, error) {
	for {
		reservation, other, err := w.begin(key, time.Now().UnixMilli())
		if other == nil {
			return reservation, err
		}
		select {
		case <-other:
		case <-ctx.Done():
			return Reservation{}, ErrUnavailable
		}
	}
}

// begin reserves an id for a send. While another send of the id is under way it
// reserves nothing and returns what is closed when that one is completed. Several ids are
// reserved in the order of reservationOrder.
func (d *deduplicator) begin(key lease.Hash, now int64) (reservation Reservation, other <-chan struct{}, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if partition, offset, known := d.lookup(key, now); known {
		return Reservation{Duplicate: true, Partition: partition, Offset: offset}, nil, nil
	}
	if other := d.underWay[key]; other != nil {
		return Reservation{}, other, nil
	}
	if d.full(key) {
		if d.purge(now); d.full(key) {
			return Reservation{}, nil, ErrThrottled
		}
	}
	d.underWay[key] = make(chan struct{})
	return Reservation{key: key}, nil, nil
}

// full reports whether the window could not take an id beside those under way: clients can choose ids
// that all fall into one shard. d.mu is held.
func (d *deduplicator) full(key lease.Hash) bool {
	return d.size()+len(d.underWay) >= d.capacity || d.index(key).Len()+len(d.underWay) >= lease.MaxIndex
}

// Complete ends reservations: written[i] says what became of reservations[i]; duplicates are
// skipped. A message that may not be stored stays unknown: when it is in the log
// after all, the owner notes it as it loads it.
func (q *Queue) Complete(reservations []Reservation, written []Written) {
	q.window.complete(reservations, written)
}

func (w *window) complete(reservations []Reservation, written []Written) {
	d := w.deduplicator
	now := time.Now().UnixMilli()
	d.mu.Lock()
	for i, c := range reservations {
		if c.Duplicate {
			continue
		}
		if w := written[i]; w.Err == nil && w.Offset >= 0 && w.Offset >= d.marks[w.Partition] {
			d.index(c.key).Add(c.key, now, w.Partition, w.Offset)
		}
		if done := d.underWay[c.key]; done != nil {
			close(done)
			delete(d.underWay, c.key)
		}
	}
	d.mu.Unlock()
	for i, c := range reservations {
		if to := written[i]; !c.Duplicate && to.Err == nil && to.Offset >= 0 {
			w.assignment.wrote(to.Partition, to.Offset, lease.BacklogID{Hash: c.key, Offset: to.Offset, Time: now})
		}
	}
}

// loadDeduplication reads from the log the ids of the partition that matter to the messages
// to be loaded, where the journal does not tell of them.
func (ep *epoch) loadDeduplication(ctx context.Context) error {
	judged, purged := ep.machine.Judged(), ep.machine.PurgeMark() // a purge forgets the ids
	var end int64
	if purged > 0 || !ep.machine.KnowsIDs() {
		var err error
		if end, err = ep.source.End(ctx); err != nil {
			return err
		}
	}
	if err := ep.notePurge(ctx, purged, end); err != nil {
		return err
	}
	if ep.machine.KnowsIDs() {
		return nil
	}
	window := deduplicationWindow.Milliseconds()
	before := ep.now() - window
	if judged < end {
		first, ok, err := ep.source.At(ctx, judged)
		if err != nil {
			return err
		}
		if ok { // the first message to be judged
			before = min(before, first.WriteTime-window)
		}
	}
	err := ep.source.Since(ctx, 0, millis(before), judged, func(m *ydb.Message) {
		if key := ep.deduplicationKey(ep.rules, m); m.Offset >= purged && key != (lease.Hash{}) {
			ep.machine.Seen(key, m.WriteTime, m.Offset)
		}
	})
	if err != nil {
		return err
	}
	ep.machine.IDsRead()
	ep.snapshots.need()
	return nil
}

// notePurge finds out how long ago the partition or one before it was purged, at
// least: the server may still know the ids.
func (ep *epoch) notePurge(ctx context.Context, mark, end int64) error {
	for _, e := range ep.machine.Ancestors() {
		if e.Purged > 0 {
			ep.window.purgedBefore(ep.now())
		}
	}
	if mark == 0 {
		return nil
	}
	at := ep.now()
	if mark < end {
		m, ok, err := ep.source.At(ctx, mark)
		if err != nil {
			return err
		}
		if ok {
			at = min(at, m.WriteTime)
		}
	}
	ep.window.purgedBefore(at)
	return nil
}
