package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
)

// faults injects one fault at a time, at the pace of the plan. Whatever it holds back is released
// later.
type faults struct {
	w      *world
	rnd    *rand.Rand
	undo   []undo
	in     inspector
	bursts int
}

// overdue is how long a gateway may keep a call open that gets no response, unless a quota can explain that. The longest limit is that
// of a move whose target has been silent before.
const overdue = 25 * time.Second

// fifoSplitStep is the number of faults after which the FIFO queue is split. Random splits are too rare to
// test its order under every profile.
const fifoSplitStep = 2

type undo struct {
	at    time.Time
	what  string
	apply func()
	// lost is set if a crash of the server undoes the fault.
	lost bool
}

func (f *faults) run(ctx context.Context) {
	var using sync.WaitGroup
	defer using.Wait()
	using.Go(func() { f.w.keepInUse(ctx) })
	for step := 0; sleep(ctx, time.Duration(f.rnd.Int64N(int64(f.w.plan.calm)))); step++ {
		f.undoDue(time.Now())
		if step == fifoSplitStep && f.w.plan.splits {
			fifo := f.w.queues[1]
			f.splitTopic(fifo, fifo.topic)
		}
		if step == hungReadsStep && f.w.plan.oneTurn {
			f.hangLargeReads(ctx)
		}
		if f.rnd.IntN(3) == 0 {
			f.in.inspect(ctx)
		}
		if f.rnd.IntN(6) == 0 {
			f.misdescribe(ctx)
		}
		if f.rnd.IntN(12) == 0 {
			f.failGenerations()
		}
		if f.rnd.IntN(5) == 0 {
			f.setClock()
		}
		if f.w.plan.purges && f.rnd.IntN(6) == 0 {
			f.purgeDuringChange(ctx, f.w.queues[1])
		}
		f.one(ctx)
	}
}

// keepInUse requests every queue from every gateway now and then, because the silent sessions of
// unused queues are rightly left alone.
func (w *world) keepInUse(ctx context.Context) {
	for sleep(ctx, 20*time.Second) {
		w.mu.Lock()
		gateways := slices.Clone(w.gateways)
		w.mu.Unlock()
		for _, g := range gateways {
			for _, q := range w.all() {
				g.queue(q)
			}
		}
	}
}

func (f *faults) later(maxDelay time.Duration, what string, lost bool, apply func()) {
	d := time.Duration(f.rnd.Int64N(int64(maxDelay)))
	f.w.h.note("%s for %v", what, d)
	f.undo = append(f.undo, undo{time.Now().Add(d), what, apply, lost})
}

func (f *faults) undoDue(now time.Time) {
	f.undo = slices.DeleteFunc(f.undo, func(u undo) bool {
		if u.at.After(now) {
			return false
		}
		u.apply()
		f.w.h.note("end of: %s", u.what)
		return true
	})
}

// heal undoes all faults.
func (f *faults) heal() { f.undoDue(time.Now().Add(24 * time.Hour)) }

// topics returns the topics that faults may hit.
func (f *faults) topic() string {
	q := f.w.queues[f.rnd.IntN(len(f.w.queues))]
	switch f.rnd.IntN(5) {
	case 0, 1:
		return q.topic
	case 2:
		return q.dead
	default:
		return journal.Path(stateRoot, q.name, shared, q.spec.Incarnation)
	}
}

// partition returns a partition that the topic probably has. A journal has only one.
func (f *faults) partition(path string) int64 {
	if strings.HasPrefix(path, stateRoot) {
		return 0
	}
	return f.rnd.Int64N(4)
}

