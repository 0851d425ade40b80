package consumer_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
)

var (
	simSeed  = flag.Uint64("sim.seed", 0, "run the simulation of this seed alone")
	simSeeds = flag.Int("sim.seeds", simSeedsDefault, "number of seeds of the simulation")
	simFirst = flag.Uint64("sim.first", 1, "first seed of the simulation")
)

// TestSimulation runs gateways, clients and faults in virtual time, one seed at a time, and checks the
// clients' history against the invariants. A seed fixes the plan, but not the order of goroutines, so
// -sim.seed=N may need many runs to fail again. testfault.KeepHistory writes the history of a failure to a file.
func TestSimulation(t *testing.T) {
	testsize.Long(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(simProcessors))
	first, count := *simFirst, *simSeeds
	if *simSeed != 0 {
		first, count = *simSeed, 1
	}
	compared, ran := 0, 0
	var hits testfault.Hits
	// The order of goroutines varies, so a rare fault may miss in the given seeds. A few more decide.
	missed := func(seed uint64) bool {
		return ran >= simSeedsToHit && seed < first+uint64(count)+simSeedsToHit &&
			slices.ContainsFunc(simFaults(), func(kind string) bool { return hits.Count(kind) == 0 })
	}
	for seed := first; seed < first+uint64(count) || missed(seed); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			ran++
			keep := testfault.KeepHistory(t)
			synctest.Test(t, func(t *testing.T) { compared += simulate(t, seed, &hits, keep) })
		})
		t.Run(fmt.Sprint(seed, " with clock steps"), func(t *testing.T) {
			events := testfault.RecordEvents(t)
			synctest.Test(t, func(t *testing.T) { simulateClockSteps(t, seed, events) })
		})
	}
	if count >= 6 && compared == 0 {
		t.Error("no machine was compared with its journal")
	}
	if ran >= simSeedsToHit {
		hits.Require(t, simFaults()...)
	}
}

// simulate runs one seed. It returns how many machines were compared with their
// journals.
func simulate(t *testing.T, seed uint64, hits *testfault.Hits, keep testfault.Keep) int {
	w := newWorld(t, seed, hits, keep)
	source := func(n uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, n)) } //nolint:gosec // not for security
	ctx, cancel := context.WithTimeout(context.Background(), w.plan.duration)
	var clients sync.WaitGroup
	next := uint64(1)
	for _, q := range w.queues {
		w.fill(q, q.name, w.plan.backlog, backlogPadding)
		if w.plan.crowds {
			w.crowd(q)
		}
	}
	for _, q := range w.queues {
		for i := range 3 {
			p := &producer{w: w, q: q, name: fmt.Sprintf("%s-%d", q.name, i), rnd: source(next)}
			for g := range 2 {
				p.groups = append(p.groups, fmt.Sprintf("g%d-%d", i, g))
			}
			r := &receiver{w: w, q: q, name: fmt.Sprintf("%s-r%d", q.name, i), rnd: source(next + 1)}
			next += 2
			clients.Go(func() { p.run(ctx) })
			clients.Go(func() { r.run(ctx) })
		}
		if w.plan.crowds {
			r := w.newPutOff(q, source(1<<37+next))
			clients.Go(func() { r.putOff(ctx) })
		}
	}
	if w.plan.tasks {
		clients.Go(func() { w.moveOut(ctx, source(1<<33)) })
	}
	f := &faults{w: w, rnd: source(next), in: inspector{w: w}}
	f.run(ctx)
	clients.Wait()
	f.in.inspect(context.Background())
	cancel()
	f.heal()
	w.h.note("healed")
	w.awaitCommits()
	w.settle()
	for len(w.gateways) > 1 {
		w.take(0).stop(true)
	}
	w.settle() // the last gateway takes over the partitions despite any remaining faults
	for _, q := range w.queues {
		w.counted(q)
		if w.plan.purged {
			w.purgeAll(q)
		}
		w.drain(q)
		w.checkCommittedToEnd(q)
		w.readDead(q)
	}
	c := &check{w: w, h: w.h}
	c.run()
	w.correctClocks()
	w.tellStories(source(1 << 36))
	w.audit(w.queues[seed/2%2], source(1<<34))
	for len(w.gateways) > 0 {
		w.take(0).stop(true)
	}
	if err := w.server.Close(); err != nil {
		t.Errorf("closing the topic server: %v", err)
	}
	c.commits()
	return f.in.compared
}

