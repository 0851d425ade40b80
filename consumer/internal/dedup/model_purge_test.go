package dedup_test

import "time"

// This file has the model's rules for a purge.

// shardPurge is one attempt to purge a shard.
type shardPurge struct {
	q          *shardQueue
	ends       offsets
	partitions int // how many there were when the ends were described
	removed    [maxPartitions]bool

	began, ended time.Duration // ended is 0 unless it has succeeded
}

// beginPurge describes the ends of all shards. Each shard is then purged on its own.
func (w *world) beginPurge(*shard) {
	w.logf("a purge describes the ends")
	var described []shardPurge
	for _, s := range w.shards {
		described = append(described, shardPurge{ends: s.ends(), partitions: len(s.partitions), began: w.now})
	}
	for i, s := range w.shards {
		attempt := func() step {
			p := described[i]
			p.q = w.route(s)
			w.history.purges = append(w.history.purges, &p)
			return p.begin()
		}
		if w.chance(w.pauses) {
			w.paused = append(w.paused, attempt)
		} else {
			w.run(attempt)
		}
		if w.has(failedPurges) && w.chance(20) {
			w.paused = append(w.paused, attempt)
		}
	}
}

func (p *shardPurge) begin() step {
	q := p.q
	if _, ok := q.allOwned(); !ok || len(q.shard.partitions) > p.partitions {
		return nil
	}
	if q.mutation == onlyFirstShardRaised && q.shard.id > 0 {
		return p.fence
	}
	return p.raise
}

// allOwned describes the topic. It returns the partitions that the gateway serves, and whether those are all that have
// messages or can get some. An empty partition with a corrupt journal is not needed.
func (q *shardQueue) allOwned() (owned []*partition, ok bool) {
	for _, p := range q.shard.partitions {
		switch {
		case q.status[p.id] == serving:
			owned = append(owned, p)
		case p.finished():
		case q.status[p.id] != broken || p.committed < len(p.log):
			return nil, false
		}
	}
	return owned, q.complete()
}

// raise reads the generation, and then appends a record that raises it unless another record has done so.
func (p *shardPurge) raise() step {
	q := p.q
	q.catchUp()
	after := q.view.generations[q.shard.id]
	return func() step {
		if current := &q.catalog.generations[q.shard.id]; *current == after {
			*current = max(after+1, q.now)
			q.logf("%v: raises the generation to %v", q, *current)
		}
		return p.unlessFailed(p.adopt)
	}
}

func (p *shardPurge) adopt() step {
	p.q.catchUp()
	p.q.adoptGeneration()
	return p.unlessFailed(p.fence)
}

// fence describes the topic again, and appends to every journal before anything is removed.
func (p *shardPurge) fence() step {
	q := p.q
	owned, ok := q.allOwned()
	if !ok && q.mutation != purgeWithoutFence {
		return nil
	}
	if q.mutation == endsAfterRaise {
		p.ends = q.shard.ends()
	}
	remove := p.each(owned, p.remove, p.succeed)
	if q.mutation == purgeWithoutFence {
		return remove
	}
	return p.each(owned, q.appendTo, remove)
}

// each returns steps that call do for the partitions in any order, and then continue with last.
func (p *shardPurge) each(partitions []*partition, do func(*partition) bool, last step) step {
	next := last
	for _, i := range p.q.rand.Perm(len(partitions)) {
		next = then(func() bool { return !p.fails() && do(partitions[i]) }, next)
	}
	return next
}

func (p *shardPurge) fails() bool { return p.q.has(failedPurges) && p.q.chance(8) }

func (p *shardPurge) unlessFailed(next step) step {
	if p.fails() {
		return nil
	}
	return next
}

// remove removes the messages of a partition below its end. It leaves the keys of sends alone, so only the generation
// clears them.
func (p *shardPurge) remove(part *partition) bool {
	if !p.q.appendTo(part) {
		return false
	}
	end := p.ends[part.id]
	p.q.logf("%v: purges partition %d below %d", p.q, part.id, end)
	part.journal.purged = max(part.journal.purged, end)
	part.journal.cursor = max(part.journal.cursor, end)
	p.removed[part.id] = true
	p.notePurged(part.log[:end])
	return true
}

// succeed responds. The messages of partitions that it has skipped count as purged too, because a purge clears their IDs.
func (p *shardPurge) succeed() step {
	p.q.logf("%v: the purge succeeds", p.q)
	p.ended = p.q.now
	for _, part := range p.q.shard.partitions {
		if !p.removed[part.id] {
			p.notePurged(part.log[:p.ends[part.id]])
		}
	}
	return nil
}

func (p *shardPurge) notePurged(messages []*message) {
	for _, m := range messages {
		if m.purged == 0 {
			m.purged = p.q.now
		}
	}
}
