package dedup_test

import (
	"slices"
	"time"
)

// This file has the model's window, and the rules for a send.

// longestWrite is how long a reservation can last: a request, and then the wait for a pending write.
const longestWrite = 10*time.Second + time.Minute

// modelWindow has a slot for each generation, because a shard has one ID.
type modelWindow struct {
	slots []*windowSlot
}

type windowSlot struct {
	generation    generation
	first         *message
	expires       time.Duration // on the gateway's clock
	reservedBy    *clientSend
	reservedUntil time.Duration
}

func (w *modelWindow) slot(g generation) *windowSlot {
	for _, s := range w.slots {
		if s.generation == g {
			return s
		}
	}
	s := &windowSlot{generation: g}
	w.slots = append(w.slots, s)
	return s
}

func (q *shardQueue) hasEntry(s *windowSlot) bool {
	return s.first != nil && q.clock() < s.expires
}

// remember adds a stored send to the window. It compares the server's write time with the gateway's clock.
func (q *shardQueue) remember(m *message) {
	if m.send == nil {
		return
	}
	if s := q.window.slot(m.generation); !q.hasEntry(s) {
		s.first = m
		s.expires = m.stored + fiveMinutes
	}
}

func (q *shardQueue) rememberAll(messages []*message) {
	for _, m := range messages {
		q.remember(m)
	}
}

// clientSend is one request of a client. A retry is another one.
type clientSend struct {
	q          *shardQueue
	number     int
	group      int
	generation generation
	slot       *windowSlot
	timedOut   bool // the client has got an error

	began        time.Duration
	acknowledged time.Duration // 0 = never
	own          *message      // nil if it wrote none
	response     *message      // whose MessageId the client got
}

func (w *world) beginSend(s *shard) {
	c := &clientSend{q: w.route(s), number: len(w.history.sends), group: w.group(), began: w.now}
	w.history.sends = append(w.history.sends, c)
	w.run(c.lookUp)
}

// lookUp begins the send. One that would have to wait fails instead, because waiting equals a later send.
func (c *clientSend) lookUp() step {
	q := c.q
	if !q.complete() {
		return nil
	}
	q.adoptGeneration()
	c.generation = q.generation
	c.slot = q.window.slot(c.generation)
	switch {
	case c.slot.reservedBy != nil && q.now < c.slot.reservedUntil:
		return nil
	case q.hasEntry(c.slot):
		q.logf("%v: send %d finds %v in the window", q, c.number, c.slot.first)
		return c.confirm(c.slot.first)
	}
	c.slot.reservedBy = c
	c.slot.reservedUntil = q.now + longestWrite
	// The choice of a public ID is only an optimization, so any choice must be safe.
	return c.write(q.chance(30))
}

// confirm responds with an earlier message after a journal append and a catch-up, which run in either order.
func (c *clientSend) confirm(first *message) step {
	q := c.q
	if q.isUndescribed(first.partition) {
		return q.open
	}
	provers := []*partition{q.prover(first.partition)}
	if first.partition != nil && q.status[first.partition.id] == serving {
		provers = append(provers, first.partition)
	}
	prove := func() bool {
		if q.mutation == duplicateWithoutProof {
			return true
		}
		return !slices.ContainsFunc(provers, func(p *partition) bool { return !q.appendTo(p) })
	}
	catchUp := func() bool {
		if q.mutation != duplicateWithoutProof && q.mutation != duplicateWithoutCatchUp {
			q.catchUp()
			q.adoptGeneration()
		}
		return true
	}
	respond := func() step {
		if !q.complete() || q.generation != c.generation {
			return nil
		}
		if q.mutation == duplicateProlongsEntry {
			c.slot.expires = q.clock() + fiveMinutes
		}
		c.acknowledge(first)
		return nil
	}
	if q.chance(50) {
		return then(prove, then(catchUp, respond))
	}
	return then(catchUp, then(prove, respond))
}

// isUndescribed reports whether a send has reached a partition before the gateway has heard of it.
func (q *shardQueue) isUndescribed(p *partition) bool {
	return p != nil && p.id >= q.described
}

// then returns a step that continues with next if first succeeds.
func then(first func() bool, next step) step {
	return func() step {
		if !first() {
			return nil
		}
		return next
	}
}

// prover returns a partition that the gateway serves and takes for active: p itself, a descendant, or else any. It may
// return nil.
func (q *shardQueue) prover(p *partition) *partition {
	var other *partition
	for _, d := range q.shard.partitions {
		isChild := func(c *partition) bool { return c.parent == d }
		if q.status[d.id] != serving || slices.ContainsFunc(q.shard.partitions[:q.described], isChild) {
			continue
		}
		if d == p || d.descendsFrom(p) {
			return d
		}
		other = d
	}
	return other
}

// write sends the message to the server. It needs no proof, because a former owner's lease may still seem valid.
func (c *clientSend) write(public bool) step {
	q := c.q
	m := &message{send: c, generation: c.generation, public: public}
	store := func() step {
		if !q.store(q.shard, c.group, m) {
			return c.rewrite
		}
		q.logf("%v: send %d stores %v with generation %v", q, c.number, m, m.generation)
		c.own = m
		return c.complete
	}
	switch {
	case q.has(unknownOutcomes) && q.chance(25):
		q.logf("%v: the outcome of send %d is unknown", q, c.number)
		if q.mutation == unknownOutcomeRecorded {
			c.record(m)
		}
		c.cancel()
		if q.chance(30) {
			return nil
		}
	case q.has(timeouts) && q.chance(20):
		q.logf("%v: send %d times out", q, c.number)
		c.timedOut = true
		if q.mutation == timeoutEndsReservation {
			c.cancel()
		}
	default:
		return store
	}
	if q.chance(50) {
		return store
	}
	q.paused = append(q.paused, store)
	return nil
}

// rewrite follows a write that the server has skipped as a duplicate.
func (c *clientSend) rewrite() step {
	q := c.q
	q.logf("%v: the server skips send %d", q, c.number)
	if !c.reserved() || c.timedOut || !q.appendTo(q.prover(nil)) {
		c.cancel()
		return nil
	}
	if q.mutation == serverDuplicateTrusted {
		c.cancel()
		return c.confirm(&message{})
	}
	return c.write(false)
}

// complete ends the reservation of a stored message, and acknowledges it at once.
func (c *clientSend) complete() step {
	if !c.reserved() {
		return nil
	}
	c.own.confirmed = c.q.now
	c.record(c.own)
	c.cancel()
	if !c.timedOut {
		c.acknowledge(c.own)
	}
	return nil
}

func (c *clientSend) reserved() bool {
	return c.slot.reservedBy == c && c.q.now < c.slot.reservedUntil && !c.q.stopped
}

func (c *clientSend) record(m *message) {
	c.slot.first = m
	c.slot.expires = c.q.clock() + fiveMinutes
}

func (c *clientSend) cancel() {
	if c.slot.reservedBy == c {
		c.slot.reservedBy = nil
	}
}

func (c *clientSend) acknowledge(m *message) {
	c.q.logf("%v: send %d is acknowledged as %v", c.q, c.number, m)
	c.acknowledged = c.q.now
	c.response = m
}