func (f *faults) one(ctx context.Context) {
	w, rnd := f.w, f.rnd
	if w.plan.drops && rnd.IntN(8) == 0 {
		f.dropDeadLetterTopic()
		return
	}
	if w.plan.remakes && rnd.IntN(12) == 0 {
		q := w.queues[rnd.IntN(len(w.queues))]
		w.h.note("delete %s and make it again", q.name)
		w.recreate(ctx, q, rnd)
		return
	}
	if rnd.IntN(5) == 0 {
		f.silence()
		return
	}
	if w.plan.latency > 0 && rnd.IntN(4) == 0 {
		f.burst(ctx)
		return
	}
	methods := []string{"StreamRead", "StreamWrite", "DescribeConsumer", "DescribeTopic", "CommitOffset"}
	if rnd.IntN(12) == 0 {
		g := w.pick(rnd)
		w.h.note("close idle queues of %s", g.name)
		w.hit("close idle queues", "", g.consumer.CloseIdle())
		return
	}
	switch rnd.IntN(36) {
	case 0:
		q := w.queues[rnd.IntN(len(w.queues))]
		w.h.note("restart the balancer of %s", q.topic)
		_ = w.control.RestartBalancer(q.topic, shared) // there may be no reader
		return
	case 1, 2:
		path := f.topic()
		partition, silently := f.partition(path), rnd.IntN(2) == 0
		writers := w.hit("RestartPartition", path, w.control.RestartPartition(path, partition, silently))
		w.h.note("restart partition %d of %s, silently: %v: %d writers", partition, path, silently, writers)
		return
	case 3, 4, 5:
		f.reject()
		return
	case 6, 7:
		f.vanish()
		return
	}
	switch rnd.IntN(16) {
	case 0, 1:
		if w.plan.splits {
			f.split()
		}
	case 2:
		q := w.queues[rnd.IntN(len(w.queues))]
		w.h.note("rebalance %s", q.topic)
		_ = w.control.Rebalance(q.topic, shared) // there may be no reader
	case 3:
		w.kill(f.topic())
	case 4:
		method := methods[rnd.IntN(len(methods))]
		n := 1 + rnd.IntN(4)
		w.h.note("fail %d %s", n, method)
		w.control.Fail(method, n, Ydb.StatusIds_UNAVAILABLE)
	case 5:
		method := methods[rnd.IntN(len(methods))]
		d := time.Duration(rnd.IntN(8000)) * time.Millisecond
		w.h.note("delay %s by %v", method, d)
		w.control.Delay(method, 1+rnd.IntN(2), d)
	case 6, 7:
		path := f.topic()
		f.later(9*time.Second, "hold acks of "+path, true, w.control.HoldAcks(path))
	case 8:
		i := f.gateway()
		g := w.gateways[i]
		g.wire.cut("cut a link")
		f.later(10*time.Second, "cut "+g.name, false, g.wire.restore)
	case 9, 10:
		i := f.gateway()
		g := w.gateways[i]
		maxDelay := 15 * time.Second
		if w.plan.drops || w.plan.remakes {
			maxDelay = 75 * time.Second // longer than every timeout
		}
		f.later(maxDelay, "stall "+g.name, false, g.wire.stall())
		if rnd.IntN(2) == 0 { // as the server does with a silent client
			for _, q := range w.queues {
				w.kill(q.topic)
			}
		}
	case 11:
		f.replace(rnd.IntN(2) == 0)
	case 12:
		if len(w.gateways) > 1 {
			g := w.take(f.gateway())
			graceful := rnd.IntN(2) == 0
			w.h.note("stop %s, gracefully: %v", g.name, graceful)
			f.release(g)
			g.stop(graceful)
		} else if w.plan.gateways > 1 {
			w.addGateway()
			w.h.note("one more gateway: %s", w.gateways[len(w.gateways)-1].name)
		}
	case 13:
		if w.plan.crashes {
			f.crash(rnd.IntN(2) == 0)
		}
	case 14:
		f.vanish()
	case 15:
		switch rnd.IntN(8) {
		case 0, 1:
			w.purge(ctx, w.queues[rnd.IntN(len(w.queues))], rnd)
		case 2:
			q := w.queues[rnd.IntN(len(w.queues))]
			d := time.Duration(1+rnd.IntN(60)) * time.Second
			w.h.note("retention of %s: %v", q.name, d)
			w.retain(q, d)
		case 3:
			q := w.queues[rnd.IntN(len(w.queues))]
			w.h.note("retention of %s: for long", q.name)
			w.retain(q, time.Hour)
		}
	}
}

