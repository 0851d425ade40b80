package simulation_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

const (
	// simLateEffect is how long after its response a failed purge or a delayed write may still take effect.
	simLateEffect = time.Minute
	// simResolution is that of the server's write times.
	simResolution = time.Millisecond
	// simLoadWindow is for how long a stored send is a duplicate of an earlier one, by rule 6 of ADR 7.
	simLoadWindow = simWindow - 5*time.Second
)

// These kinds of hits show that the clients of a dedupRun reach the cases that its checks are for.
const (
	hitBeforeExpiry = "reuse an ID just before it expires"
	hitAfterExpiry  = "reuse an ID just after it has expired"
	hitAfterPurge   = "reuse an ID after a purge"
	hitSendSecond   = "send the ID of a Topic API writer"
	hitWriterSecond = "write the ID of a send through the Topic API"
	hitWriterTwice  = "repeat an ID through the Topic API"
	hitOtherQueue   = "repeat an ID through another queue"
)

// storedCopy is a message in the topic of a dedupQueue. One send can have several.
type storedCopy struct {
	*dedupWrite
	position
	id       string
	written  time.Time
	received *ask // the first receive; nil if there was none
}

// dedupScope is what two messages must share to be duplicates.
type dedupScope struct {
	dedupName
	foreign    bool
	partition  int64 // of a foreign message
	otherQueue codec.Stamp
}

// dedupCheck compares the responses of a queue with its topic. It knows nothing of generations, windows or owners.
type dedupCheck struct {
	*dedupQueue
	copies     map[dedupScope][]*storedCopy // by write time
	ofWrite    map[*dedupWrite][]*storedCopy
	violations int
}

func (q *dedupQueue) scopeOf(name dedupName) dedupScope {
	if !q.perGroup {
		name.group = ""
	}
	return dedupScope{dedupName: name}
}

// check verifies the deduplication of a drained queue.
func (q *dedupQueue) check() {
	c := &dedupCheck{dedupQueue: q, copies: make(map[dedupScope][]*storedCopy), ofWrite: make(map[*dedupWrite][]*storedCopy)}
	q.checked = c
	c.readCopies()
	for _, s := range q.sends {
		if s.verdict == done {
			c.checkNotLost(s)
			c.checkResponse(s)
		}
	}
	for scope, copies := range c.copies {
		c.checkDeliveredOnce(copies)
		if scope.foreign {
			c.checkWriterNotLost(copies)
		}
	}
	c.countCases()
}

func (c *dedupCheck) readCopies() {
	byBody := make(map[string]*dedupWrite)
	for _, write := range c.writes {
		byBody[write.body] = write
	}
	for _, p := range c.w.describe(c.path()).Partitions {
		var messages []ydb.Message
		c.w.persist(func(ctx context.Context) error {
			messages = nil
			return ydb.SourceOf(c.w.Server.Conn.Topics(), c.path(), p.ID).Tail(ctx, 0, time.UnixMilli(0), func(m *ydb.Message) { messages = append(messages, *m) })
		})
		for _, m := range messages {
			id := codec.SaltedMessageID("/local", c.path(), c.salt, p.ID, m.Offset)
			stored := &storedCopy{byBody[string(m.Data)], position{p.ID, m.Offset}, id, c.w.h.serverClock.RightTime(m.WriteTime), c.received[id]}
			scope := c.scopeOf(stored.dedupName)
			if stored.foreign {
				scope.foreign = true
				scope.partition = p.ID
			}
			if stored.otherQueue != (codec.Stamp{}) { // Only its copies are duplicates, whatever this queue's scope is.
				scope.otherQueue = stored.otherQueue
				scope.group = stored.group
			}
			c.copies[scope] = append(c.copies[scope], stored)
			c.ofWrite[stored.dedupWrite] = append(c.ofWrite[stored.dedupWrite], stored)
		}
	}
	for _, copies := range c.copies {
		slices.SortStableFunc(copies, func(a, b *storedCopy) int { return a.written.Compare(b.written) })
	}
}

