package simulation_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/teststack"
)

// simLongestFault is how long a fault of a dedupRun can last after its injection.
const simLongestFault = 12 * time.Second

// kind returns the kind of hit of an event on a queue with or without shards.
func (q *dedupQueue) kind(event string) string {
	if q.shards > 1 {
		return event + ", with shards"
	}
	return event + ", without shards"
}

// disturbIDs injects bursts of faults until ctx ends. The calm between them is checked without the exemptions for failovers.
func (r *dedupRun) disturbIDs(ctx context.Context) {
	var aimed, general []simFault
	for ctx.Err() == nil {
		began := time.Now()
		r.faulty.Store(!r.graceful)
		for range 2 + r.faults.IntN(3) {
			r.injectNext(&aimed, r.aimedFaults)
			r.injectNext(&general, r.generalFaults)
		}
		r.faulty.Store(false)
		if !r.graceful {
			r.h.noteFaults(began, time.Now().Add(simLongestFault))
		}
		teststack.Sleep(ctx, time.Duration(r.faults.IntN(60_000))*time.Millisecond)
	}
	for _, mend := range r.mends {
		mend()
	}
}

// injectNext injects the next fault of a deck, which it refills when it is empty.
func (r *dedupRun) injectNext(deck *[]simFault, all func() []simFault) {
	if len(*deck) == 0 {
		*deck = all()
		r.faults.Shuffle(len(*deck), func(i, j int) { (*deck)[i], (*deck)[j] = (*deck)[j], (*deck)[i] })
	}
	f := (*deck)[0]
	*deck = (*deck)[1:]
	r.pause(3 * time.Second)
	r.h.note("fault: %s", f.kind)
	f.inject(func(n int) {
		if n > 0 {
			r.hit(f.kind, n)
		}
	})
}

// generalFaults are those that the other part of a seed has too. A seed has time for only some of them.
func (r *dedupRun) generalFaults() []simFault {
	if r.graceful {
		return []simFault{{"stop a gateway", func(hit func(int)) {
			m, _ := r.pair()
			r.replace(m, r.leave)
			hit(1)
		}}}
	}
	staleCatalog := r.staleFaults()[:1]
	return slices.Concat(r.processFaults(), r.networkFaults(), r.topicFaults(), r.membershipFaults(), staleCatalog, staleCatalog)
}

// replace stops a gateway, and starts another with its name.
func (r *dedupRun) replace(m *teststack.FleetMember, stop func(*teststack.FleetMember)) {
	stop(m)
	r.pause(time.Second)
	r.start(m.Name)
}

// aimedFaults returns the faults that aim at deduplication. Each must take effect.
func (r *dedupRun) aimedFaults() (list []simFault) {
	for _, q := range r.fifos {
		add := func(event string, inject func() bool) {
			r.hit(q.kind(event), 0)
			list = append(list, simFault{q.kind(event), func(hit func(int)) {
				r.h.note("its queue is %s", q.name)
				if inject() {
					hit(1)
				}
			}})
		}
		split := func(*teststack.FleetMember) bool { return q.split(r.faults.IntN(100)) }
		if q.purged {
			add("purge during a split", func() bool { return r.interruptPurge(q, split) })
		} else {
			add("split between a send and its retry", func() bool { return r.between(q, split) })
		}
		switch {
		case r.graceful && q.purged:
			add("purge during a hand-off", func() bool { return r.interruptPurge(q, r.stopBy(r.leave)) })
		case r.graceful:
		case q.purged:
			add("purge while its owner dies", func() bool { return r.interruptPurge(q, r.stopBy(r.kill)) })
			add("purge while its owner stalls", func() bool { return r.interruptPurge(q, r.stall) })
			add("purge after a split behind a stalled owner", func() bool { return r.purgeBehind(q) })
			add("drop a journal after a purge", func() bool { return r.dropAfterPurge(q) })
		default:
			add("stall an owner between a send and its retry", func() bool { return r.between(q, r.stall) })
			add("drop a journal", func() bool { return r.between(q, func(*teststack.FleetMember) bool { return q.dropJournal() }) })
		}
	}
	return list
}

func (r *dedupRun) stopBy(stop func(*teststack.FleetMember)) func(*teststack.FleetMember) bool {
	return func(m *teststack.FleetMember) bool {
		r.replace(m, stop)
		return true
	}
}

