package dedup_test

import (
	"fmt"
	"slices"
	"time"
)

// This file has the model's checks. They read only the history, and know nothing of keys, windows or journals.

// history is what happened in a schedule.
type history struct {
	sends    []*clientSend
	messages []*message // in the order in which they were stored
	purges   []*shardPurge
}

// A harm returns a description of its first occurrence in a finished schedule, or "".
type harm func(*world) string

// loss is a violation of the invariant, or the loss of a message that is no send to the queue.
//
// The invariant: for every acknowledged send s there is a deliverable message with its ID that no purge removed before
// s began. That message is s itself, or was stored less than five minutes before a send that was stored or
// acknowledged less than five minutes before s.
//
// The last five minutes are those of the responding gateway's clock. If that is behind the server's, an entry that
// counts from a write time lasts longer by the difference. A write that outlives its request counts as acknowledged
// when its gateway learns its position.
func loss(w *world) string {
	for _, s := range w.history.sends {
		if s.acknowledged != 0 && !w.history.covers(s, max(0, -s.q.skew)) {
			return fmt.Sprintf("send %d is lost", s.number)
		}
	}
	for _, m := range w.history.messages {
		if m.send == nil && m.dropped != 0 && !repeatsOtherMessage(m) {
			return fmt.Sprintf("%v of another writer is lost", m)
		}
	}
	return ""
}

// lossByServerClock is a violation of the invariant without the allowance for clock skew.
func lossByServerClock(w *world) string {
	for _, s := range w.history.sends {
		if s.acknowledged != 0 && !w.history.covers(s, 0) {
			return fmt.Sprintf("send %d is a duplicate for too long", s.number)
		}
	}
	return ""
}

// covers reports whether the invariant holds for s. Only sends count, and none that was stored after the response.
func (h *history) covers(s *clientSend, skew time.Duration) bool {
	if s.own != nil && s.own.dropped == 0 {
		return true
	}
	counts := func(m *message) bool {
		return m.send != nil && m.send.q.shard == s.q.shard && m.stored < s.acknowledged
	}
	for _, link := range h.messages {
		recent := s.began-link.stored < fiveMinutes+skew || s.began-link.confirmed < fiveMinutes
		if !counts(link) || !recent {
			continue
		}
		for _, m := range h.messages {
			deliverable := m.dropped == 0 && (m.purged == 0 || m.purged > s.began)
			if counts(m) && deliverable && m.stored <= link.stored && link.stored-m.stored < fiveMinutes {
				return true
			}
		}
	}
	return false
}

// repeatsOtherMessage reports whether such a message had an unpurged original in its partition. That is a copy of the same
// send to another queue, or else a Topic API writer's message with the ID that its own writer has set.
func repeatsOtherMessage(m *message) bool {
	return slices.ContainsFunc(m.partition.log[:m.offset], func(first *message) bool {
		deliverable := first.dropped == 0 && (first.purged == 0 || first.purged > m.stored)
		same := first.send == nil && first.other == m.other && first.ownID == m.ownID
		return same && deliverable && m.stored-first.stored < fiveMinutes
	})
}

// duplicate is the delivery of two sends that were stored within five minutes, with no purge in between.
func duplicate(w *world) string {
	var last [maxShards]*message
	for _, m := range w.history.messages {
		if m.send == nil || m.dropped != 0 {
			continue
		}
		s := m.send.q.shard
		first := last[s.id]
		last[s.id] = m
		if first != nil && m.stored-first.stored < fiveMinutes && !w.history.purgedBetween(first, m) {
			return fmt.Sprintf("%v and %v are both delivered", first, m)
		}
	}
	return ""
}

// purgedBetween reports whether a purge was in progress at some time between the sends of two messages.
func (h *history) purgedBetween(first, second *message) bool {
	from := min(first.send.began, second.send.began)
	return slices.ContainsFunc(h.purges, func(p *shardPurge) bool {
		overlaps := p.began < second.stored && (p.ended == 0 || p.ended > from)
		return p.q.shard == first.send.q.shard && overlaps
	})
}

// secondMessageID is a response that names a message which is dropped in favor of an earlier one.
func secondMessageID(w *world) string {
	for _, s := range w.history.sends {
		if s.response != nil && s.response.dropped != 0 {
			return fmt.Sprintf("send %d got the MessageId of a dropped copy", s.number)
		}
	}
	return ""
}
