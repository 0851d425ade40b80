package consumer_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/cluster"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/turns"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// world is one simulation: a topic server on a disk that can lose power, a few
// gateways and the clients of two queues, in a synctest bubble. Every choice
// comes from the seed; only the order in which goroutines run at one instant
// does not.
type world struct {
	t    *testing.T
	seed uint64
	plan plan
	h    *history
	hits *testfault.Hits // of all seeds

	fs      *vfs.MemFS
	control *topicd.Control
	server  *testserver.Server
	profile topicd.Profile
	conn    atomic.Pointer[ydb.Conn]

	failedGenerationCalls, lostRaises countdown

	queues     []*simQueue
	mu         sync.Mutex
	gateways   []*gateway
	active     map[string]*gateway // by queue name: the gateway that last served a receive
	partitions map[string]int      // by path: how many partitions the topic has, including split ones
	started    int
	broken     sync.Map     // the fault of each dead-letter topic that takes no messages
	lastHit    atomic.Int64 // when a fault last took effect, in Unix nanoseconds
}

// plan holds the parameters that a seed determines at the start.
type plan struct {
	partitions int64
	gateways   int
	bodyCache  int64
	readQuota  bool // the gateways cache as they do in front of a cluster
	duration   time.Duration
	pace       time.Duration // the longest pause of a client
	calm       time.Duration // the longest pause between two faults
	crashes    bool
	splits     bool
	tasks      bool          // messages are moved out
	drops      bool          // the dead-letter topics are dropped and recreated
	remakes    bool          // the queues are deleted and recreated
	backlog    int           // messages in each queue when the clients start
	homes      bool          // the gateways agree on queue owners; otherwise one serves a queue and the others stand by
	namesAll   bool          // the frontier rule is disabled: read sessions name all unfinished partitions
	keepsOrder bool          // no message leaves the FIFO queue by a move, so nothing excuses a skipped message
	purged     bool          // in the end the queues are purged rather than drained
	crowds     bool          // each queue has a large group, and a client that backs off
	purges     bool          // the FIFO queue is often purged during splits and failovers
	pauses     bool          // the clients undo receives, and pause messages
	oneTurn    bool          // a gateway has room for one large read, and those reads hang once
	newIDs     int           // new producer IDs allowed per second
	latency    time.Duration // of the topic server; with it, appends overlap

	clocks clockPlan

	// generationLag is how often a gateway reads the generations without being asked to.
	generationLag time.Duration
}

func newPlan(rnd, more *rand.Rand) plan {
	p := plan{
		partitions: 1 + rnd.Int64N(2),
		gateways:   1 + rnd.IntN(3),
		bodyCache:  64 << 20,
		duration:   time.Duration(20+rnd.IntN(60)) * time.Second,
		pace:       time.Duration(200+rnd.IntN(1500)) * time.Millisecond,
		calm:       time.Duration(1+rnd.IntN(8)) * time.Second,
		crashes:    rnd.IntN(2) == 0,
		splits:     rnd.IntN(3) > 0,
	}
	if rnd.IntN(6) == 0 { // long enough for IDs to expire and old snapshots to be rewritten
		p.duration, p.pace, p.calm = 20*time.Minute, 20*time.Second, time.Minute
	}
	if rnd.IntN(3) == 0 {
		p.bodyCache = 2 << 10 // most bodies are reread
	}
	p.tasks, p.drops, p.remakes = more.IntN(3) == 0, more.IntN(3) == 0, more.IntN(4) == 0
	if more.IntN(10) == 0 { // more than the readahead
		p.backlog, p.splits = (10_000+more.IntN(30_000))/slowness, true
	}
	p.purged = more.IntN(5) == 0
	p.homes = more.IntN(2) == 0
	if more.IntN(3) == 0 {
		p.newIDs = 1
	}
	if more.IntN(2) == 0 {
		p.latency = time.Duration(2+more.IntN(60)) * time.Millisecond
	}
	return p
}

// addTraits sets the parameters that must meet every profile within the default seeds, and so are not random.
func (p *plan) addTraits(seed uint64) {
	p.readQuota = seed%3 != 0
	p.namesAll = seed%5 == 0
	p.keepsOrder = seed%4 == 2
	p.oneTurn = seed%3 == 1
	p.purges = seed%4 == 3
	p.pauses = seed%7 < 4
	p.crowds = seed%4 == 1 && p.duration < 20*time.Minute // Backing off for that long takes most of a run's time.
	if p.readQuota && p.backlog > 0 {
		p.bodyCache = max(p.bodyCache, 8<<20) // A smaller cache would read a blob for each few messages.
	}
	p.splits = p.splits || p.namesAll || p.keepsOrder || p.purges
	p.tasks = p.tasks && !p.keepsOrder
	p.generationLag = []time.Duration{time.Hour, time.Hour, time.Second}[seed/3%3]
}

