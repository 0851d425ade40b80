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
	// deduplicationCapacity bounds the IDs a queue remembers for its sends: 5 minutes
	// of ten partitions at 1,000 sends a second each, and their bursts.
	deduplicationCapacity = 3_100_000
	// indexShards is the number of indexes that share the IDs. One index holds 2^20.
	indexShards = 4
)

// DeduplicationID is the deduplication ID and message group of one FIFO send.
type DeduplicationID struct {
	ID    string
	Group string
}

// deduplicator is the deduplication window that the sends to one FIFO queue are checked against.
// It holds the IDs of the last five minutes of the log, and the sends in flight.
type deduplicator struct {
	mu       sync.Mutex
	shards   [indexShards]*lease.Index
	inFlight map[lease.Hash]chan struct{} // closed when the send is completed
	purged   int64                        // time of the last purge, ms
	marks    map[int64]int64              // by partition: the offset below which it is durably purged
	capacity int
}

func newDeduplicator(capacity int) *deduplicator {
	d := &deduplicator{
		capacity: capacity,
		inFlight: make(map[lease.Hash]chan struct{}),
		marks:    make(map[int64]int64),
	}
	for i := range d.shards {
		d.shards[i] = lease.NewIndex(deduplicationWindow.Milliseconds(), capacity)
	}
	return d
}

// index returns the shard of an ID, chosen by the journaled part of its hash. d.mu is held.
func (d *deduplicator) index(key lease.Hash) *lease.Index {
	return d.shards[key[lease.IDBytes-1]%indexShards]
}

// size counts the IDs. d.mu is held.
func (d *deduplicator) size() (n int) {
	for _, x := range d.shards {
		n += x.Len()
	}
	return n
}

// purge drops the expired IDs. d.mu is held.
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

// retract removes the ID of a message that turned out to be a duplicate itself.
func (d *deduplicator) retract(key lease.Hash, at, partition, offset int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p, o, known := d.index(key).Lookup(key, at); known && p == partition && o == offset {
		d.index(key).Forget(key)
	}
}

// lookup finds the message that makes a send of the ID at the given time a duplicate. Purged
// messages do not count. d.mu is held.
func (d *deduplicator) lookup(key lease.Hash, at int64) (partition, offset int64, known bool) {
	partition, offset, known = d.index(key).Lookup(key, at)
	return partition, offset, known && offset >= d.marks[partition]
}

// purging records the start of a purge. The server will still know IDs that no longer count.
func (d *deduplicator) purging() { d.purgedBefore(time.Now().UnixMilli()) }

// forget notes that the messages of a partition below upto are durably purged.
func (d *deduplicator) forget(partition, upto int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.marks[partition] = max(d.marks[partition], upto)
}

// expire frees the expired IDs.
func (d *deduplicator) expire(now int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.purge(now)
}

// sweep frees the IDs of purged messages.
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

// purgedBefore records that there was a purge no later than at, in ms.
func (d *deduplicator) purgedBefore(at int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.purged = max(d.purged, at)
}

// PrivateDeduplication reports whether messages must hide their deduplication ID from the server's
// own deduplication, which knows neither groups nor purges. That is the case if the scope is the
// message group or the queue was purged recently.
func (q *Queue) PrivateDeduplication() bool {
	return q.rules.settings.Load().DeduplicationPerGroup || q.window.purgedLately()
}

// purgedLately reports whether the server may still know IDs that a purge has cleared.
func (d *deduplicator) purgedLately() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Now().UnixMilli()-d.purged < 2*deduplicationWindow.Milliseconds()
}

// Reserve checks each ID against the deduplication window of a FIFO queue. The IDs of one call must
// be distinct. It waits for in-flight sends with the same ID. Every reservation that is not a
// duplicate must be passed to Complete. On error nothing is reserved. The errors are ErrQueueGone,
// ErrUnavailable, and ErrThrottled if the window is full; an ID is never evicted early.
func (q *Queue) Reserve(ctx context.Context, ids []DeduplicationID) ([]Reservation, error) {
	if !q.sent.Load() && !q.sent.Swap(true) {
		defer q.prepareWrite(ctx)()
	}
	if _, err := q.assignment.ready(ctx); err != nil {
		return nil, err
	}
	if err := q.window.awaitWindow(ctx); err != nil {
		return nil, err
	}
	return q.window.reserve(ctx, ids)
}

// prepareWrite lets the writers describe the topic while the first send waits for the queue to open.
// stop does not wait for the result, which the write gets itself.
func (q *Queue) prepareWrite(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var describing sync.WaitGroup
	if q.opts.Writers != nil {
		describing.Go(func() { _, _ = q.opts.Writers.Map(ctx, q.spec.Topic) })
	}
	return func() {
		cancel()
		describing.Wait()
	}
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

// reservationOrder returns the order in which IDs are reserved. All callers use byte order, so two
// senders that each hold a reservation cannot deadlock.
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

// begin reserves an ID for a send. If another send with the ID is in flight, it reserves nothing
// and returns a channel that is closed when that send completes. Several IDs must be reserved in
// reservationOrder.
func (d *deduplicator) begin(key lease.Hash, now int64) (reservation Reservation, other <-chan struct{}, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if partition, offset, known := d.lookup(key, now); known {
		return Reservation{Duplicate: true, Partition: partition, Offset: offset}, nil, nil
	}
	if other := d.inFlight[key]; other != nil {
		return Reservation{}, other, nil
	}
	if d.full(key) {
		if d.purge(now); d.full(key) {
			return Reservation{}, nil, ErrThrottled
		}
	}
	d.inFlight[key] = make(chan struct{})
	return Reservation{key: key}, nil, nil
}

// full reports whether the window has no room for an ID in addition to those in flight. It checks
// the shard too, because clients can choose IDs that all fall into one shard. d.mu is held.
func (d *deduplicator) full(key lease.Hash) bool {
	return d.size()+len(d.inFlight) >= d.capacity || d.index(key).Len()+len(d.inFlight) >= lease.MaxIndex
}

// Complete ends reservations. written[i] is the result of reservations[i], and duplicates are
// skipped. The ID of a send with an unknown outcome is not recorded. If the message was stored
// after all, the partition owner records the ID when it loads the message.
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
		if done := d.inFlight[c.key]; done != nil {
			close(done)
			delete(d.inFlight, c.key)
		}
	}
	d.mu.Unlock()
	for i, c := range reservations {
		if to := written[i]; !c.Duplicate && to.Err == nil && to.Offset >= 0 {
			w.assignment.wrote(to.Partition, to.Offset, lease.BacklogID{Hash: c.key, Offset: to.Offset, Time: now})
		}
	}
}

// loadDeduplication reads the IDs that matter to the partition's unloaded messages from the log,
// if the journal lacks them.
func (ep *epoch) loadDeduplication(ctx context.Context) error {
	judged, purged := ep.machine.Judged(), ep.machine.PurgeMark() // a purge forgets the IDs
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
		if ok { // the first message that has not been deduplicated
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

// notePurge records the latest time at which the partition or an ancestor can have been purged,
// because the server may still know the purged IDs.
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