// checkNotLost checks the invariant of ADR 7, which has no exemption. For an acknowledged send s, there is a deliverable
// send with its ID that no purge removed before s began. That is s itself, or it was stored less than simLoadWindow before
// the send that the response names, which was stored or acknowledged less than five minutes before s.
func (c *dedupCheck) checkNotLost(s *dedupWrite) {
	copies := c.copies[c.scopeOf(s.dedupName)]
	for _, link := range copies {
		if link.id != s.messageID || link.written.After(s.to.at) || s.from.at.Sub(c.acknowledgedBy(link)) >= simWindow+simResolution {
			continue
		}

		replaces := func(m *storedCopy) bool {
			return m.precedes(link) && !link.inMarginOf(m) && c.standsFor(m, s)
		}
		if slices.ContainsFunc(copies, replaces) {
			return
		}
	}
	c.wrong(s, "it was acknowledged, and is lost")
}

// checkWriterNotLost checks that only a message of another Topic API writer in its partition replaces such a message.
func (c *dedupCheck) checkWriterNotLost(copies []*storedCopy) {
	for _, stored := range copies {
		replaces := func(m *storedCopy) bool { return m.precedes(stored) && c.standsFor(m, stored.dedupWrite) }
		if stored.verdict == done && !slices.ContainsFunc(copies, replaces) {
			c.wrong(stored.dedupWrite, "it was stored, and is lost")
		}
	}
}

// precedes reports whether m was stored no later than another message, and recently enough to make it a duplicate.
func (m *storedCopy) precedes(other *storedCopy) bool {
	window := simWindow
	if other.otherQueue != (codec.Stamp{}) { // That queue has accepted it as new.
		window = simLoadWindow
	}

	return !m.written.After(other.written) && other.written.Sub(m.written) < window
}

// inMarginOf reports whether m is a send to this queue that was stored too long after another to be dropped on load.
func (m *storedCopy) inMarginOf(first *storedCopy) bool {
	return !m.foreign && m.written.Sub(first.written) >= simLoadWindow
}

// acknowledgedBy returns the latest time at which a gateway can have learned that a copy is stored.
func (c *dedupCheck) acknowledgedBy(m *storedCopy) time.Time {
	if m.prompt() && len(c.ofWrite[m.dedupWrite]) == 1 && !m.written.After(m.to.at) {
		return m.to.at
	}
	return latest(m.written, m.to.at).Add(simLateEffect)
}

// prompt reports whether a request has succeeded too fast for a timeout.
func (a *ask) prompt() bool {
	return a.verdict == done && a.to.at.Sub(a.from.at) < 100*time.Millisecond
}

// standsFor reports whether m was deliverable, and no purge had removed it when s began. A message that was never received
// counts only if a purge can have removed it between the beginning of s and its turn.
func (c *dedupCheck) standsFor(m *storedCopy, s *dedupWrite) bool {
	if slices.ContainsFunc(c.purges, func(p *ask) bool { return p.verdict == done && p.over(s.from) && c.storedBefore(m, p.from) }) {
		return false
	}
	if m.received != nil {
		return true
	}
	turn, passed := c.turnAfter(m.group, s)
	return slices.ContainsFunc(c.purges, func(p *ask) bool {
		return mayActAfter(p, s.from) && !m.written.After(p.to.at) && (!passed || p.from.n < turn.n)
	})
}

func (c *dedupCheck) storedBefore(m *storedCopy, i instant) bool {
	onlyCopy := m.prompt() && len(c.ofWrite[m.dedupWrite]) == 1 && m.messageID == m.id
	return m.written.Add(simResolution).Before(i.at) || onlyCopy && m.over(i)
}

// mayActAfter reports whether a request can have had an effect after an instant.
func mayActAfter(a *ask, i instant) bool {
	if a.verdict == unknown {
		return a.to.at.Add(simLateEffect).After(i.at)
	}
	return a.verdict == done && !a.over(i)
}

