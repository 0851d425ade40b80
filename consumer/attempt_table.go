package consumer

import (
	"container/list"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/consumer/lease"
)

const (
	// attemptLifetime is how long an attemptTable keeps a receive. It exceeds the five minutes in which a retry is possible.
	attemptLifetime = 6 * time.Minute
	// maxAttemptMessages bounds the messages of an attemptTable. The oldest receives are evicted first.
	maxAttemptMessages = 120_000
)

// delivered identifies one delivery of a message, as a receipt handle does.
type delivered struct {
	partition, offset int64
	receives          uint32
}

// attempt is a receive with a ReceiveRequestAttemptId, and its messages in all partitions.
type attempt struct {
	id       lease.Hash
	messages []delivered // only ever appended to
	// recovered means that the messages come from the journal. Partitions that are not open yet may add more.
	recovered bool
	expires   time.Time
	place     *list.Element // in attemptTable.order
}

// countByPartition returns how many of the messages each partition has.
func (a *attempt) countByPartition() map[int64]int {
	counts := make(map[int64]int)
	for _, m := range a.messages {
		counts[m.partition]++
	}
	return counts
}

// attemptTable links the parts of the receives that have a ReceiveRequestAttemptId and span partitions. Such a receive
// can be retried only while all its messages are unchanged, but each partition knows only its own.
//
// The zero value is empty. It is safe for concurrent use, and takes no other lock.
type attemptTable struct {
	inUse atomic.Bool // false while the table is empty, so that most queues never take the lock

	mu        sync.Mutex
	byID      map[lease.Hash]*attempt
	byMessage map[delivered]*attempt
	order     list.List // of *attempt, oldest first
	messages  int
}

// add records messages as part of the receive with the given ID.
func (t *attemptTable) add(id lease.Hash, messages []delivered, recovered bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID == nil {
		t.byID = make(map[lease.Hash]*attempt)
		t.byMessage = make(map[delivered]*attempt)
		t.inUse.Store(true)
	}

	a := t.byID[id]
	if a == nil {
		a = &attempt{id: id, recovered: recovered, expires: time.Now().Add(attemptLifetime)}
		a.place = t.order.PushBack(a)
		t.byID[id] = a
	}
	for _, m := range messages {
		if !slices.Contains(a.messages, m) {
			a.messages = append(a.messages, m)
			t.byMessage[m] = a
			t.messages++
		}
	}
	t.evict()
}

// withID returns a copy of the receive with the given ID.
func (t *attemptTable) withID(id lease.Hash) (attempt, bool) {
	return t.find(func() *attempt { return t.byID[id] })
}

// withMessage returns a copy of the receive that has delivered a message.
func (t *attemptTable) withMessage(m delivered) (attempt, bool) {
	return t.find(func() *attempt { return t.byMessage[m] })
}

func (t *attemptTable) find(look func() *attempt) (attempt, bool) {
	if !t.inUse.Load() {
		return attempt{}, false
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.evict()
	a := look()
	if a == nil {
		return attempt{}, false
	}
	return *a, true
}

// forget removes the receive of which found is a copy, but not a later receive with the same ID.
func (t *attemptTable) forget(found *attempt) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a := t.byID[found.id]; a != nil && a.place == found.place {
		t.remove(a)
	}
}

// evict removes the receives that have expired or do not fit. t.mu is held.
func (t *attemptTable) evict() {
	for t.order.Len() > 0 {
		oldest, _ := t.order.Front().Value.(*attempt)
		if t.messages <= maxAttemptMessages && time.Now().Before(oldest.expires) {
			return
		}
		t.remove(oldest)
	}
}

// remove removes a receive. t.mu is held.
func (t *attemptTable) remove(a *attempt) {
	t.order.Remove(a.place)
	t.messages -= len(a.messages)
	delete(t.byID, a.id)
	for _, m := range a.messages {
		if t.byMessage[m] == a { // After a receive is undone, the next one has the same receive count.
			delete(t.byMessage, m)
		}
	}

	if t.order.Len() == 0 { // A map does not shrink by itself.
		t.byID = nil
		t.byMessage = nil
		t.inUse.Store(false)
	}
}
