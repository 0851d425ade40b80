package consumer_test

import (
	"fmt"
	"slices"
	"time"
)

// check verifies a history against the invariants of a queue. A request that got no response or an
// error, or is still in flight, may have taken effect at any time after it began. A reported violation
// holds for every outcome of those requests. sim_exemptions_test.go lists all that the checks tolerate.
type check struct {
	w *world
	h *history
}

// clockStep is the resolution of the server's times.
const clockStep = time.Millisecond

// violation names the invariant after the long timeline, so that the end of a truncated log shows it.
func (c *check) violation(invariant string, messages []*simMessage, format string, args ...any) {
	c.w.t.Logf("timeline of the following violation:%s", c.h.timeline(messages...))
	c.w.t.Errorf("seed %d: %s: %s", c.w.seed, invariant, fmt.Sprintf(format, args...))
}

func (c *check) run() {
	for _, q := range c.w.queues {
		q.lineage = c.w.describe(q.topic)
	}
	c.clocks()
	groups := make(map[string][]*simMessage)
	ids := make(map[string][]*simMessage)
	for _, m := range c.h.order {
		c.sortDeliveries(m)
		c.message(m)
		c.pauses(m)
		if m.queue.fifo {
			group := m.queue.of(m.group)
			groups[group] = append(groups[group], m)
			ids[m.id()] = append(ids[m.id()], m)
		}
	}
	c.deduplication(c.w.queues[1], c.h.order)
	for _, m := range c.h.order {
		c.durable(m)
	}
	for _, list := range groups {
		c.group(list, ids)
	}
	for _, what := range c.h.foreign {
		c.violation("I17 incarnation", []*simMessage{{queue: c.w.queues[0]}}, "%s", what)
	}
}

// sortDeliveries sorts the deliveries of a message by receive count. It treats retries, which have the
// count of the original receive, as visibility changes. An undone receive stays before the next, which has its count too.
func (c *check) sortDeliveries(m *simMessage) {
	slices.SortStableFunc(m.deliveries, func(a, b *simDelivery) int { return a.count - b.count })
	all := slices.Clone(m.deliveries)
	m.deliveries = slices.DeleteFunc(m.deliveries, func(d *simDelivery) bool {
		i := slices.IndexFunc(all, func(o *simDelivery) bool {
			return o.handle == d.handle || o.count == d.count && !o.mayBeUndone(d.call.to)
		})
		first := all[i]
		if first == d || d.call.attempt == "" || d.call.attempt != first.call.attempt {
			return false
		}
		first.deletes = append(first.deletes, d.deletes...)
		first.changes = append(first.changes, d.changes...)
		return true
	})
	for _, d := range m.deliveries {
		if d.call.attempt == "" {
			continue
		}
		for _, r := range c.h.receives {
			// A failed retry may have restarted the visibility timeout and then released the message.
			switch {
			case r == d.call || r.attempt != d.call.attempt || r.queue != m.queue:
			case r.got != nil:
				if !slices.ContainsFunc(r.got, func(o *simDelivery) bool { return o.message == m && o.count == d.count }) {
					continue // a separate receive, after the attempt had expired
				}
				d.changes = append(d.changes, &simChange{request: r.request, visibility: r.visibility})
			default:
				d.changes = append(d.changes, &simChange{request: r.request})
			}
		}
	}
	for i, d := range slices.Backward(m.deliveries) {
		for _, o := range m.deliveries[:i] {
			if !m.queue.fifo { // an older handle changes the visibility of a newer lease
				d.changes = append(d.changes, slices.DeleteFunc(slices.Clone(o.changes), func(r *simChange) bool { return r.undo || r.over(d.call.from) })...)
			}
		}
		slices.SortFunc(d.changes, func(a, b *simChange) int { return int(a.from.n - b.from.n) })
	}
}

