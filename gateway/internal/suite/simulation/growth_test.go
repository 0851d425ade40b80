package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
)

const (
	// At simGrowthRate, a partition uses about a tenth of simGrowthSpeed.
	simGrowthRate  = 2
	simGrowthSpeed = 32 << 10
	simGrowthBytes = 1500
	// simGrowthSenders keep a queue's widest partition above that rate, up to the last maximum.
	simGrowthSenders = 4
	// simGrowthTime is how long a queue may take to reach a raised maximum. It covers the pauses after two rejected
	// alterations, a failover, and two rounds of splits.
	simGrowthTime = 4 * time.Minute
)

// growthRun offers FIFO queues more messages than they accept, and raises their maximum in steps. The queues must
// reach each maximum by themselves, although alterations fail, owners die and write sessions break.
type growthRun struct{ *simulation }

func newGrowthRun(t *testing.T, seed uint64, keep testfault.Keep) growthRun {
	w := newEmptySimulation(t, seed, new(testfault.Hits))
	keep(w.h.complete)
	w.graceful = false
	w.overloaded = true
	w.Pool = func(o *partition.Options) { o.FIFORate = simGrowthRate }

	for range 3 {
		w.join()
	}
	w.AwaitMembers()

	for _, shards := range []int{1, 2} {
		q := w.createQueue(fmt.Sprint("growing", shards, ".fifo"), shards, "YdbPartitionWriteSpeedBytes", fmt.Sprint(simGrowthSpeed), "YdbMaxActivePartitions", "3")
		w.queues = append(w.queues, q)
		w.aimAt(q.name, "queue", "queue journal")
	}
	return growthRun{w}
}

func (r growthRun) run() {
	began := time.Now()
	ctx, stopClients := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for _, q := range r.queues {
		for n := range simGrowthSenders {
			rnd := source(80, r.faults.Uint64())
			clients.Go(func() { r.produce(ctx, rnd, q, n) })
		}
		c := &simClient{w: r.simulation, q: q, rnd: source(81, r.faults.Uint64())}
		clients.Go(func() { c.consume(ctx) })
	}

	// Nothing else alters a topic before the first splits, so these failures hit the changes of the threshold.
	codes := []Ydb.StatusIds_StatusCode{Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_UNAUTHORIZED, Ydb.StatusIds_OVERLOADED, Ydb.StatusIds_PRECONDITION_FAILED}
	r.control.Fail("AlterTopic", 2, codes[r.seed%4])
	r.growTo(3)

	// Each change of the maximum changes the number of producers, if the owner sees it.
	for _, maximum := range []int{5, 3, 5} {
		r.pause(8 * time.Second)
		r.setMaximum(maximum)
	}
	r.growTo(5)

	stopClients()
	clients.Wait()
	teststack.Sleep(context.Background(), simOverdue)
	r.h.noteFaults(began, time.Now())
	r.drain()
	r.h.check(r.T)

	r.background.Wait()
	for _, m := range r.lost { // They are closed in the end.
		m.YDBLink.Mend()
	}
}

// produce sends to groups of its own, one message at a time. It gives a failed message up, so the history has many
// successors of sends with an unknown outcome.
func (r growthRun) produce(ctx context.Context, rnd *rand.Rand, q simulated, sender int) {
	padding := object{"padding": object{"DataType": "String", "StringValue": strings.Repeat("x", simGrowthBytes)}}

	for n := 0; teststack.Sleep(ctx, time.Duration(rnd.IntN(400))*time.Millisecond); n++ {
		m := &message{queue: q.name, fifo: true, group: fmt.Sprint(sender, "/", rnd.IntN(16)), body: fmt.Sprint(sender, "-", n)}
		r.h.expect(m)
		r.call(context.Background(), rnd, &m.send, "SendMessage", object{
			"QueueUrl": q.url, "MessageBody": m.body, "MessageGroupId": m.group, "MessageAttributes": padding,
		})
	}
}

func (r growthRun) setMaximum(maximum int) {
	for _, q := range r.queues {
		m, _ := r.pair()
		r.mustDo(r.setAttribute(m, q, "YdbMaxActivePartitions", maximum), nil)
	}
}

// growTo replaces an owner, and then disturbs the write sessions until every queue has the given active partitions.
func (r growthRun) growTo(partitions int) {
	deadline := time.Now().Add(simGrowthTime)

	r.pause(20 * time.Second)
	owner, _ := r.shardOwner(r.queues[r.faults.IntN(len(r.queues))], 0)
	r.kill(owner)
	r.pause(3 * time.Second)
	r.start(owner.Name)

	for _, q := range r.queues {
		for teststack.ActivePartitions(r.describe(q.path())) < partitions {
			if time.Now().After(deadline) {
				r.T.Errorf("%s has not grown to %d partitions%s", q.name, partitions, r.h.lockedStory())
				return
			}
			r.later(time.Second, "no acknowledgements from "+q.name, r.control.HoldAcks(q.path()))
			r.pause(time.Second)
			r.control.KillSessions(q.path())
			r.pause(10 * time.Second)
		}
	}
	r.AwaitMembers()
}