// silence leaves calls without a response, or makes sessions go silent. Nothing ends them but
// the gateway, and the seed fails if it does not.
func (f *faults) silence() {
	w, path := f.w, f.topic()
	w.control.OnOverdueBy(testserver.OverdueLimits(overdue), func(what string) { w.t.Errorf("seed %d: %s", w.seed, what) })
	scope := path
	if strings.HasPrefix(path, stateRoot) && f.rnd.IntN(2) == 0 {
		scope = stateRoot
	}
	stream := []string{"StreamRead", "StreamWrite"}[f.rnd.IntN(2)]
	if stream == "StreamRead" {
		w.h.silenceReads()
	}
	switch f.rnd.IntN(4) {
	case 0:
		w.h.note("%d %s of %s go silent", w.hit("Silence", scope, w.control.Silence(stream, scope)), stream, scope)
		return
	case 1:
		methods := []string{"StreamRead", "StreamWrite", "DescribeConsumer", "DescribeTopic", "CommitOffset"}
		method, n := methods[f.rnd.IntN(len(methods))], 1+f.rnd.IntN(2)
		if method == "StreamRead" {
			w.h.silenceReads()
		}
		f.later(20*time.Second, fmt.Sprintf("no response to %d %s of %s", n, method, scope), true, w.control.Stall(method, scope, n))
	default:
		n := 2 + f.rnd.IntN(3) // after the init request and its response
		f.later(20*time.Second, fmt.Sprintf("silence after %d messages of a %s of %s", n, stream, scope), true, w.control.SilenceAfter(stream, scope, n))
	}
	if f.rnd.IntN(3) > 0 { // so that the fault hits an opening
		w.kill(path)
	}
}

// reject makes the server reject writers, as a cluster does that has exhausted a resource.
func (f *faults) reject() {
	w, path, n := f.w, f.topic(), 1+f.rnd.IntN(4)
	switch f.rnd.IntN(3) {
	case 0:
		for partition := range f.partition(path) + 1 { // a single partition seldom exists and has a writer
			w.h.note("forget %d producers of partition %d of %s", w.hit("ForgetProducers", path, w.control.ForgetProducers(path, partition)), partition, path)
		}
	case 1:
		w.h.note("no throughput for %d sessions", 2*n)
		w.control.LimitThroughput("StreamWrite", n)
		w.control.LimitThroughput("StreamRead", n)
	case 2:
		f.loseParents(n)
	}
}

// loseParents fails lookups of deduplication IDs in parent partitions. Only the FIFO queue's writes have IDs.
func (f *faults) loseParents(n int) {
	path := f.w.queues[1].topic
	f.w.h.note("the parents in %s fail %d lookups of IDs", path, n)
	f.w.control.LoseParents(path, n)
}

func (f *faults) gateway() int { return f.rnd.IntN(len(f.w.gateways)) }

// release ends the faults that block a gateway that is about to be stopped.
func (f *faults) release(g *gateway) {
	f.undo = slices.DeleteFunc(f.undo, func(u undo) bool {
		if u.what == "stall "+g.name || u.what == "cut "+g.name {
			u.apply()
			return true
		}
		return false
	})
}

// replace stops a gateway and starts another one.
func (f *faults) replace(graceful bool) { f.replaceGateway(f.gateway(), graceful) }

func (f *faults) replaceGateway(i int, graceful bool) {
	w := f.w
	if f.rnd.IntN(2) == 0 { // the new one first
		w.addGateway()
		g := w.take(i)
		w.h.note("replace %s, gracefully: %v", g.name, graceful)
		f.release(g)
		g.stop(graceful)
		return
	}
	g := w.gateways[i]
	w.h.note("restart %s, gracefully: %v", g.name, graceful)
	f.release(g)
	g.stop(graceful)
	w.addGateway()
	w.take(i)
}

func (f *faults) crash(gateways bool) {
	f.w.h.note("power failure, gateways too: %v", gateways)
	f.undo = slices.DeleteFunc(f.undo, func(u undo) bool {
		if u.lost || gateways {
			u.apply()
		}
		return u.lost || gateways
	})
	f.w.crash(f.rnd, gateways)
}

