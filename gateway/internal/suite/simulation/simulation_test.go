package simulation_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const simDefaultSeeds = 5

var (
	simFirst = flag.Uint64("sim.first", 1, "first seed of the simulation")
	simSeeds = flag.Int("sim.seeds", simDefaultSeeds, "number of seeds of the simulation")
	simOnly  = flag.String("sim.profile", "", "topicd profile of every seed, such as 25.1; by default, the seeds take turns among the versions")
)

func source(seed, n uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, n)) } //nolint:gosec // not for security

// TestSimulation runs two to four complete gateways against one topic server in virtual time, with
// catalog, consumers, SNS topics, membership and peer connections. Clients call random gateways
// while settings change and partitions split. Three queues have 2, 3 and 5 shards. With an odd seed, processes stall and crash, networks fail in
// one or both directions, catalogs are stale, and the topic server leaves calls without a response.
// Every response must hold. With an even seed, gateways only leave and join, and no request may fail.
// Targeted steps first set up rare moments.
// exemptions_test.go lists all that the checks tolerate.
// The server and each gateway have clocks of their own (clocks_test.go).
// Each seed picks a version of YDB, and the commits are checked at the topic server.
// A second part of each seed reuses deduplication IDs; see dedupRun. To run it alone, use -run TestSimulation//deduplication.
// A third part, growth, lets FIFO queues split at their message rate; see growthRun.
// A fourth part, bystander, changes the queues of a topic that another application reads; see bystanderRun.
// A fifth part, neighbors, redrives and replays on a topic that several queues share; see neighborsRun.
// TestRounds complements these parts: it has no faults, but makes every call in every state of a message.
// A run of two or more seeds also fails if a kind of fault never took effect.
// A seed does not fix the order of goroutines, so testfault.KeepHistory writes the history of a failure to a file.
func TestSimulation(t *testing.T) {
	testsize.Long(t)
	var hits, dedupHits, bystanderHits, neighborHits testfault.Hits
	var ran, dedupRan, bystanderRan, neighborsRan int
	for seed := *simFirst; seed < *simFirst+uint64(*simSeeds); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Run("all features", func(t *testing.T) {
				ran++
				keep := testfault.KeepHistory(t)
				synctest.Test(t, func(t *testing.T) { newSimulation(t, seed, &hits, keep).run() })
			})
			t.Run("deduplication", func(t *testing.T) {
				dedupRan++
				keep := testfault.KeepHistory(t)
				synctest.Test(t, func(t *testing.T) { newDedupRun(t, seed, &dedupHits, keep).run() })
			})
			t.Run("growth", func(t *testing.T) {
				keep := testfault.KeepHistory(t)
				synctest.Test(t, func(t *testing.T) { newGrowthRun(t, seed, keep).run() })
			})
			t.Run("bystander", func(t *testing.T) {
				bystanderRan++
				keep := testfault.KeepHistory(t)
				synctest.Test(t, func(t *testing.T) { newBystanderRun(t, seed, &bystanderHits, keep).run() })
			})
			t.Run("neighbors", func(t *testing.T) {
				neighborsRan++
				keep := testfault.KeepHistory(t)
				synctest.Test(t, func(t *testing.T) { newNeighborsRun(t, seed, &neighborHits, keep).run() })
			})
		})
	}
	// Only one version of YDB splits for a raised minimum. The default seeds have it, and so do any ten in a row.
	if (bystanderRan >= simDefaultSeeds && *simFirst == 1) || bystanderRan >= 2*simDefaultSeeds {
		bystanderHits.Require(t, hitBehindRaise, hitBehindSplit, hitBehindPurge, hitBehindDelete, hitBystanderRestart)
	}
	if neighborsRan >= 2 {
		neighborHits.Require(t, hitRedrivenCopy, hitReplayedCopy, hitCopyInChild, hitCopierChanged)
	}
	if dedupRan >= simDefaultSeeds { // A seed has time for only some of its faults.
		dedupHits.Require(t)
	}
	if ran >= 2 {
		hits.Require(t, "delay a call", "set "+attrPeriod+" under load", "set "+attrTopicRetention+" under load", "subscribe under load",
			"change a filter under load", "change a format under load", "write a duplicate through the Topic API", "ThrottleWrites StreamWrite", "LagWriters StreamWrite",
			"split a shard", "count under load", "purge a standard queue", "purge a FIFO queue",
			"move the dead letters of a standard queue", "move the dead letters of a FIFO queue",
			"operator: delete", "operator: redrive", "operator: release", "operator: replay",
			hitClockSet, hitRelapse)
	}
}