// stall holds all links of a gateway, long enough for a failover.
func (r *dedupRun) stall(m *teststack.FleetMember) bool {
	opens := []func(){m.YDBLink.Hold()}
	r.eachWay(m.Name, func(g *teststack.Link) { opens = append(opens, g.Hold()) })
	d := time.Duration(2000+r.faults.IntN(7000)) * time.Millisecond
	r.h.note("%s is stalled for %v", m.Name, d)
	for _, open := range opens {
		time.AfterFunc(d, open)
	}
	return true
}

// ownerOf returns the gateway that probably owns the shard of a random group.
func (r *dedupRun) ownerOf(q *dedupQueue) *teststack.FleetMember {
	m, _ := r.pair()
	name := homeOf(m, q.simulated, r.faults.IntN(q.shards))
	if i := slices.IndexFunc(r.All, func(o *teststack.FleetMember) bool { return o.Name == name }); i >= 0 {
		return r.All[i]
	}
	return m
}

func (r *dedupRun) newSource() *rand.Rand { return source(72, r.faults.Uint64()) }

// sendEverywhere sends a new ID and two recent ones at every gateway at once, so that a former owner gets them too.
func (r *dedupRun) sendEverywhere(q *dedupQueue) {
	names := []dedupName{q.freshName(r.faults), q.usedName(r.faults, simRecent), q.usedName(r.faults, simRecent)}
	var requests sync.WaitGroup
	for _, m := range r.All {
		for _, name := range names {
			requests.Go(func() { q.sendAt(m, name) })
		}
	}
	requests.Wait()
}

// between injects a fault between sends and their retries.
func (r *dedupRun) between(q *dedupQueue, inject func(owner *teststack.FleetMember) bool) bool {
	q.send(r.faults, q.freshName(r.faults))
	hit := inject(r.ownerOf(q))
	r.sendEverywhere(q)
	return hit
}

// interruptPurge delays a random call that an owner makes for a purge, and injects a fault meanwhile.
func (r *dedupRun) interruptPurge(q *dedupQueue, inject func(owner *teststack.FleetMember) bool) bool {
	const delay = 300 * time.Millisecond
	owner := r.ownerOf(q)
	q.send(r.faults, q.freshName(r.faults))
	reached, reach := context.WithCancel(context.Background())
	defer reach()
	var left atomic.Int64
	left.Store(1 + r.faults.Int64N(8))
	remove := owner.YDBLink.Intercept(func(ctx context.Context, path string, msg any) error {
		description, _ := msg.(*Ydb_Topic.DescribeConsumerRequest)
		concerned := path == teststack.CatalogTopic || path == q.journal || description.GetPath() == q.path()
		if concerned && left.Add(-1) == 0 {
			reach()
			teststack.Sleep(ctx, delay)
		}
		return nil
	})
	var purge sync.WaitGroup
	var ended atomic.Bool
	rnd := r.newSource()
	purge.Go(func() {
		q.purge(rnd)
		ended.Store(true)
		reach()
	})
	<-reached.Done()
	remove()
	hit := !ended.Load() && inject(owner)
	r.sendEverywhere(q)
	purge.Wait()
	r.sendEverywhere(q)
	return hit
}

// purgeBehind splits and purges a queue while an owner is stalled. That owner then gets IDs that it still remembers.
func (r *dedupRun) purgeBehind(q *dedupQueue) bool {
	r.sendEverywhere(q)
	teststack.Sleep(context.Background(), simDedupPoll) // A purge does not fence a parent whose messages are finished.
	owner := r.ownerOf(q)
	r.stall(owner)
	split := q.split(r.faults.IntN(100))
	purged := q.purge(r.faults) == done
	r.sendEverywhere(q)
	return split && purged
}

// dropAfterPurge reuses purged IDs, and drops the journal while their messages wait.
func (r *dedupRun) dropAfterPurge(q *dedupQueue) bool {
	q.pausedUntil.Store(time.Now().Add(time.Hour).UnixNano())
	defer q.pausedUntil.Store(0)
	teststack.Sleep(context.Background(), simDedupPoll)
	name := q.freshName(r.faults)
	q.send(r.faults, name)
	purged := q.purge(r.faults) == done
	q.send(r.faults, name)
	r.pause(3 * time.Second)
	dropped := q.dropJournal()
	if r.faults.IntN(2) == 0 {
		r.replace(r.ownerOf(q), r.kill)
	}
	return purged && dropped
}
