package dedup_test

import (
	"fmt"
	"slices"
	"time"
)

// This file has the model's gateways, and the rules for opening a partition and loading a message.

type gateway struct {
	*world
	id      int
	stopped bool
	skew    time.Duration // of its clock against the server's
	view    catalogState
	queues  []*shardQueue // by shard
}

// shardQueue is a gateway's memory of one shard. It outlasts the epochs of the partitions.
type shardQueue struct {
	*gateway
	shard      *shard
	generation generation
	status     [maxPartitions]partitionStatus
	epochs     [maxPartitions]int
	described  int // how many partitions it knows
	window     modelWindow
}

type partitionStatus int

const (
	unassigned partitionStatus = iota // the gateway does not know the partition, or knows that it is finished
	missing                           // from the window, so sends wait
	serving                           // as far as the gateway knows
	broken                            // its journal was corrupt
	failing                           // it could not be opened, and sends no longer wait for it
)

func (w *world) newGateway(id int) *gateway {
	g := &gateway{world: w, id: id, view: w.catalog}
	if w.has(wildClocks) {
		g.skew = w.within(largeSkew)
	} else if w.has(skewedClocks) {
		g.skew = w.within(smallSkew)
	}
	for _, s := range w.shards {
		q := &shardQueue{gateway: g, shard: s}
		q.status[0] = missing
		g.queues = append(g.queues, q)
	}
	return g
}

func (q *shardQueue) String() string {
	return fmt.Sprintf("shard %d, gateway %d", q.shard.id, q.id)
}

func (g *gateway) clock() time.Duration { return g.now + g.skew }

func (g *gateway) catchUp() { g.view = g.catalog }

// adoptGeneration takes the generation from the gateway's copy of the catalog.
func (q *shardQueue) adoptGeneration() {
	q.generation = max(q.generation, q.view.generations[q.shard.id])
}

func (w *world) owner(s *shard) *shardQueue { return w.gateways[s.home].queues[s.id] }

// route returns who handles a request: the owner, or sometimes another gateway that takes itself for the owner.
func (w *world) route(s *shard) *shardQueue {
	if q := pick(w, w.gateways).queues[s.id]; q.complete() && w.chance(80) {
		return q
	}
	return w.owner(s)
}

func (w *world) failOver(s *shard) {
	s.home = w.rand.IntN(gatewayCount)
	w.run(w.owner(s).open)
}

// restart stops a shard's owner, and starts another gateway in its place. Its writes in flight can still be stored.
func (w *world) restart(of *shard) {
	id := of.home
	w.logf("gateway %d restarts", id)
	w.gateways[id].stopped = true
	w.gateways[id] = w.newGateway(id)
	for _, s := range w.shards {
		if s.home == id {
			w.run(w.owner(s).open)
		}
	}
}

// open describes the topic, and opens the unfinished partitions that the gateway does not serve.
func (q *shardQueue) open() step {
	q.described = len(q.shard.partitions)
	for _, p := range q.shard.partitions {
		if p.finished() {
			q.status[p.id] = unassigned
		} else if q.status[p.id] != serving {
			q.status[p.id] = missing
		}
	}
	return q.fenceNext
}

func (q *shardQueue) fenceNext() step {
	id := slices.Index(q.status[:], missing)
	if id < 0 || q.stopped {
		return nil
	}
	p := q.shard.partitions[id]
	p.journal.epoch++
	epoch := p.journal.epoch
	recovered := p.journal
	q.logf("%v: fences partition %d", q, id)
	return func() step { return q.serve(p, epoch, &recovered) }
}

// serve follows the fence. It reads the catalog, and adds the partition to the window.
func (q *shardQueue) serve(p *partition, epoch int, recovered *journalState) step {
	if q.status[p.id] != missing || epoch < q.epochs[p.id] {
		return nil
	}
	if q.has(slowReads) && q.chance(10) {
		q.giveUp(p)
		return q.fenceNext
	}
	if q.mutation != openWithoutCatchUp {
		q.catchUp()
	}
	q.adoptGeneration()
	q.epochs[p.id] = epoch
	q.status[p.id] = serving
	if recovered.corrupt {
		q.status[p.id] = broken
		recovered = &journalState{cursor: p.committed}
	}
	if q.mutation != windowNotRebuilt {
		q.rememberAll(recovered.witnesses)
		if !q.has(slowReads) || q.chance(50) {
			q.rememberAll(p.log[recovered.cursor:])
		}
	}
	if !recovered.inherited && q.canInherit(p) {
		q.rememberAll(inheritance(p.parent))
	}
	return q.fenceNext
}