// leased returns the time until which a delivery's lease certainly held, as seen at a later moment. Any timeout may
// end early by the given time.
func (d *simDelivery) leased(seen moment, early time.Duration) time.Time {
	until := d.call.from.at.Add(d.call.visibility - early)
	for _, change := range d.changes {
		if change.verdict == refused || seen.before(change.from) {
			continue
		}
		to := change.from.at.Add(change.visibility - early)
		// A handle whose lease has expired changes nothing, although a standard queue reports no error. A
		// change with an older handle may have arrived before this lease began.
		if change.verdict != done || !change.over(seen) || !change.to.at.Before(until.Add(-clockStep)) || !d.call.over(change.from) {
			to = minTime(to, until)
		}
		until = to
	}
	return until.Add(-clockStep)
}

func minTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// message checks one message by itself: I2, I3, I4, I8, I9, I15, I18.
func (c *check) message(m *simMessage) {
	self := []*simMessage{m}
	if m.duplicate && len(m.deliveries) > 0 {
		c.violation("I7 deduplication", self, "delivered, though it was answered as a duplicate")
	}
	for i, d := range m.deliveries {
		early := c.h.mayEndEarly(m.written, d.call.to.at)
		if at := m.written.Add(m.delay - early); m.delay > 0 && d.call.to.at.Before(at.Add(-clockStep)) {
			c.violation("I8 delay", self, "delivered %v before its delay was over", at.Sub(d.call.to.at))
		}
		for _, o := range m.deliveries {
			for _, r := range o.deletes {
				if r.verdict == done && r.over(d.call.from) {
					c.violation("I2 no resurrection", self, "delivered (count %d) after the delete with count %d was answered", d.count, o.count)
				}
			}
		}
		if c.surelyPurged(m, d.call.from) {
			c.violation("I15 purge", self, "delivered (count %d) after a purge", d.count)
		}
		for _, dead := range m.dead {
			if d.call.from.at.After(dead.written.Add(clockStep)) && !c.h.droppedBetween(m.queue, dead.seen, d.call.to) {
				c.violation("I9 dead letters", self, "delivered (count %d) after it was moved", d.count)
			}
		}
		c.delivered(m, d)
		if c.surelyExpired(m, &d.call.request) {
			c.violation("retention", self, "delivered (count %d) though it had expired", d.count)
		}
		if i > 0 {
			c.redelivery(m.deliveries[i-1], d)
		} else {
			c.countRise(0, m.send.from, d)
		}
	}
	if n := len(m.dead); n > 1 && !c.h.droppedBetween(m.queue, m.dead[0].seen, m.dead[n-1].seen) {
		c.violation("I9 dead letters", self, "moved %d times", n)
	}
	if len(m.dead) > 0 && !c.h.mayBeMovedOut(m) && !m.mayBeExhausted(c.h) {
		c.violation("I9 dead letters", self, "moved too early")
	}
}

// delivered checks I18 for a delivery and the deletes of its handle: the state behind a response is
// durable before the response is sent.
func (c *check) delivered(m *simMessage, d *simDelivery) {
	name := m.queue.journalName(m.at.partition)
	if d.call.attempt == "" && !c.h.durableBetween(name, &d.call.request) {
		c.violation("I18 answers", []*simMessage{m}, "the receive (count %d) was answered, and no append is durable", d.count)
	}
	for _, r := range d.deletes {
		if r.verdict == done && !c.mayBeGone(m, r) && !c.h.durableBetween(name, r) {
			c.violation("I18 answers", []*simMessage{m}, "the delete (count %d) was answered, and no append is durable", d.count)
		}
	}
}

// mayBeGone reports whether something other than the delete r may have removed the message before r's
// response.
func (c *check) mayBeGone(m *simMessage, r *request) bool {
	return c.mayBePurged(m, r.to) || c.mayBeExpired(m, r.to) || m.mayHaveMoved(c.h) ||
		slices.ContainsFunc(m.deliveries, func(d *simDelivery) bool {
			return slices.ContainsFunc(d.deletes, func(o *request) bool { return o != r && o.verdict != refused && o.from.before(r.to) })
		})
}