// simQueue is one incarnation of a queue, with its dead-letter queue. A recreated queue is a new
// simQueue.
type simQueue struct {
	name     string
	topic    string
	dead     string // topic of the dead-letter queue
	fifo     bool
	spec     consumer.Spec        // except for Retention
	identity topicd.TopicIdentity // of its topic
	// retention is the current retention period in nanoseconds.
	retention atomic.Int64
	raise     atomic.Pointer[simRaise] // the one with the latest expiredBefore
	born      moment
	// deleted is set before the topic is dropped.
	deleted atomic.Bool
	dropped moment  // when deleted was set
	lineage lineage // set after the last split

	generations generationStore
	checked     map[int64]int64 // by partition: the offset up to which readLog has read
}

func (w *world) newQueue(name string, fifo bool, rnd *rand.Rand) *simQueue {
	q := &simQueue{name: name, topic: "/local/" + name, dead: "/local/dead-" + name, fifo: fifo}
	q.spec = consumer.Spec{Topic: q.topic, Consumer: shared, Incarnation: 7, OwnJournal: true, FIFO: fifo, MaxPartitions: 16}
	q.generations.clock = &w.h.serverClock
	q.retention.Store(int64(4 * 24 * time.Hour))
	q.spec.Settings.SourceARN = "arn:aws:sqs:us-east-1:000000000000:" + name
	if rnd.IntN(3) == 0 {
		q.spec.Settings.Delay = time.Duration(1+rnd.IntN(5)) * time.Second
	}
	if rnd.IntN(2) == 0 && (!fifo || !w.plan.keepsOrder) {
		q.spec.Settings.MaxReceiveCount = 1 + rnd.IntN(4)
		q.spec.Settings.DeadLetterTopic, q.spec.Settings.DeadLetterConsumer = q.dead, shared
	}
	perGroup := fifo && rnd.IntN(3) == 0
	q.spec.PerGroup = func() bool { return perGroup }
	w.createTopic(q.topic, w.plan.partitions)
	w.identify(q)
	w.createTopic(q.dead, 1)
	return q
}

// life returns the current incarnation of the queue with q's name.
func (w *world) life(q *simQueue) *simQueue {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, now := range w.queues {
		if now.name == q.name {
			return now
		}
	}
	return q
}

// retain changes the retention period of a queue. The gateways apply a raise at once, because they have no
// catalog to confirm an expiry with. They learn of a shorter period with the next request.
func (w *world) retain(q *simQueue, period time.Duration) {
	w.h.retain(q, period)
	if before := q.retention.Swap(int64(period)); before >= int64(period) {
		return
	}
	for _, g := range w.gateways {
		g.consumer.Configure(g.spec(q))
	}
}

// recreate deletes a queue as gateways do, and creates it again.
func (w *world) recreate(ctx context.Context, q *simQueue, rnd *rand.Rand) {
	q.lineage = w.describe(q.topic)
	q.dropped = w.h.moment()
	q.deleted.Store(true)
	resp, err := w.conn.Load().Topics().DropTopic(context.Background(), &Ydb_Topic.DropTopicRequest{Path: q.topic})
	if err := ydb.Operation(resp.GetOperation(), err, nil); err != nil {
		w.t.Errorf("dropping %s: %v", q.topic, err)
	}
	w.hit("recreate a queue", "", 1)
	by, late := rnd.IntN(len(w.gateways)), rnd.IntN(2) == 0
	deleter := w.gateways[by]
	removeJournal := func() {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		w.h.note("%s removes the journal of %s: %v", deleter.name, q.name, deleter.consumer.Drop(ctx, q.spec))
	}
	for i, g := range w.gateways {
		g.pool.Forget(q.topic)
		switch {
		case i == by && !late:
			removeJournal()
		case rnd.IntN(2) == 0: // the other gateways learn of it later
			g.consumer.Forget(q.topic, shared, q.spec.Incarnation)
		}
	}
	next := &simQueue{name: q.name, topic: q.topic, dead: q.dead, fifo: q.fifo, spec: q.spec, born: w.h.moment()}
	next.retention.Store(q.retention.Load())
	next.generations.clock = q.generations.clock
	next.spec.Incarnation++
	w.createTopic(q.topic, w.plan.partitions)
	w.identify(next)
	w.h.retain(next, time.Duration(next.retention.Load()))
	w.mu.Lock()
	w.queues[slices.Index(w.queues, q)] = next
	w.mu.Unlock()
	if late { // a pause between the two halves of the deletion
		sleep(ctx, time.Duration(rnd.IntN(5000))*time.Millisecond)
		removeJournal()
	}
}

