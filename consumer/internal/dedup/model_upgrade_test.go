package dedup_test

import (
	"math"
	"slices"
	"time"
)

// This file has the model's rules below format level 6, where a purge clears keys by marks. A gateway of release 0.5
// writes every send and purges in one step, because only its effect on newer gateways is of interest.

// keysExpiredAfter is the age from which a purge by marks ignores a message.
const keysExpiredAfter = 6 * time.Minute

// advanceUpgrade replaces an old gateway, or raises the level if none is left.
func (w *world) advanceUpgrade(*shard) {
	if id := slices.IndexFunc(w.gateways, func(g *gateway) bool { return g.old }); id >= 0 {
		w.replace(id, false)
		return
	}
	if w.catalog.stamps || w.has(fixedLevel) || w.chance(50) {
		return
	}
	w.logf("the level rises to 6")
	w.catalog.stamps = true
	if !w.has(staleLevels) {
		for _, g := range w.gateways {
			g.catchUp()
		}
	}
}

// byMarks is the purge of a new gateway. It is rejected while a key is alive. If the level is fixed, the marks of the
// active partitions are trusted instead.
func (p *shardPurge) byMarks(owned []*partition) step {
	q := p.q
	var marked []*partition
	for _, part := range q.shard.partitions {
		if q.has(fixedLevel) && !part.split && q.status[part.id] == serving {
			marked = append(marked, part)
			continue
		}
		end := len(part.log)
		if q.mutation == describedEndsChecked {
			end = p.ends[part.id]
		}
		if end > 0 && q.clock()-part.log[end-1].stored < keysExpiredAfter {
			return nil
		}
	}
	mark := func(part *partition) bool {
		if slices.Contains(marked, part) && q.hasSeenEnd(part) {
			return false
		}
		return p.mark(part)
	}
	stillActive := func() bool {
		return !slices.ContainsFunc(marked, func(part *partition) bool { return part.split })
	}
	return p.each(owned, mark, then(stillActive, p.succeed))
}

// hasSeenEnd reports whether the gateway knows that a partition has split and is fully loaded.
func (q *shardQueue) hasSeenEnd(p *partition) bool {
	knowsChild := func(c *partition) bool { return c.parent == p && (q.status[c.id] != unassigned || c.finished()) }
	return p.journal.cursor == len(p.log) && slices.ContainsFunc(q.shard.partitions, knowsChild)
}

// asOldGateway is the purge of release 0.5. It marks every unfinished partition or none.
func (p *shardPurge) asOldGateway() step {
	q := p.q
	owned, ok := q.allOwned()
	if !ok || !q.has(oldPurges) || len(q.shard.partitions) > p.partitions || slices.Contains(q.status[:], broken) {
		return nil
	}
	for _, part := range owned {
		if !q.appendTo(part) {
			return nil
		}
	}
	for _, part := range owned {
		p.mark(part)
	}
	return p.succeed()
}

// mark removes the messages of a partition, and clears their keys and all keys of its ancestors.
func (p *shardPurge) mark(part *partition) bool {
	if !p.remove(part) {
		return false
	}
	j := &part.journal
	j.marks[part.id] = j.purged
	for a := part.parent; a != nil; a = a.parent {
		j.marks[a.id] = math.MaxInt
	}
	j.witnesses = withoutMarked(j.witnesses, &j.marks)
	own := j.marks
	if p.q.mutation != markOnlyBelowTheEnd {
		own[part.id] = j.cursor
	}
	if p.q.mutation != windowIgnoresMarks {
		p.q.window.marks.raise(&own)
	}
	return true
}

// noteMarks passes the marks of a journal to the window, while keys have generation 0. A new mark suspends a window that
// sends have used.
func (q *shardQueue) noteMarks(marks *offsets) {
	if q.generation > 0 || q.mutation == windowIgnoresMarks {
		return
	}
	before := q.window.marks
	q.window.marks.raise(marks)
	if q.window.marks != before && q.window.used && q.mutation != windowNotSuspended {
		q.window.suspendedUntil = q.clock() + 2*fiveMinutes
	}
}

// noteLostMarks takes the finished messages of a partition without a journal, and those of its ancestors, for purged.
func (q *shardQueue) noteLostMarks(p *partition) {
	if !q.beganWithMarks || q.generation > 0 || q.mutation == lostMarksIgnored {
		return
	}
	var marks offsets
	for a := p; a != nil; a = a.parent {
		marks[a.id] = a.committed
	}
	q.window.marks.raise(&marks)
}

// counts reports whether the window may respond with a message.
func (q *shardQueue) counts(m *message) bool {
	suspended := q.generation == 0 && q.clock() < q.window.suspendedUntil
	return !suspended && !m.below(&q.window.marks)
}

// adoptMarks passes the window's marks of its ancestors to a partition.
func (q *shardQueue) adoptMarks(p *partition) {
	j := &p.journal
	for a := p.parent; a != nil; a = a.parent {
		if mark := q.window.marks[a.id]; mark > j.marks[a.id] {
			j.marks[a.id] = mark
			j.witnesses = withoutMarked(j.witnesses, &j.marks)
		}
	}
}

func withoutMarked(witnesses []*message, marks *offsets) []*message {
	return slices.DeleteFunc(slices.Clone(witnesses), func(m *message) bool { return m.below(marks) })
}