// redelivery checks two consecutive deliveries of a message.
func (c *check) redelivery(first, second *simDelivery) {
	self := []*simMessage{first.message}
	if second.count <= first.count && !first.mayBeUndone(second.call.to) {
		c.violation("I4 receive count", self, "the count went from %d to %d", first.count, second.count)
		return
	}
	before := first.count
	if c.surelyUndone(first, second.call.to) {
		before--
	}
	c.countRise(before, first.call.from, second)
	early := c.h.mayEndEarly(first.call.from.at, second.call.to.at)
	early = max(early, c.h.lostToClocks(first.message, first.call.from.at, second.call.to.at))
	if until := first.leased(second.call.to, early); second.call.to.at.Before(until) {
		c.violation("I3 lease", self, "delivered (count %d) %v before the lease with count %d ended", second.count, until.Sub(second.call.to.at), first.count)
	}
}

// countRise checks that enough receives since a moment explain the rise of a receive count from before to that of d.
func (c *check) countRise(before int, since moment, d *simDelivery) {
	rise := d.count - before
	if rise <= 1 {
		return // The delivery itself explains it, and the search for other receives is slow.
	}

	if maxReceives := 1 + c.unseen(since, d); rise > maxReceives {
		c.violation("I4 receive count", []*simMessage{d.message}, "the count went from %d to %d, at most %d receives may have got it", before, d.count, maxReceives)
	}
}

// unseen counts the receives between a moment and a delivery that may have leased the message without
// delivering it.
func (c *check) unseen(since moment, d *simDelivery) int {
	n := 0
	for _, r := range c.h.receives {
		if r.queue == d.call.queue && r.from.before(d.call.to) && !r.over(since) && r.mayHaveLost(c.h, d.message, d.call.to) {
			n++
		}
	}
	return n
}

// mayHaveLost reports whether a receive may have counted for a message that was not in its response, as seen
// at a later moment.
func (r *simReceive) mayHaveLost(h *history, m *simMessage, seen moment) bool {
	failed := r.verdict == unknown
	if !failed && (len(r.got) == r.max || len(r.got) == 0 && !r.long) {
		return false
	}
	journal := r.queue.journalName(m.at.partition)
	if reopenedPartition.covers(!m.placed || h.openedBetween(journal, r.from, seen)) {
		return true
	}

	// A receive that fails at one partition still succeeds if another has given it messages.
	if !failed && len(r.got) == 0 {
		return false
	}
	leaseMayEnd := h.stalledBetween(journal, r.from, r.to, r.visibility) || h.rereadMayOutlastLease(r) || m.releasedDuring(&r.request)
	return lateReturn.covers(leaseMayEnd)
}

// releasedDuring reports whether a visibility change may have ended the message's lease during a request.
func (m *simMessage) releasedDuring(r *request) bool {
	for _, d := range m.deliveries {
		for _, c := range d.changes {
			if c.visibility == 0 && c.verdict != refused && c.from.before(r.to) && !c.over(r.from) {
				return true
			}
		}
	}
	return false
}

// mayHaveCount reports whether the message may have been received n times.
func (m *simMessage) mayHaveCount(h *history, n int) bool {
	if k := len(m.deliveries); k > 0 {
		n -= m.deliveries[k-1].count
	}
	for _, r := range h.receives {
		if n <= 0 {
			break
		}
		if m.mayBeStoredIn(r.queue) && m.send.from.before(r.to) && r.mayHaveLost(h, m, never) {
			n--
		}
	}
	return n <= 0
}

// mayBePurged reports whether a purge that began before m may have removed it.
func (c *check) mayBePurged(msg *simMessage, m moment) bool {
	return slices.ContainsFunc(c.h.purges, func(p *simPurge) bool {
		return p.queue == msg.queue && mayTakeEffect.covers(p.verdict != refused) && p.from.before(m) && msg.send.from.before(p.to)
	})
}

