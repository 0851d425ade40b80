package traffic

import (
	"sync"
	"time"
)

// RecentMinutes is how many minutes Table.Recent covers, including the current one.
const RecentMinutes = 5

// Key distinguishes a queue from an earlier one of the same name.
type Key struct {
	Name        string
	Incarnation uint64
}

// Counts is the traffic of a request, or the sum of several.
type Counts struct {
	Sent, SentBytes int64
	// Received includes Redelivered, which counts the messages whose receive count was above 1.
	Received, Redelivered int64
	EmptyReceives         int64
	Deleted               int64
	// ExpiredHandles counts the deletes and visibility changes that were rejected because the message's
	// visibility timeout had ended.
	ExpiredHandles int64
	// Stored and Deduplicated count the messages that a FIFO queue has stored or dropped as duplicates. They are counted at
	// the gateway that owns the queue, whichever gateway the client has called.
	Stored, Deduplicated int64
}

func (c *Counts) add(more *Counts) {
	c.Sent += more.Sent
	c.SentBytes += more.SentBytes
	c.Received += more.Received
	c.Redelivered += more.Redelivered
	c.EmptyReceives += more.EmptyReceives
	c.Deleted += more.Deleted
	c.ExpiredHandles += more.ExpiredHandles
	c.Stored += more.Stored
	c.Deduplicated += more.Deduplicated
}

type queue struct {
	mu      sync.Mutex
	total   Counts
	minutes [RecentMinutes]minute // a ring buffer
}

// minute holds the counts of one minute since the creation of the Table.
type minute struct {
	number int64
	counts Counts
}

func (q *queue) totals() Counts {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.total
}

// Table holds the counts of queues. It is safe for concurrent use.
type Table struct {
	exists  func(Key) bool
	created time.Time
	queues  sync.Map // of *queue, by Key
}

// NewTable returns an empty Table. The callback reports whether a queue still exists. Once it starts returning false
// for a queue, the caller must call Forget.
func NewTable(exists func(Key) bool) *Table { return &Table{exists: exists, created: time.Now()} }

// Add counts the traffic of a request.
func (t *Table) Add(key Key, counts Counts) {
	q := t.find(key)
	if q == nil {
		q = t.insert(key)
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	q.total.add(&counts)

	now := t.currentMinute()
	m := &q.minutes[now%RecentMinutes]
	if m.number != now {
		*m = minute{number: now}
	}
	m.counts.add(&counts)
}

// Recent returns the traffic of a queue in the last RecentMinutes.
func (t *Table) Recent(key Key) (sum Counts) {
	q := t.find(key)
	if q == nil {
		return Counts{}
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	now := t.currentMinute()
	for i := range q.minutes {
		if m := &q.minutes[i]; now-m.number < RecentMinutes {
			sum.add(&m.counts)
		}
	}
	return sum
}

// Forget drops the counts of a deleted queue.
func (t *Table) Forget(key Key) { t.queues.Delete(key) }

func (t *Table) currentMinute() int64 { return int64(time.Since(t.created) / time.Minute) }

// find returns nil if the queue has had no traffic.
func (t *Table) find(key Key) *queue {
	found, _ := t.queues.Load(key)
	q, _ := found.(*queue)
	return q
}

func (t *Table) insert(key Key) *queue {
	stored, _ := t.queues.LoadOrStore(key, new(queue))
	q, _ := stored.(*queue)

	// The queue may have been deleted during the request. If it is deleted after this check instead, Forget
	// removes the new entry.
	if !t.exists(key) {
		t.Forget(key)
	}
	return q
}

// all iterates over the queues that exist, in no order.
func (t *Table) all(yield func(Key, *queue) bool) {
	for k, v := range t.queues.Range {
		key, _ := k.(Key)
		q, _ := v.(*queue)
		if t.exists(key) && !yield(key, q) {
			return
		}
	}
}
