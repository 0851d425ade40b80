package consumer_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsgate/topicd"
)

// namedEarly is the hit that shows that a seed has disabled the frontier rule.
const namedEarly = "name a partition with an unfinished ancestor"

// simCommit is a change of a committed offset, as the server applied it.
type simCommit struct {
	moment
	topicd.CommitEvent
}

// simSession is a read session with a consumer, as the server accepted it.
type simSession struct {
	moment
	topicd.ReadSessionEvent
}

// observeCommits records the commits and the read sessions of the server that is about to start. It leaves
// out the offset of a journal, which only permits trimming: a lower one keeps more records.
func (w *world) observeCommits() {
	h := w.h
	w.control.OnCommit(func(e topicd.CommitEvent) {
		if strings.HasPrefix(e.Path, stateRoot) {
			return
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.commits = append(h.commits, simCommit{h.now(), e})
	})
	w.control.OnReadSession(func(e topicd.ReadSessionEvent) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.sessions = append(h.sessions, simSession{h.now(), e})
	})
}

// committedOffsets returns the committed offsets of a queue, by partition. Unlike a description, it is not
// affected by faults and does not use them up.
func (h *history) committedOffsets(q *simQueue) map[int64]int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	offsets := make(map[int64]int64)
	for _, c := range h.commits {
		if c.Topic == q.identity {
			offsets[c.Partition] = c.New
		}
	}
	return offsets
}

// topicPartition is a partition of one incarnation of a topic.
type topicPartition struct {
	topic topicd.TopicIdentity
	id    int64
}

// commits checks every commit and read session that the server has seen. No gateway may be running.
func (c *check) commits() {
	c.commitsAdvance()
	c.commitsAreFinished()
	c.sessionsNameFrontier()
}

// violationAt reports a violation that concerns no particular message.
func (c *check) violationAt(invariant string, at moment, format string, args ...any) {
	c.violation(invariant, []*simMessage{{}}, "at %.3fs, %s", at.at.Sub(c.h.began).Seconds(), fmt.Sprintf(format, args...))
}

// commitsAdvance checks I19: no offset decreases, and no commit changes another partition. A crash may undo
// a commit that was not yet durable, but that is not reported as a change.
func (c *check) commitsAdvance() {
	for _, commit := range c.h.commits {
		if commit.New < commit.Old {
			c.violationAt("I19 commit order", commit.moment, "partition %d of %s went from %d back to %d", commit.Partition, commit.Path, commit.Old, commit.New)
			return
		}
		if commit.Partition != commit.Requested {
			c.violationAt("I19 commit scope", commit.moment, "a commit on partition %d of %s moved partition %d from %d to %d",
				commit.Requested, commit.Path, commit.Partition, commit.Old, commit.New)
			return
		}
	}
}

// commitsAreFinished checks I10: every message below a committed offset is durably finished.
func (c *check) commitsAreFinished() {
	ids := make(map[string][]*simMessage)
	uncommitted := make(map[topicPartition][]*simMessage)
	for _, m := range c.h.order {
		if m.queue.fifo {
			ids[m.id()] = append(ids[m.id()], m)
		}
		if m.placed && m.incarnationKnown() {
			of := topicPartition{m.queue.identity, m.at.partition}
			uncommitted[of] = append(uncommitted[of], m)
		}
	}
	for _, list := range uncommitted {
		slices.SortFunc(list, func(a, b *simMessage) int { return cmp.Compare(a.at.offset, b.at.offset) })
	}
	for _, commit := range c.h.commits {
		of := topicPartition{commit.Topic, commit.Partition}
		for len(uncommitted[of]) > 0 && uncommitted[of][0].at.offset < commit.New {
			m := uncommitted[of][0]
			uncommitted[of] = uncommitted[of][1:]
			if !c.mayBeFinished(m, commit.moment, ids) {
				c.violation("I10 commit", []*simMessage{m}, "offset %d of partition %d was committed at %.3fs, but %.40s was not durably finished",
					commit.New, commit.Partition, commit.at.Sub(c.h.began).Seconds(), m.body)
				return
			}
		}
	}
}

// incarnationKnown reports whether the message is certainly in the topic of m.queue. One that was sent while
// its queue was being recreated may be in the next topic, which only a delivery shows.
func (m *simMessage) incarnationKnown() bool {
	return !m.queue.deleted.Load() || len(m.deliveries) > 0 || m.send.over(m.queue.dropped)
}

// mayBeFinished reports whether a message may have been durably finished at a moment.
func (c *check) mayBeFinished(m *simMessage, at moment, ids map[string][]*simMessage) bool {
	journal := m.queue.journalName(m.at.partition)
	journaled := func(r *request) bool { return r.verdict != refused && c.h.appendedBetween(journal, r.from, at) }
	for _, d := range m.deliveries {
		if slices.ContainsFunc(d.deletes, journaled) {
			return true
		}
	}
	return c.mayBePurged(m, at) || c.mayBeExpired(m, at) || c.mayBeInDeadLetters(m, at) || m.queue.fifo && m.mayBeRepeated(ids)
}

// mayBeInDeadLetters reports whether a message may have been written to its dead-letter topic before a moment.
func (c *check) mayBeInDeadLetters(m *simMessage, at moment) bool {
	if slices.ContainsFunc(m.dead, func(d simDead) bool { return !d.written.After(at.at) }) {
		return true
	}
	// The dead letters of a topic that was dropped are not all known.
	end := moment{c.h.moments + 1, time.Now()}
	return c.mayBeInDroppedTarget(m, end)
}

// sessionsNameFrontier checks I20: every read session names its partitions, and none of them has an
// unfinished ancestor. A session that names none is given all partitions.
func (c *check) sessionsNameFrontier() {
	for _, s := range c.h.sessions {
		if len(s.Partitions) == 0 {
			c.violationAt("I20 frontier", s.moment, "%s named no partition of %s", s.Reader, s.Path)
			return
		}
		i := slices.IndexFunc(s.Partitions, func(p topicd.NamedPartition) bool { return p.AncestorUnfinished })
		if i < 0 {
			continue
		}
		if c.w.plan.namesAll {
			c.w.hits.Add(namedEarly, 1)
			continue
		}
		c.violationAt("I20 frontier", s.moment, "%s named partition %d of %s, which has an unfinished ancestor", s.Reader, s.Partitions[i].ID, s.Path)
		return
	}
}
