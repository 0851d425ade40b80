package consumer_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/ydb"
)

// The kinds of hits that the checks of deduplication count, because only the final log shows them.
const (
	sendAfterWriter   = "send the ID of a Topic API writer"
	writerAfterSend   = "write the ID of a send with the Topic API"
	writerAfterWriter = "repeat an ID with the Topic API"
	otherQueueSecond  = "repeat an ID through another queue"
	reuseBeforeExpiry = "reuse an ID just before it expires"
	reuseAfterExpiry  = "reuse an ID just after it has expired"
	reuseAfterPurge   = "reuse an ID after a purge"
	droppedOnLoad     = "store an acknowledged copy that is dropped on load"
)

const (
	// idLifetime is how long a deduplication ID counts.
	idLifetime = 5 * time.Minute
	// loadLifetime is for how long a stored send is a duplicate of an earlier one, by rule 6 of ADR 7.
	loadLifetime = idLifetime - 5*time.Second
	// nearExpiry is the distance from the end of idLifetime within which a reuse counts as a hit.
	nearExpiry = 10 * time.Second
	// describedAfter is how long after its write time a message is certainly below the end of its partition.
	describedAfter = 200 * time.Millisecond
)

// simRecord is a message as the topic of a FIFO queue holds it. One send can store several.
type simRecord struct {
	*simMessage
	place  place
	stored time.Time
}

// readLog returns the records in the topic of a FIFO queue by deduplication key, in the order of their write times. The
// log shows the true outcome of each send. It omits the records that an earlier call has returned.
func (w *world) readLog(q *simQueue) map[string][]simRecord {
	for {
		log := make(map[string][]simRecord)
		read := make(map[int64]int64)
		maps.Copy(read, q.checked)
		err := w.eachMessage(q.topic, q.checked, func(partition int64, stored *ydb.Message) {
			read[partition] = stored.Offset + 1
			m := w.h.message(string(stored.Data))
			m.stray = m.stray || m.queue != q
			log[m.keyIn(q)] = append(log[m.keyIn(q)], simRecord{m, place{partition, stored.Offset}, w.h.serverClock.RightTime(stored.WriteTime)})
		})
		if err == nil {
			for _, records := range log {
				slices.SortStableFunc(records, func(a, b simRecord) int { return a.stored.Compare(b.stored) })
			}
			q.checked = read
			return log
		}
		w.h.note("reading %s: %v", q.topic, err)
		sleep(context.Background(), time.Second)
	}
}

// idCheck checks the messages that have one deduplication key.
type idCheck struct {
	*check
	messages []*simMessage // in the order in which they were sent
	records  []simRecord
}

// deduplication checks I1 and I7 for some messages of a drained FIFO queue.
func (c *check) deduplication(q *simQueue, messages []*simMessage) {
	log := c.w.readLog(q)
	byKey := make(map[string][]*simMessage)
	for _, m := range messages {
		if m.queue == q && !m.stray && m.send.verdict != refused {
			byKey[m.id()] = append(byKey[m.id()], m)
		}
	}
	for key, list := range byKey {
		id := idCheck{c, list, log[key]}
		id.noneLost()
		id.deliveredOnce()
		id.oneID()
		id.countReuses()
	}
}

// noneLost checks the invariant of ADR 7, which has no exemption. An acknowledged send needs a witness: a deliverable send
// with its key that no purge had removed when it began. The witness is the send itself, or was stored less than
// loadLifetime before it. A response from the window names a send that was stored or acknowledged less than five minutes
// earlier, and the witness may be that of the named send.
//
// The message of a Topic API writer needs a witness too, which is such a message in its own partition.
func (c idCheck) noneLost() {
	for _, s := range c.messages {
		if s.send.verdict != done {
			continue
		}
		i := slices.IndexFunc(c.records, func(r simRecord) bool { return r.place == s.reported })
		if i < 0 || c.records[i].foreign != s.foreign {
			c.violation("I1 no loss", c.messages, "%s has reported %v, which is no message of its kind with its ID", s.body, s.reported)
			continue
		}

		named := c.records[i]
		isWitness := func(r simRecord) bool {
			return r.mayRepresent(named) && !named.inMarginOf(r) && c.deliverable(r, s.send.from)
		}
		if age := s.send.from.at.Sub(named.lastKnown()); age > idLifetime+clockStep {
			c.violation("I1 no loss", c.messages, "%s is a duplicate of %s, which was %v old", s.body, named.body, age)
		} else if !slices.ContainsFunc(c.records, isWitness) {
			c.violation("I1 no loss", c.messages, "%s was acknowledged at %v, and no deliverable message stands for it", s.body, s.reported)
		}
	}
}