type simulation struct {
	*teststack.Fleet
	seed       uint64
	h          *history
	control    *topicd.Control
	profile    topicd.Profile
	graceful   bool         // gateways leave and join, without other faults
	lopsided   bool         // all clients use the oldest gateway
	overloaded bool         // clients send more than the queues accept
	faulty     atomic.Bool  // calls to the topic server are delayed at random
	lastDrop   atomic.Int64 // when a journal was last dropped, ms since the epoch
	queues     []simulated  // with producers and consumers
	tuned      []simulated  // whose settings change
	topics     []*simTopic
	paths      map[string][]string // by element of simTargets
	commits    commitLog
	offsets    *commitChecker
	hits       testfault.Hits // of this seed
	allHits    *testfault.Hits
	background sync.WaitGroup // late requests, and the closing of dead gateways
	failed     atomic.Int64   // requests
	// lastServerHit is when a fault of the topic server last took effect, in Unix nanoseconds.
	lastServerHit atomic.Int64

	// The goroutine that injects faults owns these fields.
	faults  *rand.Rand
	clocks  *rand.Rand // the errors of new gateways
	mends   []func()
	names   int         // of gateways
	entries int         // see fresh
	unread  []simulated // queues that only the final drain receives from

	mu       sync.Mutex
	rnd      *rand.Rand // used for calls to the topic server
	busy     map[*teststack.FleetMember]int
	lost     []*teststack.FleetMember
	promises map[string]promise // by catalog entry
}

// simProfile returns the version of YDB that a seed runs against. The first five seeds cover all versions. Each
// later five start two versions further, so that the version is independent of other remainders of the seed.
// Availability periods came with 25.4. In earlier versions, only the topic's retention keeps unread messages.
func simProfile(seed uint64) topicd.Profile {
	if *simOnly != "" {
		return topicd.Profile(*simOnly)
	}
	profiles := []topicd.Profile{topicd.ProfileMain, topicd.Profile253, topicd.Profile251, topicd.Profile244, topicd.ProfileNewest}
	n := uint64(len(profiles))
	return profiles[((seed-1)+(seed-1)/n*2)%n]
}

// newEmptySimulation starts the topic server of a seed, without gateways.
func newEmptySimulation(t *testing.T, seed uint64, hits *testfault.Hits) *simulation {
	profile := simProfile(seed)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("seed %d ran with the profile %s", seed, profile)
		}
	})
	h := newHistory()
	h.serverClock.Set(simServerOffset(seed))
	server := testserver.Start(t, topicd.Options{
		Profile: profile, RetentionEvery: 5 * time.Second, BlobBytes: 1, EnforceQuota: simEnforcesQuotas(seed), Clock: &h.serverClock,
	})
	control := server.Control
	w := &simulation{
		Fleet: teststack.NewFleet(t, teststack.FleetOptions{Server: server, ReadQuota: true}),
		h:     h, clocks: source(seed, 40), control: control, profile: profile,
		faults: source(seed, 1), rnd: source(seed, 2), busy: make(map[*teststack.FleetMember]int), graceful: seed%2 == 0, lopsided: seed%5 == 0,
		paths: map[string][]string{"catalog": {teststack.CatalogTopic}}, seed: seed, allHits: hits, promises: make(map[string]promise),
	}
	w.NoCooldown = !w.graceful // a cooldown would hide a purge that runs twice
	w.h.note("profile %s", profile)
	w.BeforeCall = w.hesitate
	w.Gateway = func(o *gateway.Options) { o.DeliveryBytes = simDeliveryBytes }
	control.OnHit(w.serverHit)
	return w
}

