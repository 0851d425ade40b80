package dedup_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// This file has the model's scheduler: the clock, the faults, and the random choice of what happens next.

// faults is a set of things that may happen in a schedule. Sends, loads and deletes always do.
type faults uint

const (
	purges          faults = 1 << iota
	splits                 // of a partition into two
	twoShards              // with one ID each
	twoGroups              // that share their IDs
	otherWriters           // Topic API writers use the IDs of sends
	timeouts               // a write outlives its request
	skewedClocks           // by less than smallSkew
	wildClocks             // by less than largeSkew
	stalls                 // minutes pass between two steps of an operation
	unknownOutcomes        // a write is stored at any later time or never, and its gateway is not told
	failovers              // any gateway opens a shard at any time, and the former owner is not told
	restarts               // a gateway loses its memory
	failedPurges           // a purge stops after any step, and may be repeated with the same ends
	droppedJournals        // a journal becomes corrupt, and is dropped later
	otherQueues            // of the topic accept the ID too, by their own scopes and purges
	copiedMetadata         // a Topic API writer copies the metadata of a send, and sets an ID of its own
	slowReads              // sends stop waiting for the keys of a partition
)

const (
	smallSkew = 20 * time.Second
	largeSkew = 8 * time.Minute

	gatewayCount       = 3
	actionsPerSchedule = 60
)

// A step is an atomic part of an operation. It returns the next step, or nil at the end.
type step func() step

// world is the state of one schedule.
type world struct {
	rand     *rand.Rand
	faults   faults
	mutation mutation
	trace    *[]string // nil unless the schedule is being explained

	now      time.Duration // the server's clock, which no two steps share
	catalog  catalogState
	shards   []*shard
	gateways []*gateway
	paused   []step
	pauses   int // the percentage of steps before which an operation pauses

	history history
}

// newWorld returns the world of a seed. Each seed leaves some faults out, so that the others meet more often.
func newWorld(seed uint64, allowed faults, m mutation) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 0)), mutation: m, now: time.Hour}
	w.faults = allowed & faults(w.rand.Uint32()|w.rand.Uint32())
	w.pauses = 5 + w.rand.IntN(25)
	w.shards = []*shard{newShard(0)}
	if w.has(twoShards) && w.chance(50) {
		w.shards = append(w.shards, newShard(1))
	}
	for i := range gatewayCount {
		w.gateways = append(w.gateways, w.newGateway(i))
	}
	return w
}

// action is something that the scheduler can begin in a shard.
type action struct {
	weight int
	needs  faults
	begin  func(*world, *shard)
}

var actions = []action{
	{9, 0, (*world).beginSend},
	{7, 0, (*world).resume},
	{3, 0, (*world).wait},
	{5, 0, (*world).loadSome},
	{3, 0, func(w *world, s *shard) { w.run(w.owner(s).open) }},
	{3, 0, (*world).deleteLoaded},
	{1, 0, func(w *world, _ *shard) { pick(w, w.gateways).catchUp() }},
	{3, purges, (*world).beginPurge},
	{2, splits, (*world).split},
	{2, otherWriters, (*world).writeOther},
	{3, failovers, (*world).failOver},
	{1, restarts, (*world).restart},
	{1, droppedJournals, (*world).corruptJournal},
	{2, otherQueues, (*world).sendToOtherQueue},
	{2, copiedMetadata, (*world).writeCopy},
}

// play runs the schedule, and then loads every message.
func (w *world) play() {
	choices := w.weightedActions()
	for _, s := range w.shards {
		w.openFirst(s)
	}
	for range actionsPerSchedule {
		w.now += time.Millisecond
		actions[pick(w, choices)].begin(w, pick(w, w.shards))
	}
	w.finishPaused()
	for _, s := range w.shards {
		w.drain(s)
	}
}

// openFirst gives a shard its owner, and often former owners too.
func (w *world) openFirst(s *shard) {
	for _, g := range w.gateways[1:] {
		if w.has(failovers) && w.chance(70) {
			w.finish(g.queues[s.id].open)
		}
	}
	w.finish(w.owner(s).open)
}

// weightedActions repeats the index of each possible action by its weight, which varies from seed to seed.
func (w *world) weightedActions() []uint8 {
	choices := make([]uint8, 0, 256)
	for i, a := range actions {
		if !w.has(a.needs) {
			continue
		}
		for range a.weight * pick(w, []int{1, 1, 2, 4}) {
			choices = append(choices, uint8(i))
		}
	}
	return choices
}

// run runs an operation until it ends or pauses.
func (w *world) run(next step) {
	for next != nil {
		w.now += time.Millisecond
		next = next()
		if next != nil && w.chance(w.pauses) {
			w.paused = append(w.paused, next)
			return
		}
	}
}

func (w *world) finish(next step) {
	for next != nil {
		w.now += time.Millisecond
		next = next()
	}
}

func (w *world) resume(*shard) {
	if len(w.paused) > 0 {
		w.run(w.takePaused())
	}
}

func (w *world) finishPaused() {
	for len(w.paused) > 0 {
		w.finish(w.takePaused())
	}
}

func (w *world) takePaused() step {
	i := w.rand.IntN(len(w.paused))
	next := w.paused[i]
	w.paused = slices.Delete(w.paused, i, i+1)
	return next
}

var waits = []time.Duration{time.Second, 5 * time.Second, 30 * time.Second, 100 * time.Second, 200 * time.Second, 290 * time.Second}

// wait lets time pass, often until about five minutes after a message was stored.
func (w *world) wait(*shard) {
	if !w.has(stalls) {
		w.finishPaused()
	}
	until := w.now + pick(w, waits)
	if stored := w.history.messages; len(stored) > 0 && w.chance(25) {
		until = pick(w, stored).stored + fiveMinutes + w.within(2*time.Second)
	}
	w.now = max(w.now, until)
}

// drain loads the rest of a shard. The existing owners come first, because a new one has no stale view.
func (w *world) drain(s *shard) {
	w.faults &^= slowReads
	for _, g := range w.gateways {
		g.queues[s.id].load(len(w.history.messages))
	}
	for _, p := range s.partitions {
		if p.journal.corrupt {
			w.dropJournal(p)
		}
	}
	last := w.newGateway(gatewayCount).queues[s.id]
	w.finish(last.open)
	last.load(len(w.history.messages))
}

func (w *world) has(f faults) bool { return w.faults&f == f }

func (w *world) chance(percent int) bool { return w.rand.IntN(100) < percent }

// within returns a duration between -limit and limit.
func (w *world) within(limit time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(2*limit))) - limit
}

func pick[T any](w *world, from []T) T { return from[w.rand.IntN(len(from))] }

func (w *world) logf(format string, args ...any) {
	if w.trace != nil {
		*w.trace = append(*w.trace, fmt.Sprintf("%9.3f ", (w.now-time.Hour).Seconds())+fmt.Sprintf(format, args...))
	}
}