// lastKnown returns when a record was stored, or when its gateway learned of that.
func (r simRecord) lastKnown() time.Time {
	if r.acknowledged.After(r.stored) {
		return r.acknowledged
	}
	return r.stored
}

// mayRepresent reports whether r is the other record, or could make it a duplicate.
func (r simRecord) mayRepresent(other simRecord) bool {
	lifetime := idLifetime
	if other.otherQueue.Incarnation != 0 { // That queue has accepted it as new.
		lifetime = loadLifetime
	}

	age := other.stored.Sub(r.stored)
	return age >= 0 && age < lifetime && r.comparedWith(other)
}

// inMarginOf reports whether r is a send to this queue that was stored too long after another to be dropped on load.
func (r simRecord) inMarginOf(first simRecord) bool {
	return !r.foreign && r.stored.Sub(first.stored) >= loadLifetime
}

// comparedWith reports whether both records are sends. If not, they must be in one partition, and both be from Topic API
// writers or be copies of one send to another queue.
func (r simRecord) comparedWith(other simRecord) bool {
	if !r.foreign || !other.foreign {
		return r.foreign == other.foreign
	}
	sameSource := r.otherQueue == other.otherQueue && (r.otherQueue.Incarnation == 0 || r.group == other.group)
	return sameSource && r.place.partition == other.place.partition
}

// firstDelivery returns the end of the first receive that got the record, or false if none did.
func (r simRecord) firstDelivery() (moment, bool) {
	first := never
	for _, d := range r.deliveries {
		if d.at == r.place && d.call.to.before(first) {
			first = d.call.to
		}
	}
	return first, first != never
}

// deliverable reports whether no purge had removed a record at a moment, and it has been delivered or has left the queue
// in another proper way.
func (c idCheck) deliverable(r simRecord, at moment) bool {
	var purgedLater bool
	for _, p := range c.h.purges {
		if p.queue != c.messages[0].queue || p.verdict == refused {
			continue
		}
		below := r.send.verdict == done && r.send.over(p.from) || r.stored.Add(describedAfter).Before(p.from.at)
		if below && p.verdict == done && p.over(at) {
			return false
		}
		// A purge that has failed can still remove messages. It has cleared their IDs before it failed.
		clearsLater := !p.over(at)
		purgedLater = purgedLater || clearsLater && r.send.from.before(p.to) && !r.stored.After(p.to.at)
	}
	_, delivered := r.firstDelivery()
	end := moment{c.h.moments + 1, time.Now()}
	return delivered || purgedLater || len(r.dead) > 0 || c.mayBeExpired(r.simMessage, end) || c.mayBeInDroppedTarget(r.simMessage, end) || r.stray
}

// deliveredOnce checks that no two records are delivered of which one is a duplicate of the other.
func (c idCheck) deliveredOnce() {
	for i, b := range c.records {
		at, delivered := b.firstDelivery()
		if !delivered || b.stray {
			continue
		}
		for _, a := range c.records[:i] {
			_, both := a.firstDelivery()
			if both && !a.stray && a.mayRepresent(b) && !c.mayBothBeDelivered(a, b, at) {
				c.violation("I7 deduplication", c.messages, "%s and %s were both delivered, written %v apart", a.body, b.body, b.stored.Sub(a.stored))
				return
			}
		}
	}
}

// mayBothBeDelivered reports whether a record that was delivered at a moment need not be a duplicate of an earlier one.
func (c idCheck) mayBothBeDelivered(a, b simRecord, at moment) bool {
	if c.mayBePurged(a.simMessage, b.send.to) || a.foreign && c.mayBePurged(a.simMessage, at) {
		return true
	}
	// A send keeps the generation that its gateway knew. A purge can overtake a copy until it is loaded.
	overtaken := c.mayBePurged(a.simMessage, at) || c.mayBePurged(b.simMessage, at)
	uncertain := c.uncertain(at)
	return stalledWrite.covers(overtaken && uncertain) ||
		missedPurge.covers(a.outdated || b.outdated) ||
		twoGroups.covers(a.group != b.group && a.place.partition != b.place.partition && uncertain) ||
		lateRetry.covers(b.inMarginOf(a) && uncertain) ||
		c.h.journalDroppedBetween(a.queue, a.send.from, at)
}