func newSimulation(t *testing.T, seed uint64, hits *testfault.Hits, keep testfault.Keep) *simulation {
	w := newEmptySimulation(t, seed, hits)
	keep(w.h.complete)
	w.commits.partitions = make(map[partitionSession]int64)
	w.control.Intercept(w.commits.observe)
	w.offsets = w.newCommitChecker()
	for range 2 + w.faults.IntN(3) {
		w.join()
	}
	w.AwaitMembers()
	w.runSteps()
	w.AwaitMembers()
	for _, q := range []simulated{{name: "std"}, {name: "std2", shards: simShards(seed, 0)}, {name: "one.fifo", fifo: true}, {name: "two.fifo", fifo: true, shards: simShards(seed, 1)}} {
		attributes := object{}
		if q.shards > 1 {
			attributes = teststack.Sharded(q.name, q.shards)
		} else if q.fifo {
			attributes["FifoQueue"] = "true"
			attributes["YdbMaxActivePartitions"] = []string{"10", "40", "40"}[seed%3] // 40 gives it several journal partitions.
		}
		q.url = w.All[0].CreateQueue(q.name, attributes)
		w.queues, w.tuned = append(w.queues, q), append(w.tuned, q)
		w.offsets.follow(q.path())
		w.aimAt(q.name, "queue", "queue journal")
	}
	if seed%4 == 3 {
		w.control.CommitAncestors()
	}
	w.subscribeQueues()
	w.keepUnread()
	for _, q := range w.tuned {
		w.promised(q.name, defaultPeriod, done)
	}
	return w
}

// hesitate occasionally delays a call to the topic server, as preemption would.
func (w *simulation) hesitate() {
	w.mu.Lock()
	d := time.Duration(0)
	if w.faulty.Load() && w.rnd.IntN(40) == 0 {
		d = time.Duration(w.rnd.IntN(2000)) * time.Millisecond
	}
	w.mu.Unlock()
	if d > 0 {
		w.hit("delay a call", 1)
		teststack.Sleep(context.Background(), d)
	}
}

func (w *simulation) join() *teststack.FleetMember {
	w.names++
	return w.start(fmt.Sprint("gw", w.names))
}

func (w *simulation) start(name string) *teststack.FleetMember {
	w.h.note("%s starts", name)
	m := w.startWithClock(name)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.All = append(slices.Clone(w.All), m)
	return m
}

// pick selects a gateway for a request. The caller must call over afterwards.
func (w *simulation) pick(rnd *rand.Rand) (m *teststack.FleetMember, over func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m = w.All[rnd.IntN(len(w.All))]
	if w.lopsided {
		m = w.All[0]
	}
	w.busy[m]++
	return m, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.busy[m]--
	}
}

// out takes a gateway away from the clients.
func (w *simulation) out(m *teststack.FleetMember) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.All, m); i >= 0 {
		w.All = slices.Delete(slices.Clone(w.All), i, i+1)
		w.lost = append(w.lost, m)
	}
}

// idle reports whether a gateway has no client requests in flight.
func (w *simulation) idle(m *teststack.FleetMember) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.busy[m] == 0
}

// kill stops a gateway as kill -9 does: none of its further output is delivered.
func (w *simulation) kill(m *teststack.FleetMember) {
	w.h.note("%s dies", m.Name)
	w.out(m)
	m.Dead.Store(true)
	m.YDBLink.Cut()
	w.Net.Unplug(m.Name)
	w.eachWay(m.Name, func(g *teststack.Link) { g.Cut(); g.Mend() })
	m.Cluster.Close()
	m.ClosePeerPort()
	w.background.Go(func() { w.closeDead(m) })
}