// surelyPurged reports whether a purge began after a message was stored, and succeeded before m.
func (c *check) surelyPurged(msg *simMessage, m moment) bool {
	return msg.send.verdict == done && slices.ContainsFunc(c.h.purges, func(p *simPurge) bool {
		return p.queue == msg.queue && p.verdict == done && msg.send.over(p.from) && p.over(m)
	})
}

// mayBeExpired reports whether a message may have outlived a retention period before m, while that was in force.
func (c *check) mayBeExpired(msg *simMessage, m moment) bool {
	_, ahead := c.h.clockErrors.Range(msg.send.from.at, m.at)
	until := m.at
	for _, r := range slices.Backward(c.h.retained) {
		if r.queue != msg.queue || !r.before(m) {
			continue
		}
		if expiry.covers(until.Sub(msg.send.from.at) >= r.d-clockStep-ahead) {
			return true
		}
		until = r.at.Add(clockStep)
	}
	return false
}

// surelyExpired reports whether a message had expired during a request, under a retention period
// that had been in force for a while or had been raised since.
func (c *check) surelyExpired(msg *simMessage, during *request) bool {
	behind, _ := c.h.clockErrors.Range(during.from.at, during.to.at)
	if r := msg.queue.raise.Load(); r != nil && during.from.at.Sub(r.at) > time.Second && r.expiredBefore.Sub(msg.written) > clockStep {
		return true
	}
	var last *simRetention
	for i := range c.h.retained {
		if r := &c.h.retained[i]; r.queue == msg.queue && r.before(during.to) {
			last = r
		}
	}
	return last != nil && during.from.at.Sub(last.at) > time.Second && during.from.at.Sub(msg.written) > last.d+clockStep+behind
}

// mayBeDeleted reports whether a delete that began before m may have removed it.
func (m *simMessage) mayBeDeleted(at moment) bool {
	return slices.ContainsFunc(m.deliveries, func(d *simDelivery) bool {
		return slices.ContainsFunc(d.deletes, func(r *request) bool { return mayTakeEffect.covers(r.verdict != refused) && r.from.before(at) })
	})
}

// mayBeRepeated reports whether the message may be a duplicate of another one, and so is never delivered. A write with an
// unknown outcome may be stored at any time. Whether a duplicate is dropped rightly is for idCheck to decide.
func (m *simMessage) mayBeRepeated(ids map[string][]*simMessage) bool {
	return m.duplicate || slices.ContainsFunc(ids[m.id()], func(o *simMessage) bool {
		recent := o.send.verdict == unknown || m.send.from.at.Sub(o.send.to.at) < idLifetime
		return o != m && o.foreign == m.foreign && !o.duplicate && o.send.verdict != refused && o.send.from.before(m.send.to) && repeatedSend.covers(recent)
	})
}

// mayBeInDroppedTarget reports whether a message may have moved to a dead-letter topic that was dropped before a moment.
func (c *check) mayBeInDroppedTarget(m *simMessage, at moment) bool {
	return m.mayHaveMoved(c.h) && c.h.droppedBetween(m.queue, m.send.from, at)
}

// durable checks I1 and that everything is drained in the end. idCheck.noneLost checks the messages of the FIFO queue
// that were never delivered.
func (c *check) durable(m *simMessage) {
	end := moment{c.h.moments + 1, time.Now()}
	if m.queue.deleted.Load() || c.mayBeInDroppedTarget(m, end) || m.queue.fifo && len(m.deliveries) == 0 {
		return
	}
	if m.duplicate || m.send.verdict != done || len(m.dead) > 0 || m.mayBeDeleted(end) || c.mayBePurged(m, end) || c.mayBeExpired(m, end) {
		return
	}
	if len(m.deliveries) == 0 {
		c.violation("I1 durability", []*simMessage{m}, "%s was never delivered", m.body)
		return
	}
	c.violation("I1 durability", []*simMessage{m}, "not delivered any more, though nobody deleted it")
}