// uncertain reports whether a gateway's window may have lacked a stored send before a moment. That needs a write whose
// outcome its gateway has not learned, keys that were not read in time, or sends at two gateways that ran at the same time.
func (c idCheck) uncertain(at moment) bool {
	seen := make(map[*simMessage]bool)
	for _, r := range c.records {
		if !r.foreign && r.send.from.before(at) && (r.acknowledged.IsZero() || seen[r.simMessage]) {
			return true
		}
		seen[r.simMessage] = true
	}
	var gateways []*gateway
	for _, m := range c.messages {
		if m.foreign || at.before(m.send.from) {
			continue
		}
		if slices.ContainsFunc(gateways, m.via.ranBeside) || unreadIDs.covers(c.missedKeys(m)) {
			return true
		}
		gateways = append(gateways, m.via)
	}
	return false
}

// missedKeys reports whether the gateway of a send had given up reading keys since the ID was first used.
func (c idCheck) missedKeys(m *simMessage) bool {
	c.h.mu.Lock()
	defer c.h.mu.Unlock()

	return slices.ContainsFunc(c.h.logs, func(n simNote) bool {
		between := c.messages[0].send.from.before(n.moment) && n.before(m.send.to)
		return between && strings.Contains(n.text, consumer.UnreadIDs) && strings.Contains(n.text, "gateway="+m.via.name+" ")
	})
}

// oneID checks that consecutive acknowledged sends report the same position, which is the message ID, unless a purge or
// the expiry of the ID may lie between them.
func (c idCheck) oneID() {
	sends := slices.DeleteFunc(slices.Clone(c.messages), func(m *simMessage) bool { return m.foreign || m.send.verdict != done })
	for i := 1; i < len(sends); i++ {
		a, b := sends[i-1], sends[i]
		first := slices.IndexFunc(c.records, func(r simRecord) bool { return r.place == a.reported || r.place == b.reported })
		if a.reported == b.reported || first < 0 {
			continue
		}
		original := c.records[first]
		end := b.send.to
		if end.before(a.send.to) {
			end = a.send.to
		}
		if end.at.Sub(original.stored) >= idLifetime-clockStep || original.stray || c.mayBePurged(original.simMessage, end) {
			continue
		}
		if ownMessageID.covers(c.uncertain(end)) || missedPurge.covers(original.outdated) || c.h.journalDroppedBetween(a.queue, original.send.from, end) {
			continue
		}
		c.violation("I7 deduplication", c.messages, "%s and %s have reported %v and %v", a.body, b.body, a.reported, b.reported)
		return
	}
}

// countReuses counts the hits of the ways in which an acknowledged message has repeated the ID of a stored one.
func (c idCheck) countReuses() {
	hit := func(kind string, happened bool) {
		if happened {
			c.w.hits.Add(kind, 1)
		}
	}
	for _, m := range c.messages {
		if m.send.verdict != done {
			continue
		}
		for _, r := range c.records {
			age := m.send.from.at.Sub(r.stored)
			if r.simMessage == m || age < 0 {
				continue
			}
			alive := age < idLifetime
			sends := !r.foreign && !m.foreign
			hit(sendAfterWriter, alive && r.foreign && !m.foreign)
			hit(writerAfterSend, alive && !r.foreign && m.foreign)
			hit(writerAfterWriter, alive && r.foreign && m.foreign)
			hit(otherQueueSecond, alive && r.foreign && m.foreign && r.otherQueue != m.otherQueue)
			hit(reuseBeforeExpiry, sends && alive && age > idLifetime-nearExpiry)
			hit(reuseAfterExpiry, sends && !alive && age < idLifetime+nearExpiry)
			hit(reuseAfterPurge, sends && alive && c.surelyPurged(r.simMessage, m.send.from))
			hit(droppedOnLoad, sends && alive && !m.duplicate && len(m.deliveries) == 0 && !c.mayBePurged(m, never))
		}
	}
}