// turnAfter returns when a client first received a send of a group that began after s had ended. All messages that the
// group had until then have had their turn.
func (c *dedupCheck) turnAfter(group string, s *dedupWrite) (turn instant, passed bool) {
	for _, later := range c.sends {
		if later.group != group || !s.over(later.from) {
			continue
		}
		for _, m := range c.ofWrite[later] {
			if m.received != nil && (!passed || m.received.to.n < turn.n) {
				turn, passed = m.received.to, true
			}
		}
	}
	return turn, passed
}

// anyBetween reports whether one of the requests can have had an effect between two instants.
func anyBetween(requests []*ask, from, to instant) bool {
	return slices.ContainsFunc(requests, func(a *ask) bool { return mayActAfter(a, from) && a.from.n < to.n })
}

// disturbed reports whether a failover or a lost session can have affected a write. A silent session is found only
// when it is used, which may be long after its fault.
func (c *dedupCheck) disturbed(write *dedupWrite) bool {
	return c.w.h.troubled(write.from.at, write.to.at) || !c.w.graceful && !write.prompt()
}

// mayMissPurge reports whether the gateway that has stored a send may not have known of a recent purge.
func (c *dedupCheck) mayMissPurge(write *dedupWrite) bool {
	return !write.foreign && slices.ContainsFunc(c.purges, func(p *ask) bool {
		recent := p.from.n < write.to.n && write.from.at.Sub(p.to.at) < simWindow
		return recent && (p.verdict == unknown || p.verdict == done && c.disturbed(write))
	})
}

// checkDeliveredOnce checks that no two messages of a scope were delivered that were stored within five minutes.
func (c *dedupCheck) checkDeliveredOnce(copies []*storedCopy) {
	delivered := slices.DeleteFunc(slices.Clone(copies), func(m *storedCopy) bool { return m.received == nil })
	for i, second := range delivered {
		for _, first := range delivered[:i] {
			from := slices.MinFunc([]instant{first.from, second.from}, byOrder)
			to := slices.MaxFunc([]instant{first.received.to, second.received.to}, byOrder)
			disturbed := c.disturbed(first.dedupWrite) || c.disturbed(second.dedupWrite)

			switch {
			case !first.precedes(second):
			case stalledAcrossPurge.covers(anyBetween(c.purges, from, to)): // or the purge has simply cleared the ID
			case missedPurge.covers(c.mayMissPurge(first.dedupWrite) || c.mayMissPurge(second.dedupWrite)):
			case forgottenIDs.covers(anyBetween(c.drops, from, to)):
			case twoGroups.covers(first.group != second.group && first.partition != second.partition && disturbed):
			case lateRetry.covers(second.inMarginOf(first) && disturbed):
			default:
				c.wrong(second.dedupWrite, "it was delivered, although %s was stored %v earlier", first.body, second.written.Sub(first.written))
			}
		}
	}
}

func byOrder(a, b instant) int { return cmp.Compare(a.n, b.n) }

// checkResponse checks that a send got the message ID of a send with its ID, and a retry that of the delivered original.
func (c *dedupCheck) checkResponse(s *dedupWrite) {
	copies := c.copies[c.scopeOf(s.dedupName)]
	if !slices.ContainsFunc(copies, func(m *storedCopy) bool { return m.id == s.messageID }) {
		c.wrong(s, "its message ID belongs to no send with its deduplication ID")
	}
	for _, first := range copies {
		isOriginal := first.received != nil && first.messageID == first.id
		isRetry := first.over(s.from) && s.to.at.Sub(first.written) < simWindow
		switch {
		case !isOriginal || !isRetry || s.messageID == first.id:
		case anyBetween(c.purges, first.from, s.to):
		case forgottenIDs.covers(anyBetween(c.drops, first.from, s.to)):
		case ownMessageID.covers(c.disturbed(first.dedupWrite) || c.disturbed(s)):
		default:
			c.wrong(s, "it did not get the message ID of %s", first.body)
		}
	}
}

