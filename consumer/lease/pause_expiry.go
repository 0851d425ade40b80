package lease

import (
	"cmp"
	"maps"
)

// A message that always fails could pause until it expires, and in a FIFO group its successors would expire with it. Under a
// redrive policy, it becomes a dead letter instead:
//
//  1. In the last quarter of its retention, a pause counts as a receive. The queue cannot tell a bad message from an outage,
//     so that begins only when the message has been pausing there for some time (patience).
//  2. A long outage must not cost that time again for each message of a group. So pauses also count once no message has been
//     deleted for three times as long.
//  3. Shortly before it expires, a message that has paused gets no further receive, whatever its count (pausedTooLong). That
//     covers a high maxReceiveCount, slow clients, and restarts that keep rule 1 from taking effect.
//  4. No pause takes more than an eighth of the time that is left.
//  5. The bad messages of a FIFO group use up their patience one after another, and deletes between them keep rule 2 from
//     applying. So a group gets no more patience once that has cost it a sixteenth of the retention (groupDelay).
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
	// groups has the FIFO groups in which pauses have counted. Its obsolete entries were last removed at the time pruned.
	groups map[Hash]groupDelay
	pruned int64
}

// groupDelay is how long a FIFO group has waited for pauses to count. It is obsolete after a quarter of the retention.
type groupDelay struct {
	total int64 // ms
	at    int64 // when total last grew
}

// guardsExpiry reports whether messages can both expire and become dead letters.
func (m *Machine) guardsExpiry() bool { return m.cfg.MaxReceives > 0 && m.cfg.Retention > 0 }

// timeLeft returns the ms from the given time until a loaded message expires.
func (m *Machine) timeLeft(ref uint32, from int64) int64 {
	return m.expiresAt(m.window.at(ref).sent()) - from
}

func (m *Machine) longestPause(ref uint32) int64 { return max(m.timeLeft(ref, m.now)/8, 1) }

// noteLatePause records that a message was pausing at the given time, if that is in the last quarter of its retention. It
// returns the first such time, or 0.
func (m *Machine) noteLatePause(ref uint32, at int64) (since int64) {
	if m.timeLeft(ref, at) > m.cfg.Retention/4 {
		return 0
	}

	if m.late.since == nil {
		m.late.since = make(map[int64]int64)
	}
	offset := m.window.offset(ref)
	m.late.since[offset] = cmp.Or(m.late.since[offset], at)
	return m.late.since[offset]
}

// pauseCounts records a pause that begins now, and reports whether it counts as a receive.
func (m *Machine) pauseCounts(ref uint32) bool {
	since := m.noteLatePause(ref, m.now)
	if since == 0 {
		return false
	}
	m.late.sinceDelete = cmp.Or(m.late.sinceDelete, m.now)
	if m.followsInGroup(ref) {
		return false
	}

	patience := min(maxPatience, m.cfg.Retention/32)
	counts := m.now-since >= patience || m.now-m.late.sinceDelete >= 3*patience
	if !m.cfg.FIFO {
		return counts
	}

	group := m.groups.all[m.window.at(ref).group].hash
	delay := m.late.groups[group]
	if m.isObsolete(delay) {
		delay = groupDelay{}
	}
	counts = counts || delay.total >= m.cfg.Retention/16
	if counts && m.now-delay.at >= patience { // The messages of a batch have waited together.
		m.setGroupDelay(group, groupDelay{total: delay.total + patience, at: m.now})
	}
	return counts
}

func (m *Machine) isObsolete(delay groupDelay) bool { return m.now-delay.at > m.cfg.Retention/4 }

func (m *Machine) setGroupDelay(group Hash, delay groupDelay) {
	if m.late.groups == nil {
		m.late.groups = make(map[Hash]groupDelay)
	}
	m.late.groups[group] = delay

	if m.now-m.late.pruned >= maxPatience {
		m.late.pruned = m.now
		maps.DeleteFunc(m.late.groups, func(_ Hash, d groupDelay) bool { return m.isObsolete(d) })
	}
}

func (m *Machine) followsInGroup(ref uint32) bool { return m.cfg.FIFO && m.waitsInGroup(ref) }

// pausedTooLong reports whether a message has paused, and is about to expire.
func (m *Machine) pausedTooLong(ref uint32) bool {
	isSuspect := m.nodes.nodes[m.window.at(ref).node].flags&nodeSuspect != 0
	return isSuspect && m.guardsExpiry() && m.timeLeft(ref, m.now) <= min(maxLastCall, m.cfg.Retention/8)
}