// depth returns how many splits led to the partition of a placed message.
func (m *simMessage) depth() int { return len(m.queue.lineage.ancestors(m.at.partition)) }

// earlier compares two messages of a group by their positions in the log.
func (c *check) earlier(a, b *simMessage) int {
	if d := a.depth() - b.depth(); d != 0 {
		return d
	}
	return int(a.at.offset - b.at.offset)
}

// group checks the order of a FIFO group: I5, I6 and I14. A leased message blocks later ones, but an
// earlier one may be delivered.
func (c *check) group(list []*simMessage, ids map[string][]*simMessage) {
	list = slices.DeleteFunc(slices.Clone(list), func(m *simMessage) bool {
		return !m.placed || !m.incarnationKnown() || len(m.deliveries) == 0 && m.mayBeRepeated(ids)
	})
	slices.SortFunc(list, c.earlier)
	// All of list[:gone] may have been deleted before the moment since.
	gone, since := 0, moment{}
	for i, m := range list {
		if i > 0 && c.heldAcrossSplit(list[i-1], m) {
			c.w.hits.Add(orderAcrossSplit(c.w.profile), 1)
			if slices.ContainsFunc(list[i-1].deliveries, (*simDelivery).mayHavePaused) {
				c.w.hits.Add(pausedInSplit, 1)
			}
		}
		for _, d := range m.deliveries {
			if d.call.to.before(since) {
				gone = 0
			}
			for since = d.call.to; gone < i && list[gone].mayBeDeleted(since); {
				gone++
			}
			for _, before := range list[gone:i] {
				if c.inFront(before, d) {
					c.violation("I5 order", []*simMessage{before, m}, "%s was delivered (count %d) before %s was done", m.body, d.count, before.body)
				}
			}
		}
	}
}

// heldAcrossSplit reports whether a message was in a child partition while its predecessor was certainly
// unfinished in an ancestor. Only such a pair tests the order across a split.
func (c *check) heldAcrossSplit(before, m *simMessage) bool {
	if before.at.partition == m.at.partition || m.send.verdict != done || len(m.deliveries) == 0 {
		return false
	}
	return !before.mayBeDeleted(m.send.to) && !c.mayBePurged(before, m.send.to) && !c.mayBeExpired(before, m.send.to) && !before.mayHaveMoved(c.h)
}

// inFront reports whether m was certainly still ahead of a later message of its group when that message
// was delivered as d.
func (c *check) inFront(m *simMessage, d *simDelivery) bool {
	if m.mayBeDeleted(d.call.to) || c.mayBePurged(m, d.call.to) || c.mayBeExpired(m, d.call.to) {
		return false
	}

	// A message that is delivered again afterwards had not left for another queue.
	returned := slices.ContainsFunc(m.deliveries, func(o *simDelivery) bool { return d.call.over(o.call.from) })
	if m.mayHaveMoved(c.h) && !returned {
		return false
	}
	at := slices.IndexFunc(d.call.got, func(o *simDelivery) bool { return o.message == m })
	return at < 0 || at > slices.Index(d.call.got, d)
}

// mayHaveMoved reports whether the message may have left its group for a dead-letter queue.
func (m *simMessage) mayHaveMoved(h *history) bool {
	return h.mayBeMovedOut(m) || m.queue.spec.Settings.MaxReceiveCount > 0 && len(m.dead) > 0 || m.mayBeExhausted(h)
}

// mayBeExhausted reports whether the redrive policy may have applied to the message.
func (m *simMessage) mayBeExhausted(h *history) bool {
	maxReceives := m.queue.spec.Settings.MaxReceiveCount
	return maxReceives > 0 && (m.mayHaveCount(h, maxReceives) || h.mayHavePausedLate(m))
}