// giveUp lets sends go on without the keys of a partition.
func (q *shardQueue) giveUp(p *partition) {
	q.logf("%v: cannot open partition %d", q, p.id)
	q.status[p.id] = failing
}

// complete reports whether the window has every partition that the gateway knows.
func (q *shardQueue) complete() bool { return !q.stopped && !slices.Contains(q.status[:], missing) }

// appendTo appends to a partition's journal. Only a failed append tells a gateway that it was fenced.
func (q *shardQueue) appendTo(p *partition) bool {
	if p == nil || q.stopped || q.status[p.id] != serving {
		return false
	}
	if q.epochs[p.id] != p.journal.epoch {
		q.status[p.id] = missing
		return false
	}
	return true
}

// canInherit reports whether each ancestor is finished, or is fully loaded at this gateway.
func (q *shardQueue) canInherit(p *partition) bool {
	for a := p.parent; a != nil; a = a.parent {
		held := q.status[a.id] == serving && q.epochs[a.id] == a.journal.epoch
		loaded := held && a.journal.cursor == len(a.log)
		if !loaded && !a.finished() {
			return false
		}
	}
	return true
}

// inheritance returns what the children of a partition inherit. It comes from journals, and never from logs.
func inheritance(p *partition) (witnesses []*message) {
	if p == nil {
		return nil
	}
	if !p.journal.inherited || p.journal.corrupt {
		witnesses = inheritance(p.parent)
	}
	if !p.journal.corrupt {
		witnesses = append(witnesses, p.journal.witnesses...)
	}
	return witnesses
}

func (w *world) loadSome(s *shard) {
	q := w.owner(s)
	if w.chance(20) {
		q = w.route(s)
	}
	q.load(1 + w.rand.IntN(3))
}

// load loads up to limit messages of each partition.
func (q *shardQueue) load(limit int) {
	for _, p := range q.shard.partitions {
		j := &p.journal
		if j.cursor == len(p.log) || !q.appendTo(p) || !q.inherit(p) {
			continue
		}
		for _, m := range p.log[j.cursor:min(j.cursor+limit, len(p.log))] {
			q.keepOrDrop(j, m)
			j.cursor++
		}
	}
}

// inherit reports whether a partition has its inheritance, and fetches that if it can.
func (q *shardQueue) inherit(p *partition) bool {
	j := &p.journal
	if j.inherited || !q.canInherit(p) {
		return j.inherited
	}
	j.inherited = true
	if q.mutation != noInheritance {
		j.witnesses = inheritance(p.parent)
		q.rememberAll(j.witnesses)
	}
	return true
}

// keepOrDrop is the check on load.
func (q *shardQueue) keepOrDrop(j *journalState, m *message) {
	if m.send != nil && m.generation < q.generation && q.mutation != oldGenerationsDropped {
		q.logf("%v: keeps %v of an old generation", q, m)
		return
	}
	if m.send == nil && m.stored <= q.generation && q.mutation != oldOtherMessagesAreWitnesses {
		q.logf("%v: keeps %v from before the purge", q, m)
		return
	}
	isWitness := func(kept *message) bool { return q.sameKey(kept, m) && m.stored-kept.stored < fiveMinutes }
	if slices.ContainsFunc(j.witnesses, isWitness) {
		q.logf("%v: drops %v", q, m)
		m.dropped = q.now
		if q.mutation == droppedCopiesAreWitnesses {
			j.witnesses = append(j.witnesses, m)
		}
		return
	}
	q.logf("%v: keeps %v", q, m)
	j.witnesses = append(j.witnesses, m)
	q.remember(m)
}

// sameKey reports whether the key of a kept message counts, and is that of m.
func (q *shardQueue) sameKey(kept, m *message) bool {
	switch {
	case kept.send != nil && m.send != nil:
		return kept.generation == m.generation
	case kept.send != nil || m.send != nil:
		return q.mutation == otherMessagesShareKeys
	case kept.other != m.other && q.mutation != otherSendsJudgedAgain:
		return false
	case kept.ownID != m.ownID && q.mutation != copiedIDWins:
		return false
	default:
		unpurged := kept.offset >= m.partition.journal.purged || q.mutation == otherMessagesIgnorePurges
		return kept.partition == m.partition && unpurged
	}
}
