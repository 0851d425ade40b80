package consumer

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer/lease"
)

// minLoggedIDs is how many IDs from the log a window may hold however small the budget is.
const minLoggedIDs = 1 << 22

// DeduplicationID is the deduplication ID and message group of one FIFO send.
type DeduplicationID struct {
	ID    string
	Group string
}

// deduplicator is a stripe of the deduplication window that the sends to one FIFO queue are checked
// against. It holds its IDs of the last five minutes of the log, and their sends in flight.
type deduplicator struct {
	account *idAccount
	tally   *idTally // its part of account
	metrics *metrics

	mu       sync.Mutex
	index    idIndex
	inFlight map[journaledID]sendInFlight
	marks    map[int64]int64 // by partition: the offset below which it is durably purged
}

// journaledID is the part of a hash that journals store. IDs from a journal must match reservations too.
type journaledID [lease.IDBytes]byte

func journaled(key lease.Hash) journaledID { return journaledID(key[:]) }

// sendInFlight is the reservation of an ID.
type sendInFlight struct {
	done chan struct{} // closed when the send is completed
	// seen holds messages with the ID that were read meanwhile, usually only that of the send: for each
	// partition, the first that counts and the first that does not. Recording the ID only at the end keeps it
	// from taking two entries.
	seen []sighting
}

// sighting is a message with a reserved ID.
type sighting struct {
	placedID
	counts bool // it makes later messages duplicates
}

// noteSighting reports whether the ID of a message is reserved, and if so notes the message. d.mu is held.
func (d *deduplicator) noteSighting(id placedID, counts bool) (reserved bool) {
	send, reserved := d.inFlight[journaled(id.key)]
	if !reserved {
		return false
	}
	// The owner's check on load corrects that of a send, which may have read the message before.
	send.seen = slices.DeleteFunc(send.seen, func(s sighting) bool { return !counts && s.position() == id.position() })
	i := slices.IndexFunc(send.seen, func(s sighting) bool { return s.partition == id.partition && s.counts == counts })
	if i < 0 {
		send.seen = append(send.seen, sighting{id, counts})
	} else if id.offset < send.seen[i].offset {
		send.seen[i].placedID = id
	}
	d.inFlight[journaled(id.key)] = send
	return true
}

// sightings returns the messages that were read since an ID was reserved.
func (d *deduplicator) sightings(key lease.Hash) []sighting {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.inFlight[journaled(key)].seen)
}

// add records a message of the log. It cannot be throttled, and a failover must not lose the IDs
// of the former owner, so it is recorded beyond the budget. It is dropped only if this queue alone
// exceeds the whole budget.
func (d *deduplicator) add(key lease.Hash, at, partition, offset int64) {
	now := time.Now().UnixMilli()
	if now-at >= 2*deduplicationWindow.Milliseconds() {
		return // An expired ID still marks its copies as duplicates, but these have expired too.
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	_, _, known := d.lookup(key, at)
	counts := !known && offset >= d.marks[partition]
	expired := now-at >= deduplicationWindow.Milliseconds()
	id := placedID{key, partition, at, offset}
	if d.noteSighting(id, counts && !expired) || !counts {
		return
	}
	if d.tally.held(now)*int64(len(d.account.parts)) >= max(d.account.budget.capacity.Load(), minLoggedIDs) {
		d.metrics.idsDropped.Inc()
		return
	}
	d.record(id, now)
}

// record adds an ID to the index and charges it, unless its message was purged. d.mu is held.
func (d *deduplicator) record(id placedID, now int64) {
	if id.offset >= d.marks[id.partition] {
		d.index.add(id, now)
		d.account.list()
		d.tally.count(id.at, now)
	}
}

// retract removes the ID of a message that turned out to be a duplicate itself.
func (d *deduplicator) retract(key lease.Hash, at, partition, offset int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.noteSighting(placedID{key, partition, at, offset}, false)
	if p, o, known := d.index.lookup(key, at); known && p == partition && o == offset {
		d.index.forget(key)
	}
}

// lookup finds the message that makes a send of the ID at the given time a duplicate. Purged
// messages do not count. d.mu is held.
func (d *deduplicator) lookup(key lease.Hash, at int64) (partition, offset int64, known bool) {
	partition, offset, known = d.index.lookup(key, at)
	return partition, offset, known && offset >= d.marks[partition]
}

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
	d.index.expire(now)
}

// sweep frees the IDs of purged messages.
func (d *deduplicator) sweep() {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now().UnixMilli()
	d.tally.reset()
	d.index.retain(func(at, partition, offset int64) bool {
		if offset < d.marks[partition] {
			return false
		}
		d.tally.count(at, now)
		return true
	})
	d.index.expire(now)
}

// PrivateDeduplication reports whether messages must hide their deduplication ID from the server's
// own deduplication, which knows neither groups nor purges. That is the case if the scope is the
// message group or the queue was purged recently.
func (q *Queue) PrivateDeduplication() bool {
	return q.rules.settings.Load().DeduplicationPerGroup || q.window.recentlyPurged()
}

