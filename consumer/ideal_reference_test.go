package consumer_test

import (
	"context"
	"slices"
	"sort"
	"sync"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// idealOrder is an order of delivery. SQS leaves the order among groups open, and a group can be lucky in any single one.
type idealOrder int

const (
	// oldestFirst ignores partitions. The rest of a FIFO group follows its first message.
	oldestFirst idealOrder = iota
	// partitionsInTurn lets the partitions take turns. The rest of a FIFO group passes no older message.
	partitionsInTurn
	// groupsInTurn lets the partitions take turns, and the groups within each.
	groupsInTurn
	// retriesFirst lets the partitions of a standard queue take turns, and goes by idealRank within each.
	retriesFirst
)

// idealRank is the priority that docs/compatibility.md gives a message. The lowest goes first.
type idealRank int

const (
	rankFailingInItsTurn idealRank = iota // It has failed twice, and gets every fifth delivery.
	rankFirstRetry
	rankNew
	rankNoisy
	rankFailing
)

const leastNoisyEffort = 10 * time.Second

// idealQueue is the reference: a queue in memory that can reach every message at once.
//
// Within its order, it delivers the message that has been visible for longest. In a FIFO queue that message must be the
// next of its group. In a fair queue, noisy tenants come last.
type idealQueue struct {
	w           workload
	order       idealOrder
	partitionOf []int // by job; oldestFirst does not use it

	mu         sync.Mutex
	groups     []*idealGroup
	byKey      map[[2]int]*idealGroup
	partitions map[int]*idealShare
	messages   map[int]*idealMessage
	served     int // deliveries
}

// idealShare is what a group or a partition has got.
type idealShare struct {
	served int // deliveries
	turn   int // idealQueue.served at the last of them
}

// idealGroup is a FIFO group, or the messages of a tenant in one partition.
type idealGroup struct {
	idealShare
	messages []*idealMessage // in the order of sending if the queue is FIFO, and otherwise by visibleAt
	taken    int             // messages of a FIFO group in the current batch
	effort   time.Duration   // of the leases that have ended
}

type idealMessage struct {
	id        int
	receives  int
	group     *idealGroup
	partition *idealShare
	visibleAt time.Time
	leasedAt  time.Time // zero once the lease is part of its group's effort
}

func newIdealQueue(w workload, order idealOrder, partitionOf []int) *idealQueue {
	return &idealQueue{
		w: w, order: order, partitionOf: partitionOf,
		byKey: map[[2]int]*idealGroup{}, partitions: map[int]*idealShare{}, messages: map[int]*idealMessage{},
	}
}

func (q *idealQueue) send(_ time.Duration, jobs []job) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for _, j := range jobs {
		p := 0
		if q.order != oldestFirst {
			p = q.partitionOf[j.id]
		}
		if q.partitions[p] == nil {
			q.partitions[p] = new(idealShare)
		}

		m := &idealMessage{id: j.id, group: q.group(j.group, p), partition: q.partitions[p]}
		q.messages[j.id] = m
		m.group.messages = append(m.group.messages, m)
		q.hideFor(m, j.delay)
	}
}

func (q *idealQueue) group(id, partition int) *idealGroup {
	key := [2]int{id, partition}
	if q.w.kind == fifoQueue {
		key = [2]int{id}
	}
	if q.byKey[key] == nil {
		q.byKey[key] = new(idealGroup)
		q.groups = append(q.groups, q.byKey[key])
	}
	return q.byKey[key]
}

func (q *idealQueue) receive(context.Context) []leasedJob {
	batch := q.take()
	if len(batch) == 0 {
		testcheck.Sleep(50 * time.Millisecond)
	}
	return batch
}

// take leases up to ten messages.
func (q *idealQueue) take() (batch []leasedJob) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for m := q.next(); m != nil && len(batch) < 10; m = q.next() {
		batch = append(batch, leasedJob{id: m.id})
		q.hideFor(m, q.w.visibility())
		m.leasedAt = time.Now()
		m.receives++
		q.served++
		for _, share := range []*idealShare{&m.group.idealShare, m.partition} {
			share.served++
			share.turn = q.served
		}
		if q.w.kind == fifoQueue {
			m.group.taken++
		}
	}

	for _, l := range batch {
		q.messages[l.id].group.taken = 0
	}
	return batch
}

// next returns the message that is delivered next, or nil.
func (q *idealQueue) next() (best *idealMessage) {
	now := time.Now()
	for _, g := range q.groups {
		if g.taken == len(g.messages) {
			continue
		}

		candidates := g.messages[g.taken : g.taken+1]
		if q.order == retriesFirst {
			candidates = g.messages
		}
		for _, m := range candidates {
			if !m.visibleAt.After(now) && (best == nil || q.precedes(m, best)) {
				best = m
			}
		}
	}
	return best
}

func (q *idealQueue) precedes(a, b *idealMessage) bool {
	switch {
	case q.order != partitionsInTurn && a.group.taken != b.group.taken:
		return a.group.taken > b.group.taken
	case a.partition.turn != b.partition.turn:
		return a.partition.turn < b.partition.turn
	case q.order == retriesFirst && q.rank(a) != q.rank(b):
		return q.rank(a) < q.rank(b)
	case q.order == retriesFirst && q.rank(a) == rankNew:
		return a.id < b.id
	case q.noisy(a) != q.noisy(b):
		return q.noisy(b)
	case a.group.turn != b.group.turn && (q.noisy(a) || q.order == groupsInTurn):
		return a.group.turn < b.group.turn
	case a.visibleAt.Equal(b.visibleAt):
		return a.id < b.id
	}
	return a.visibleAt.Before(b.visibleAt)
}

func (q *idealQueue) rank(m *idealMessage) idealRank {
	switch {
	case q.noisy(m):
		return rankNoisy
	case m.receives == 0:
		return rankNew
	case m.receives == 1:
		return rankFirstRetry
	case m.partition.served%5 == 0:
		return rankFailingInItsTurn
	}
	return rankFailing
}

// noisy reports whether the tenant of a message has had more than a tenth of its partition's deliveries. Two orders also
// wait for the least processing time that docs/compatibility.md names, which quick failures take long to reach.
func (q *idealQueue) noisy(m *idealMessage) bool {
	needsEffort := q.order == partitionsInTurn || q.order == retriesFirst
	if needsEffort && m.group.effort < leastNoisyEffort {
		return false
	}
	return q.w.kind == fairQueue && m.group.served*10 > m.partition.served
}

func (q *idealQueue) delete(batch []leasedJob) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for _, l := range batch {
		q.unlist(q.messages[l.id])
	}
}

func (q *idealQueue) hide(batch []leasedJob, d time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for _, l := range batch {
		q.hideFor(q.messages[l.id], d)
	}
}

func (q *idealQueue) hideFor(m *idealMessage, d time.Duration) {
	m.visibleAt = time.Now().Add(d)
	if q.w.kind == fifoQueue {
		return
	}

	q.unlist(m)
	g := m.group
	at := sort.Search(len(g.messages), func(i int) bool { return g.messages[i].visibleAt.After(m.visibleAt) })
	g.messages = slices.Insert(g.messages, at, m)
}

func (q *idealQueue) unlist(m *idealMessage) {
	g := m.group
	if !m.leasedAt.IsZero() {
		g.effort += min(time.Since(m.leasedAt), q.w.visibility())
		m.leasedAt = time.Time{}
	}

	at := slices.Index(g.messages, m)
	g.messages = slices.Delete(g.messages, at, at+1)
}
