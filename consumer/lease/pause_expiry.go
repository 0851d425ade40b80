package lease

import "cmp"

// A message that always fails could pause until it expires, and in a FIFO group its successors would expire with it.
// Under a redrive policy, it becomes a dead letter instead:
//
//  1. In the last quarter of its retention, a pause counts as a receive. The queue cannot tell a bad message from an
//     outage, so that begins only when the message has been pausing there for some time (patience).
//  2. A long outage must not cost that time again for each message of a group. So pauses also count once no message has
//     been deleted for three times as long.
//  3. Shortly before it expires, a message that has paused gets no further receive, whatever its count (pausedTooLong).
//     That covers a high maxReceiveCount, slow clients, and restarts that keep rule 1 from taking effect.
//  4. No pause takes more than an eighth of the time that is left.
//  5. The bad messages of a FIFO group use up their patience one after another, and deletes between them keep rule 2
//     from applying. So a group gets no more patience once that has delayed it by a third of the time that is left
//     (groupDelay). A fixed allowance would be too long after a late start, and each restart would renew it.
//
// A message behind another of its FIFO group has probably paused only because that one has failed. Such a pause never
// counts, and does not make rule 3 apply.

const (
	// maxPatience lets an outage of a quarter of an hour pass without a counted pause, in ms.
	maxPatience = 20 * 60 * 1000
	// maxLastCall bounds the time of rule 3, in ms. It is short, because any outage makes dead letters in that time.
	maxLastCall = 10 * 60 * 1000
)

// latePauses records the pauses in the last quarter of the retention. It is not durable.
type latePauses struct {
	// since has the time of each message's first such pause, by offset.
	since map[int64]int64
	// sinceDelete is the time of the first such pause after the last delete, or 0.
	sinceDelete int64
	// groups has the FIFO groups in which pauses have counted, for as long as they have messages.
	groups map[Hash]groupDelay
}

// groupDelay is how long a FIFO group has waited for pauses to count.
type groupDelay struct {
	total int64 // ms
	at    int64 // when total last grew
}

// expiryGuard applies the rules to one loaded message.
type expiryGuard struct {
	m   *Machine
	ref uint32
}

// applies reports whether the message can both expire and become a dead letter.
func (g expiryGuard) applies() bool { return g.m.cfg.MaxReceives > 0 && g.m.cfg.Retention > 0 }

// timeLeft returns the ms from the given time until the message expires.
func (g expiryGuard) timeLeft(from int64) int64 {
	return g.m.expiresAt(g.m.window.at(g.ref).sent()) - from
}

func (g expiryGuard) longestPause() int64 { return max(g.timeLeft(g.m.now)/8, 1) }

// notePause records that the message was pausing at the given time, if that is in the last quarter of its retention. It
// returns the first such time, or 0.
func (g expiryGuard) notePause(at int64) (since int64) {
	if g.timeLeft(at) > g.m.cfg.Retention/4 {
		return 0
	}

	late := &g.m.late
	if late.since == nil {
		late.since = make(map[int64]int64)
	}
	offset := g.m.window.offset(g.ref)
	late.since[offset] = cmp.Or(late.since[offset], at)
	return late.since[offset]
}

// pauseCounts records a pause that begins now, and reports whether it counts as a receive.
func (g expiryGuard) pauseCounts() bool {
	m := g.m
	since := g.notePause(m.now)
	if since == 0 {
		return false
	}
	m.late.sinceDelete = cmp.Or(m.late.sinceDelete, m.now)
	if g.followsInGroup() {
		return false
	}

	patience := min(maxPatience, m.cfg.Retention/32)
	counts := m.now-since >= patience || m.now-m.late.sinceDelete >= 3*patience
	if !m.cfg.FIFO {
		return counts
	}

	group := m.groups.all[m.window.at(g.ref).group].hash
	delay := g.shareOf(m.late.groups[group])
	counts = counts || delay.total > g.timeLeft(m.now)/3
	if counts && m.now-delay.at >= patience { // The messages of a batch have waited together.
		if m.late.groups == nil {
			m.late.groups = make(map[Hash]groupDelay)
		}
		m.late.groups[group] = groupDelay{total: delay.total + patience, at: m.now}
	}
	return counts
}

// shareOf returns the part of its group's delay that has held the message up in the last quarter of its retention.
func (g expiryGuard) shareOf(delay groupDelay) groupDelay {
	quarterBegan := g.m.now + g.timeLeft(g.m.now) - g.m.cfg.Retention/4
	delay.total = min(delay.total, max(delay.at-quarterBegan, 0))
	return delay
}

func (g expiryGuard) followsInGroup() bool { return g.m.cfg.FIFO && g.m.waitsInGroup(g.ref) }

// pausedTooLong reports whether the message has paused, and is about to expire.
func (g expiryGuard) pausedTooLong() bool {
	m := g.m
	isSuspect := m.nodes.nodes[m.window.at(g.ref).node].flags&nodeSuspect != 0
	return isSuspect && g.applies() && g.timeLeft(m.now) <= min(maxLastCall, m.cfg.Retention/8)
}