// closeDead stops the retries of a dead gateway, which would use much CPU time, once its clients have given up.
func (w *simulation) closeDead(m *teststack.FleetMember) {
	for !w.idle(m) {
		teststack.Sleep(context.Background(), time.Second)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_ = m.Consumer.Close(ctx) // it cannot reach the topic server
	m.StopCatalog()
}

// leave stops a gateway as SIGTERM does, after a load balancer has stopped sending it clients.
func (w *simulation) leave(m *teststack.FleetMember) {
	w.h.note("%s leaves", m.Name)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	_ = m.Cluster.Leave(ctx) // if this fails, the others detect the loss
	w.out(m)
	m.Server.EndWaits()
	for !w.idle(m) {
		teststack.Sleep(context.Background(), 50*time.Millisecond)
	}
	closing, cancelClosing := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancelClosing()
	m.Consumer.HandOffAll(closing)
	_ = m.Consumer.Close(closing) // a fault can keep it from saving its last checkpoints
	w.kill(m)
}

func (w *simulation) eachWay(name string, f func(*teststack.Link)) {
	for n := range w.names {
		if other := fmt.Sprint("gw", n+1); other != name {
			f(w.Net.Link(name, other))
			f(w.Net.Link(other, name))
		}
	}
}

func (w *simulation) run() {
	ctx, stopClients := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for i, q := range w.queues {
		for n := range uint64(2) {
			c := &simClient{w: w, q: q, name: fmt.Sprintf("%s-%d", q.name, n), rnd: source(uint64(i)+1, uint64(w.names)*100+n)}
			clients.Go(func() { c.produce(ctx) })
			r := &simClient{w: w, q: q, rnd: source(uint64(i)+1, uint64(w.names)*100+50+n)}
			clients.Go(func() { r.consume(ctx) })
		}
	}
	remaker := &simClient{w: w, q: simulated{shards: []int{1, simShards(w.seed, 2)}[w.seed/2%2]}, rnd: source(9, uint64(w.names))}
	clients.Go(func() { remaker.remake(ctx) })
	watching, stopWatching := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() { w.watchBudgets(watching) })
	var releases []func()
	expired := time.Now().Add(simExpiry + simOverdue) // by then, the first blocked publications have expired
	for i, topic := range w.topics {
		releases = append(releases, w.blockQueues(topic))
		changes := source(uint64(30+i), w.faults.Uint64())
		clients.Go(func() { w.changeSubscriptions(ctx, changes, topic) })
		c := &simClient{w: w, rnd: source(uint64(10+i), uint64(w.names))}
		clients.Go(func() { c.publish(ctx, topic) })
	}
	operators := w.newOperators()
	for _, o := range operators {
		clients.Go(func() { o.work(ctx) })
	}
	splits := source(20, w.faults.Uint64())
	clients.Go(func() { w.split(ctx, splits) })
	var purgers []*purger
	for _, q := range w.eitherType("purged") {
		p := w.newPurger(w.createQueue(q.name, q.shards), source(24, w.faults.Uint64()))
		purgers = append(purgers, p)
		clients.Go(func() { p.work(ctx) })
	}
	var redrivers []*redriver
	for _, q := range w.eitherType("poisoned") {
		r := w.newRedriver(q, source(25, w.faults.Uint64()))
		redrivers = append(redrivers, r)
		clients.Go(func() { r.work(ctx) })
	}
	relapser := w.newRelapser(w.eitherType("relapsing")[w.seed/4%2], source(28, w.seed))
	clients.Go(func() { relapser.work(ctx) })
	shardSplits := source(23, w.faults.Uint64())
	clients.Go(func() { w.splitShards(ctx, shardSplits, w.queues[3], purgers[w.seed/2%2].q, w.queues[1], w.queues[0]) })
	samples := source(26, w.faults.Uint64())
	clients.Go(func() { w.sampleCounts(ctx, samples) })
	clients.Go(func() { w.setClocks(ctx, source(w.seed, 41)) })
	began := time.Now()
	tuner := &simClient{w: w, rnd: source(21, w.faults.Uint64())}
	clients.Go(func() { tuner.tune(ctx) })
	if w.graceful {
		w.comeAndGo()
	} else {
		w.interruptDelivery()
		w.faulty.Store(true)
		w.disturb()
		w.faulty.Store(false)
		w.silenceAll()
	}
	stopClients()
	clients.Wait()
	w.h.note("all is well again")
	healed := time.Now()
	teststack.Sleep(context.Background(), 5*time.Second)
	w.served()
	probed := time.Now()
	w.probeDelivery()
	teststack.Sleep(context.Background(), time.Until(expired))
	for _, release := range releases {
		release()
	}
	calm := w.awaitCalm(healed)
	w.drain()
	if !w.graceful {
		w.h.noteFaults(began, latest(probed, time.Unix(0, w.lastServerHit.Load())))
		w.h.mayWait = simOverdue // a silent write session is found only when it is used
	}
	for _, p := range purgers {
		p.drain()
		w.wantCounts(p.q, 0, 0, 0)
		w.wantCommitted(p.q)
	}
	for _, r := range redrivers {
		r.finish()
		w.wantCommitted(r.source)
		w.wantCommitted(r.dead)
	}
	relapser.finish()
	stopWatching()
	watcher.Wait()
	w.h.check(w.T)
	w.checkClocks()
	w.offsets.check(calm)
	w.audit()
	for _, o := range operators {
		o.check()
	}
	w.checkMemoryFreed()
	w.checkRetention()
	w.agreed()
	w.background.Wait()
	for _, m := range w.lost { // they are closed in the end
		m.YDBLink.Mend()
	}
}