// resolve returns the dead-letter queue that is the target of a move.
func (w *world) resolve(target uint64, _ string) (consumer.Destination, bool) {
	for _, name := range []string{"std", "fifo"} {
		if dead := "/local/dead-" + name; target == consumer.TargetOf(dead) {
			return consumer.Destination{Topic: dead, Consumer: shared}, true
		}
	}
	return consumer.Destination{}, false
}

// gateway is one process: a consumer and a pool of writers.
type gateway struct {
	name     string
	wire     *wire
	reads    *turns.Budget // nil unless plan.oneTurn is set
	clock    *gatewayClock
	consumer *consumer.Consumer
	pool     *partition.Pool
	cluster  *cluster.Cluster // nil unless plan.homes is set

	w                *world
	started, stopped moment // stopped is never while it runs

	mu          sync.Mutex
	generations map[*simQueue]*wiredGenerations
}

// ranBeside reports whether another gateway has run at the same time, so that either may have been a former owner.
func (g *gateway) ranBeside(other *gateway) bool {
	return g != other && g.started.before(other.stopped) && other.started.before(g.stopped)
}

func (g *gateway) queue(q *simQueue) *consumer.Queue {
	return g.consumer.Queue(g.spec(q))
}

// current returns the queue's spec with its current retention settings. offset is that of the server's clock.
func (q *simQueue) current(offset time.Duration) consumer.Spec {
	of := q.spec
	of.Settings.Retention = time.Duration(q.retention.Load())
	if r := q.raise.Load(); r != nil {
		of.Settings.ExpiredBefore = r.expiredBefore.Add(offset)
		of.Settings.RetentionRaised = r.at.Add(offset)
	}
	return of
}

// simProfiles returns the versions of YDB that the seeds run against, and the strict profile. The cloud
// profile rejects high write speeds, and the simulation sends little.
func simProfiles() []topicd.Profile {
	return []topicd.Profile{topicd.ProfileMain, topicd.ProfileNewest, topicd.Profile253, topicd.ProfileStrict, topicd.Profile251, topicd.Profile244}
}

// simProfile returns the profile of a seed. The first six seeds cover all profiles. The period is seven, so
// that the profile is independent of the other choices that follow from a remainder of the seed.
func simProfile(seed uint64) topicd.Profile {
	return append([]topicd.Profile{topicd.ProfileMain}, simProfiles()...)[seed%7]
}

func newWorld(t *testing.T, seed uint64, hits *testfault.Hits, keep testfault.Keep) *world {
	rnd := rand.New(rand.NewPCG(seed, 0))                                                 //nolint:gosec // not for security
	w := &world{t: t, seed: seed, plan: newPlan(rnd, rand.New(rand.NewPCG(seed, 1<<32))), //nolint:gosec // not for security
		h: newHistory(), hits: hits, fs: vfs.NewCrashableMem()}
	w.partitions = make(map[string]int)
	w.active = make(map[string]*gateway)
	w.profile = simProfile(seed)
	w.plan.addTraits(seed)
	w.plan.clocks = newClockPlan(rand.New(rand.NewPCG(seed, 1<<38))) //nolint:gosec // not for security
	w.h.serverClock.Set(w.plan.clocks.server)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("seed %d ran with the profile %s and the plan %+v", seed, w.profile, w.plan)
		}
	})
	keep(w.h.complete)
	w.server = testserver.Start(t, topicd.Options{
		FS: w.fs, Profile: w.profile, Latency: w.plan.latency, MemTableBytes: 1 << 20, CacheBytes: 1 << 20,
		Clock: &w.h.serverClock,
	})
	w.attach()
	w.queues = []*simQueue{w.newQueue("std", false, rnd), w.newQueue("fifo", true, rnd)}
	for _, q := range w.queues {
		w.h.note("queue %s: %+v", q.name, q.spec.Settings)
	}
	w.h.note("plan %+v", w.plan)
	for range w.plan.gateways {
		w.addGateway()
	}
	return w
}

// attach observes the topic server that has just started, and lets the gateways reach it.
func (w *world) attach() {
	w.control = w.server.Control
	w.control.OnHit(w.serverHit)
	w.observeCommits()
	w.conn.Store(w.server.Conn)
}