// countCases counts the hits of the ways in which IDs were reused.
func (c *dedupCheck) countCases() {
	const near = 2 * time.Second
	count := func(kind string, happened bool) {
		c.w.hit(c.kind(kind), 0)
		if happened {
			c.w.hit(c.kind(kind), 1)
		}
	}
	for i, second := range c.writes {
		for _, first := range c.writes[:i] {
			if first.dedupName != second.dedupName || len(c.ofWrite[first]) == 0 || second.verdict != done {
				continue
			}
			age := second.from.at.Sub(c.ofWrite[first][0].written)
			purged := anyBetween(c.purges, first.to, second.from)
			sends := !first.foreign && !second.foreign
			alive := age < simWindow && !purged
			count(hitBeforeExpiry, sends && alive && age > simWindow-near)
			count(hitAfterExpiry, sends && !purged && age >= simWindow && age < simWindow+near)
			count(hitAfterPurge, sends && purged && age < simWindow)
			count(hitSendSecond, alive && first.foreign && !second.foreign)
			count(hitWriterSecond, alive && !first.foreign && second.foreign)
			count(hitWriterTwice, alive && first.foreign && second.foreign)
			count(hitOtherQueue, alive && first.foreign && second.foreign && first.otherQueue != second.otherQueue)
		}
	}
}

// wrong reports the first few violations, because one cause may have many.
func (c *dedupCheck) wrong(write *dedupWrite, format string, args ...any) {
	const maxReported = 3
	c.violations++
	if c.violations <= maxReported {
		c.w.T.Errorf("%s with the ID %s in %s: %s%s", write.body, write.id, c.name, fmt.Sprintf(format, args...), c.story(write.id))
	}
}

// story returns the events of an ID, with the purges and the faults around them.
func (c *dedupCheck) story(id string) string {
	var lines []note
	add := func(a *ask, what, result string) {
		lines = append(lines, note{a.from, a.at + "> " + what}, note{a.to, fmt.Sprintf("%s< %s: %s %s", a.at, what, a.verdict, result)})
	}
	for _, write := range c.writes {
		if write.id != id {
			continue
		}
		result := fmt.Sprintf("%.8s", write.messageID)
		for _, m := range c.ofWrite[write] {
			result += fmt.Sprintf("; stored as %.8s at %d/%d at %.3f", m.id, m.partition, m.offset, m.written.Sub(c.w.h.began).Seconds())
			if m.received != nil {
				lines = append(lines, note{m.received.to, fmt.Sprintf("%s< receive %s as %.8s", m.received.at, write.body, m.id)})
			}
		}
		add(&write.ask, fmt.Sprintf("write %s in %s", write.body, write.group), result)
	}
	events := slices.Clone(lines)
	for _, p := range c.purges {
		add(p, "purge", "")
	}
	for _, d := range c.drops {
		add(d, "drop the journal", "")
	}
	for _, n := range c.w.h.notes {
		if slices.ContainsFunc(events, func(e note) bool { return e.at.Sub(n.at).Abs() < simOverdue }) {
			lines = append(lines, n)
		}
	}
	return c.w.h.format(lines)
}

// completeHistory returns the requests to all queues with the faults, and where the writes were stored.
func (r *dedupRun) completeHistory() string {
	r.h.mu.Lock()
	lines := slices.Clone(r.h.notes)
	r.h.mu.Unlock()
	for _, q := range r.fifos {
		lines = append(lines, q.notes()...)
	}
	return r.h.format(lines)
}

func (q *dedupQueue) notes() (lines []note) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, write := range q.writes {
		text := fmt.Sprintf("write %s to %s in %s with the ID %s as %.8s", write.body, q.name, write.group, write.id, write.messageID)
		if q.checked != nil {
			for _, m := range q.checked.ofWrite[write] {
				text += fmt.Sprintf("; stored as %.8s at %d/%d at %.3f", m.id, m.partition, m.offset, m.written.Sub(q.w.h.began).Seconds())
			}
		}
		lines = append(lines, write.notes(text)...)
	}
	for id, receive := range q.received {
		lines = append(lines, receive.notes(fmt.Sprintf("receive %.8s from %s", id, q.name))...)
	}
	for _, purge := range q.purges {
		lines = append(lines, purge.notes("purge "+q.name)...)
	}
	for _, drop := range q.drops {
		lines = append(lines, drop.notes("drop the journal of "+q.name)...)
	}
	return lines
}