// split splits a partition of a topic in use.
func (f *faults) split() {
	q := f.w.queues[f.rnd.IntN(len(f.w.queues))]
	path := q.topic
	if f.rnd.IntN(4) == 0 && !f.under("DropTopic "+q.dead) {
		path = q.dead
	}
	f.splitTopic(q, path)
}

// splitTopic splits a partition of the topic of q or of its dead-letter queue.
func (f *faults) splitTopic(q *simQueue, path string) {
	id := f.activePartition(path)
	stale := time.Duration(f.rnd.IntN(3)) * time.Second
	f.w.control.StaleMaps(stale)
	err := f.w.split(path, id)
	f.w.h.note("split %s partition %d, seen after %v: %v", path, id, stale, err)
	if err == nil {
		f.w.hit("Split", path, 1)
		if q.fifo && f.rnd.IntN(2) == 0 {
			f.loseParents(1 + f.rnd.IntN(4))
		}
	}
}

// activePartition chooses a partition of a topic that has not been split.
func (f *faults) activePartition(path string) int64 {
	var active []int64
	for _, p := range f.w.describe(path) {
		if p.Active {
			active = append(active, p.ID)
		}
	}
	return active[f.rnd.IntN(len(active))]
}

// under reports whether a fault is active.
func (f *faults) under(what string) bool {
	return slices.ContainsFunc(f.undo, func(u undo) bool { return u.what == what })
}

// dropDeadLetterTopic drops a dead-letter topic with what it holds, for a while.
func (f *faults) dropDeadLetterTopic() {
	q := f.w.queues[f.rnd.IntN(len(f.w.queues))]
	if f.closed(q) {
		return
	}
	f.w.readDead(q)
	f.w.h.dropping(q.dead)
	resp, err := f.w.conn.Load().Topics().DropTopic(context.Background(), &Ydb_Topic.DropTopicRequest{Path: q.dead})
	if err := ydb.Operation(resp.GetOperation(), err, nil); err != nil {
		f.w.t.Errorf("dropping %s: %v", q.dead, err)
	}
	f.breakDeadLetterTopic(q, 20*time.Second, "DropTopic", func() { f.w.createTopic(q.dead, 1) })
}

// closed reports whether the dead-letter queue of q takes no messages at present.
func (f *faults) closed(q *simQueue) bool {
	_, broken := f.w.broken.Load(q.dead)
	return broken
}

// breakDeadLetterTopic records the fault of q's dead-letter topic, and repairs it later.
func (f *faults) breakDeadLetterTopic(q *simQueue, maxDelay time.Duration, fault string, repair func()) {
	f.w.broken.Store(q.dead, fault)
	f.later(maxDelay, fault+" "+q.dead, false, func() {
		repair()
		f.w.broken.Delete(q.dead)
	})
}

// vanish temporarily makes a dead-letter queue stop being a queue, or reject all moved messages.
func (f *faults) vanish() {
	q := f.w.queues[f.rnd.IntN(len(f.w.queues))]
	if q.spec.Settings.MaxReceiveCount == 0 || f.closed(q) {
		return
	}
	alter := func(r *Ydb_Topic.AlterTopicRequest) {
		r.Path = q.dead
		resp, err := f.w.conn.Load().Topics().AlterTopic(context.Background(), r)
		if err := ydb.Operation(resp.GetOperation(), err, nil); err != nil {
			f.w.t.Errorf("altering %s: %v", q.dead, err)
		}
	}
	if f.rnd.IntN(2) == 0 {
		take := func(codecs ...int32) {
			alter(&Ydb_Topic.AlterTopicRequest{SetSupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: codecs}})
		}
		take(codec.Gzip)
		f.breakDeadLetterTopic(q, 30*time.Second, "SetSupportedCodecs", func() { take() })
		return
	}
	alter(&Ydb_Topic.AlterTopicRequest{DropConsumers: []string{shared}})
	f.breakDeadLetterTopic(q, 30*time.Second, "DropConsumers", func() {
		alter(&Ydb_Topic.AlterTopicRequest{AddConsumers: []*Ydb_Topic.Consumer{{Name: shared}}})
	})
}