func (w *world) addGateway() {
	w.started++
	g := &gateway{name: fmt.Sprintf("gw%d", w.started), w: w, started: w.h.moment(), stopped: never}
	g.generations = make(map[*simQueue]*wiredGenerations)
	g.clock = w.newClock(g.name)
	g.wire = newWire(w.conn.Load, tap{w.h, g.name, g.clock.Clock})
	g.wire.hit, g.wire.uses = func(fault string) { w.hit(fault, "", 1) }, w.used
	var err error
	if g.pool, err = partition.New(partition.Options{Topics: g.wire.topics(), Producers: 2, IdleTimeout: time.Hour, NewIDs: w.plan.newIDs}); err != nil {
		w.t.Fatal(err)
	}
	g.consumer, err = consumer.New(consumer.Options{
		Topics: g.wire.topics(), Scheme: g.wire.scheme(), Database: "/local", StateRoot: "sqsgate",
		Address: g.name, BodyCacheBytes: w.plan.bodyCache, Logger: w.logger(g.name), Resolve: w.resolve,
		ReadQuota: w.plan.readQuota, Writers: g.pool, Home: w.join(g),
		Clock: g.clock.Clock,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	if w.plan.oneTurn {
		g.reads = turns.New(ydb.BacklogBytes)
		g.consumer.SetReadBudget(g.reads)
	}
	if w.plan.namesAll {
		g.consumer.NameAllPartitions()
	}
	w.mu.Lock()
	w.gateways = append(w.gateways, g)
	w.mu.Unlock()
	for _, q := range w.queues {
		g.queue(q)
	}
}

// logger writes to the history.
func (w *world) logger(name string) *slog.Logger {
	return slog.New(slog.NewTextHandler(logWriter{w.h}, &slog.HandlerOptions{
		Level: slog.LevelDebug,
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey || a.Key == slog.LevelKey || a.Key == "consumer" {
				return slog.Attr{}
			}
			return a
		},
	})).With(slog.String("gateway", name))
}

type logWriter struct{ h *history }

func (l logWriter) Write(line []byte) (int, error) {
	l.h.mu.Lock()
	defer l.h.mu.Unlock()
	l.h.logs = append(l.h.logs, simNote{l.h.now(), string(bytes.TrimSpace(line))})
	return len(line), nil
}

// all returns the current queues.
func (w *world) all() []*simQueue {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.queues)
}

// pick chooses a gateway for a request.
func (w *world) pick(rnd *rand.Rand) *gateway {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.gateways[rnd.IntN(len(w.gateways))]
}

// take removes a gateway from those that clients see.
func (w *world) take(i int) *gateway {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.gateways[i]
	w.gateways = append(w.gateways[:i:i], w.gateways[i+1:]...)
	return g
}

// stop ends a gateway: gracefully, or as a killed process ends.
func (g *gateway) stop(graceful bool) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if graceful {
		g.leave(ctx)
	} else {
		g.wire.cut("kill a gateway")
		cancel()
	}
	// A Close timeout is not a failure, because a stop that takes too long is aborted.
	late, cancelLate := context.WithTimeout(ctx, 10*time.Second)
	defer cancelLate()
	_ = g.consumer.Close(late)
	_ = g.pool.Close(late)
	if g.cluster != nil {
		g.cluster.Close()
	}
	g.clock.stop()
	g.stopped = g.w.h.moment()
}

// crash cuts the power of the topic server. The gateways either crash with it or only lose their
// connections.
func (w *world) crash(rnd *rand.Rand, gateways bool) {
	w.mu.Lock()
	all := append([]*gateway(nil), w.gateways...)
	w.mu.Unlock()
	// Responses are stopped before the disk is captured, so everything that was acknowledged is on it.
	for _, g := range all {
		g.wire.cut("power failure")
	}

	// The disk draws a number for each block, and their count varies between runs. That must not change the later faults.
	blocks := rand.New(rand.NewPCG(rnd.Uint64(), 0)) //nolint:gosec // not for security
	disk := w.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rnd.IntN(101), RNG: blocks})
	_ = w.server.Close() // its disk is discarded
	w.fs = disk
	w.server.Restart(disk)
	w.attach()
	if !gateways {
		for _, g := range all {
			g.wire.restore()
		}
		return
	}
	for range all {
		w.addGateway()
	}
	for range all {
		w.take(0).stop(false)
	}
}

func (w *world) createTopic(path string, partitions int64) {
	w.t.Helper()
	resp, err := w.conn.Load().Topics().CreateTopic(context.Background(), &Ydb_Topic.CreateTopicRequest{
		Path: path,
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{
			MinActivePartitions: partitions, MaxActivePartitions: 6,
			AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
				Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
			},
		},
		Consumers: []*Ydb_Topic.Consumer{{Name: shared}},
	})
	if err := ydb.Operation(resp.GetOperation(), err, nil); err != nil {
		w.t.Fatalf("creating %s: %v", path, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.partitions[path] = int(partitions)
}

// sleep waits in virtual time, or returns false when ctx ends.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