// served checks that every gateway serves every queue five seconds after the last fault.
func (w *simulation) served() {
	for _, q := range w.queues {
		for _, m := range w.All {
			began := time.Now()
			r, _ := (&simClient{w: w, q: q}).receiveAt(context.Background(), m, 0, object{})
			counted := w.readCounts(m, q)
			got, err := m.Do(context.Background(), m.Request("DeleteMessage", object{"QueueUrl": q.url, "ReceiptHandle": "nonsense"}))
			if r.verdict != done || counted.verdict != done || err != nil || got.Status >= 500 {
				w.T.Errorf("%s at %s: a receive is %s, a count is %s, and a delete gets %d, %v%s", q.name, m.Name, r.verdict, counted.verdict, got.Status, err, w.h.story())
			}
			limit := 2 * time.Second
			if !w.graceful && m == w.All[0] { // The first use of an idle journal finds that its session is silent.
				limit += ydb.ResponseTimeout
			}
			if took := time.Since(began); took > limit {
				w.T.Errorf("%s is served at %s after %v", q.name, m.Name, took)
			}
		}
	}
}

// drainQueues receives and deletes the remaining messages, at each gateway in turn.
func (w *simulation) drainQueues(queues []simulated) {
	var clients sync.WaitGroup
	for _, q := range queues {
		c := &simClient{w: w, q: q, rnd: source(22, w.faults.Uint64())}
		clients.Go(func() {
			for quiet := 0; quiet < 4; quiet++ {
				for _, d := range c.receive(context.Background(), 30*time.Second, 20*time.Second) {
					quiet = 0
					c.delete(context.Background(), d)
				}
			}
		})
	}
	clients.Wait()
}

// drain drains all queues, and checks that they count no messages.
func (w *simulation) drain() {
	w.drainQueues(slices.Concat(w.queues, w.unread))
	for _, q := range w.queues {
		w.wantCounts(q, 0, 0, 0)
	}
}

// agreed checks that gateways with the same membership version agree on the owner of every shard.
func (w *simulation) agreed() {
	w.AwaitMembers()
	for _, q := range w.queues {
		for shard := range max(1, q.shards) {
			for _, m := range w.All {
				if home, other := homeOf(w.All[0], q, shard), homeOf(m, q, shard); other != home {
					w.T.Errorf("the home of shard %d of %s is %s for %s, and %s for %s", shard, q.name, home, w.All[0].Name, other, m.Name)
				}
			}
		}
	}
}