// settle waits until every gateway serves all that it owns. Two that both think
// they own a partition would fence each other forever.
func (w *world) settle() {
	var trouble error
	for calm, tries := 0, 0; calm < 20; tries++ {
		if tries > 300 {
			w.t.Errorf("seed %d: not all is served: %v%s", w.seed, trouble, w.h.timeline(&simMessage{queue: w.queues[0]}))
			return
		}
		sleep(context.Background(), time.Second)
		calm++
		for _, g := range w.gateways {
			for _, q := range w.queues {
				g.queue(q) // it may still have a deleted incarnation open
			}
			if err := g.consumer.Ready(); err != nil {
				trouble, calm = fmt.Errorf("%s: %w", g.name, err), 0
			}
		}
	}
}

// drainBatch is how many messages drain receives at a time.
const drainBatch = 50

// drain receives and deletes until no message has arrived for longer than any lease, delay or retry
// lasts.
func (w *world) drain(q *simQueue) {
	g := w.gateways[0]
	queue := g.queue(q)
	const visibility = 30 * time.Second
	deadline := time.Now().Add(30 * time.Minute)
	for quiet := 0; quiet < 5; {
		if time.Now().After(deadline) {
			w.t.Errorf("seed %d: %s cannot be drained%s", w.seed, q.name, w.h.timeline(&simMessage{queue: q}))
			return
		}
		call := &simReceive{queue: q, visibility: visibility, long: true, max: drainBatch}
		w.h.receiving(call, g.name)
		got, err := queue.Receive(context.Background(), consumer.ReceiveRequest{Max: drainBatch, Visibility: visibility, Wait: 20 * time.Second})
		if err != nil {
			w.h.end(&call.request, unknown, err)
			sleep(context.Background(), time.Second)
			continue
		}
		quiet++
		if list := w.h.received(call, got); len(list) > 0 {
			quiet = 0
			w.deleteAll(g, q, list)
		}
	}
	counts, err := queue.Counts(context.Background())
	for range 5 {
		if err == nil { // an injected fault may still be pending
			break
		}
		counts, err = queue.Counts(context.Background())
	}
	if err != nil || counts != (consumer.Counts{}) {
		w.t.Errorf("seed %d: %s counts %+v, %v after the drain%s", w.seed, q.name, counts, err, w.h.timeline(&simMessage{queue: q}))
	}
}

// deleteAll deletes messages with one call.
func (w *world) deleteAll(g *gateway, q *simQueue, list []*simDelivery) {
	requests, handles := make([]request, len(list)), make([]string, len(list))
	for i, d := range list {
		handles[i] = d.handle
		w.h.asking(func() { d.deletes = append(d.deletes, &requests[i]) }, &requests[i], g.name)
	}
	for i, err := range g.queue(q).Delete(context.Background(), handles) {
		w.h.end(&requests[i], w.verdict(q, list[i], err), err)
	}
}

// readDead reads a dead-letter topic from its beginning, retrying after faults.
func (w *world) readDead(q *simQueue) {
	seen := w.h.moment()
	for {
		found := make(map[*simMessage][]simDead)
		err := w.eachMessage(q.dead, nil, func(partition int64, m *ydb.Message) {
			of := w.h.message(string(m.Data))
			found[of] = append(found[of], simDead{place{partition, m.Offset}, w.h.serverClock.RightTime(m.WriteTime), seen})
		})
		if err == nil {
			for m, list := range found {
				known := func(d simDead) bool {
					return slices.ContainsFunc(m.dead, func(o simDead) bool { return o.at == d.at && o.written.Equal(d.written) })
				}
				m.dead = append(m.dead, slices.DeleteFunc(list, known)...)
			}
			return
		}
		w.h.note("reading %s: %v", q.dead, err)
		sleep(context.Background(), time.Second)
	}
}

// eachMessage reads each partition of a topic from its offset in from, or from its beginning.
func (w *world) eachMessage(path string, from map[int64]int64, visit func(partition int64, m *ydb.Message)) error {
	for _, p := range w.describe(path) {
		if p.End <= from[p.ID] {
			continue
		}
		reader, err := ydb.OpenReader(context.Background(), w.conn.Load().Topics(), ydb.ReadRequest{
			Path: path, Partition: p.ID, Offset: from[p.ID], Credit: 1 << 20,
		})
		if err != nil {
			return err
		}
		for read := int64(0); read < p.End; {
			messages, cost, err := reader.Read()
			if err != nil {
				reader.Close()
				return err
			}
			for i := range messages {
				read = messages[i].Offset + 1
				visit(p.ID, &messages[i])
			}
			reader.Grant(cost)
		}
		reader.Close()
	}
	return nil
}