// Reserve checks each ID against the deduplication window of a FIFO queue. The IDs of one call must
// be distinct. It waits for in-flight sends with the same ID. Every reservation that is not a
// duplicate must be passed to Complete. On error nothing is reserved. The errors are ErrQueueGone,
// ErrUnavailable, and ErrThrottled if the new IDs exceed the queue's share of Options.DeduplicationBytes.
// An ID is never evicted early.
//
// Reserve responds from memory, which is stale at a former owner. Send does not.
func (q *Queue) Reserve(ctx context.Context, ids []DeduplicationID) ([]Reservation, error) {
	if _, err := q.awaitWindow(ctx); err != nil {
		return nil, err
	}
	return q.window.reserveFor(ctx, ids, everyPartition)
}

// awaitWindow waits until the queue is open and its window is complete. It returns the window's history as of
// a moment before the window was seen to be complete.
func (q *Queue) awaitWindow(ctx context.Context) (windowHistory, error) {
	if !q.window.sent.Load() && !q.window.sent.Swap(true) {
		q.window.changes.notify()
		defer q.prepareWrite(ctx)()
	}
	if _, err := q.assignment.ready(ctx); err != nil {
		return windowHistory{}, err
	}
	for {
		history := q.window.history()
		if err := q.window.awaitComplete(ctx); err != nil {
			return windowHistory{}, err
		}
		if q.window.interrupts.Load() == history.interrupts { // Loading the window can restore purge marks.
			return history, nil
		}
	}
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

// reserveFor is Reserve, once the window is complete. judges tells which partitions may check the new messages on load.
func (w *window) reserveFor(ctx context.Context, ids []DeduplicationID, judges func(partition int64) bool) ([]Reservation, error) {
	reservations, err := w.reserve(ctx, ids)
	if err != nil {
		return nil, err
	}
	// This follows the lookups, so that it covers every mark that they have used.
	if err := w.spreadMarks(ctx, judges); err != nil {
		w.complete(reservations, slices.Repeat([]Written{{Err: err}}, len(reservations)))
		return nil, err
	}
	return reservations, nil
}

// reserve looks the IDs up, and reserves the new ones.
func (w *window) reserve(ctx context.Context, ids []DeduplicationID) ([]Reservation, error) {
	reservations := make([]Reservation, len(ids))
	for i, id := range ids {
		reservations[i].key = w.rules.deduplicationKey(id)
	}
	var few [10]lease.Hash
	held := few[:0] // the new IDs
	for _, i := range reservationOrder(reservations) {
		reservation, err := w.reserveOne(ctx, reservations[i].key)
		if err != nil {
			w.unreserve(held)
			return nil, err
		}
		reservations[i] = reservation
		if !reservation.Duplicate {
			held = append(held, reservation.key)
		}
	}
	if len(held) > 0 && !w.account.admit(len(held), time.Now().UnixMilli()) {
		w.metrics.idsThrottled.Add(float64(len(held)))
		w.unreserve(held)
		return nil, ErrThrottled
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

// end records the first message with a reserved ID, if one is known, and wakes the sends that wait
// for the ID.
func (d *deduplicator) end(key lease.Hash, w Written, now int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	send, ok := d.inFlight[journaled(key)]
	if ok {
		close(send.done)
		delete(d.inFlight, journaled(key))
	}
	// The time of the response is on this clock, and never before the time of the write.
	first := placedID{key, w.Partition, now, w.Offset}
	found := w.Err == nil && w.Offset >= 0
	for _, s := range send.seen {
		if !s.counts || s.offset < d.marks[s.partition] {
			continue
		}
		if !found || s.position().before(first.position()) {
			first = s.placedID
			found = true
		}
	}
	if found {
		d.record(first, now)
	}
}

func (w *window) reserveOne(ctx context.Context, key lease.Hash) (Reservation, error) {
	for {
		reservation, other := w.of(key).begin(key, time.Now().UnixMilli())
		if other == nil {
			return reservation, nil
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
func (d *deduplicator) begin(key lease.Hash, now int64) (reservation Reservation, other <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if partition, offset, known := d.lookup(key, now); known {
		return Reservation{Duplicate: true, Partition: partition, Offset: offset}, nil
	}
	if other, ok := d.inFlight[journaled(key)]; ok {
		return Reservation{}, other.done
	}
	d.inFlight[journaled(key)] = sendInFlight{done: make(chan struct{})}
	return Reservation{key: key}, nil
}

// Complete ends reservations. written[i] is the result of reservations[i], and duplicates are
// skipped. The ID of a send with an unknown outcome is not recorded. If the message was stored
// after all, the partition owner records the ID when it loads the message.
func (q *Queue) Complete(reservations []Reservation, written []Written) {
	q.window.complete(reservations, written)
}

func (w *window) complete(reservations []Reservation, written []Written) {
	now := time.Now().UnixMilli()
	failed := 0
	for i, c := range reservations {
		if c.Duplicate {
			continue
		}
		if written[i].Err != nil {
			failed++
		}
		w.of(c.key).end(c.key, written[i], now)
	}
	if failed > 0 {
		w.account.refund(failed)
	}
	for i, c := range reservations {
		if to := written[i]; !c.Duplicate && to.Err == nil && to.Offset >= 0 {
			w.assignment.wrote(to.Partition, to.Offset, lease.BacklogID{Hash: c.key, Offset: to.Offset, Time: now})
		}
	}
}
