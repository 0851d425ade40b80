package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/teststack"
)

const (
	hitRedrivenCopy  = "redrive to a shared topic"
	hitReplayedCopy  = "replay on a shared topic"
	hitCopyInChild   = "write a copy after a split"
	hitCopierChanged = "take over a replay on a shared topic"

	// simNeighborTasks is how long the tasks of a neighborsRun may take once the faults have ended.
	simNeighborTasks = 3 * time.Minute
)

// neighborsRun redrives and replays the messages of three queues on one topic, which an SNS topic reads too. Each
// queue must get every original, and only its own copies.
type neighborsRun struct {
	*simulation
	neighbors  []*simNeighbor
	subscribed simulated
	// acknowledged has the bodies that were sent. Only the sender changes it.
	acknowledged []string
}

// simNeighbor is one of the queues. It has its own dead-letter queue, so that the producer of a copy shows whose it is.
type simNeighbor struct {
	queue, dead simulated
	received    []string // message IDs, in the order of their first receives; only the consumer changes it
}

func newNeighborsRun(t *testing.T, seed uint64, hits *testfault.Hits, keep testfault.Keep) *neighborsRun {
	w := newEmptySimulation(t, seed, hits)
	keep(w.h.complete)
	w.graceful = false
	for range 3 {
		w.join()
	}
	w.AwaitMembers()

	suffix := []string{"", ".fifo"}[seed%2]
	shards := []int{simShards(seed, 0), 1}[seed/2%2]
	path := "shared" + suffix
	r := &neighborsRun{simulation: w, subscribed: w.createQueue("subscribed"+suffix, 1)}
	for i, name := range []string{path, path + "@second" + suffix, path + "@third" + suffix} {
		dead := w.createQueue(fmt.Sprint("dead", i, suffix), 1+i%2)
		queue := w.createQueue(name, shards, "RedrivePolicy", teststack.RedrivePolicy(dead.name, simMaxReceives))
		r.neighbors = append(r.neighbors, &simNeighbor{queue: queue, dead: dead})
	}

	first := w.All[0]
	first.SubscribeRaw(first.CreateSNSTopic("events"+suffix, teststack.Attributes{"YdbTopic": path}), r.subscribed.name)
	teststack.Sleep(context.Background(), time.Second) // A gateway's estimate of the server's time can be ahead by that much.
	return r
}

// together starts a goroutine for each neighbor.
func (r *neighborsRun) together(group *sync.WaitGroup, do func(*simNeighbor, *rand.Rand)) {
	for _, n := range r.neighbors {
		rnd := source(95, r.faults.Uint64())
		group.Go(func() { do(n, rnd) })
	}
}

func (r *neighborsRun) run() {
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	clients.Go(func() { r.produce(ctx, source(r.seed, 96)) })
	clients.Go(func() { r.splitShards(ctx, source(r.seed, 97), r.neighbors[0].queue, r.neighbors[1].dead) })
	r.together(&clients, func(n *simNeighbor, rnd *rand.Rand) {
		for teststack.Sleep(ctx, 200*time.Millisecond) {
			r.consume(n, rnd, 2, func(id string) bool { return id[0] < '4' }) // A quarter fails, in all queues.
		}
	})
	r.together(&clients, func(n *simNeighbor, rnd *rand.Rand) {
		for teststack.Sleep(ctx, time.Duration(rnd.IntN(10_000))*time.Millisecond) {
			r.redrive(n, rnd)
		}
	})

	r.replayThroughFaults()
	stop()
	clients.Wait()

	r.together(&clients, r.finish)
	clients.Wait()
	r.check()

	r.background.Wait()
	for _, m := range r.lost { // They are closed in the end.
		m.YDBLink.Mend()
	}
}

func (r *neighborsRun) produce(ctx context.Context, rnd *rand.Rand) {
	q := r.neighbors[0].queue
	for i := 0; teststack.Sleep(ctx, time.Duration(rnd.IntN(1000))*time.Millisecond); i++ {
		group := fmt.Sprint("g", rnd.IntN(12))
		body := fmt.Sprint(group, "-", i)
		in := object{"QueueUrl": q.url, "MessageBody": body, "MessageGroupId": group}
		if r.call(context.Background(), rnd, new(ask), "SendMessage", in) != nil {
			r.acknowledged = append(r.acknowledged, body)
		}
	}
}

// consume receives once, and deletes the messages that do not fail. It reports whether the response was valid and empty.
func (r *neighborsRun) consume(n *simNeighbor, rnd *rand.Rand, waitSeconds int, fails func(id string) bool) bool {
	in := object{"QueueUrl": n.queue.url, "MaxNumberOfMessages": 10, "VisibilityTimeout": 1, "WaitTimeSeconds": waitSeconds}
	response := r.call(context.Background(), rnd, new(ask), "ReceiveMessage", in)
	messages := teststack.MessagesOf(response)
	for _, m := range messages {
		id := teststack.Text(m["MessageId"])
		r.h.note("%s delivers %s as %s", n.queue.name, m["Body"], id)
		if !slices.Contains(n.received, id) {
			n.received = append(n.received, id)
		}
		if !fails(id) {
			r.call(context.Background(), rnd, new(ask), "DeleteMessage", object{"QueueUrl": n.queue.url, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
	return response != nil && len(messages) == 0
}

// redrive sends the dead letters back as an operator, or by a task with or without a destination.
func (r *neighborsRun) redrive(n *simNeighbor, rnd *rand.Rand) {
	switch rnd.IntN(3) {
	case 0:
		r.startTask(rnd, n.dead, n.queue)
	case 1:
		r.call(context.Background(), rnd, new(ask), "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + n.dead.name, "MaxNumberOfMessagesPerSecond": 2})
	default:
		m, over := r.pick(rnd)
		defer over()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_, err := m.Server.Overview().EditMessages(ctx, n.dead.name, admin.Edit{Action: operator.Redrive, All: true})
		r.h.note("redrive of %s at %s: %v", n.dead.name, m.Name, err)
	}
}

// replayThroughFaults replays each queue, kills the gateway that runs the replay, and injects further faults.
func (r *neighborsRun) replayThroughFaults() {
	deck := slices.Concat(r.processFaults(), r.networkFaults())
	for _, n := range r.neighbors {
		teststack.Sleep(context.Background(), 8*time.Second)
		m, _ := r.pair()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		_, err := m.Server.Overview().StartReplay(ctx, n.queue.name, admin.ReplayRequest{All: true, Rate: 4})
		cancel()
		r.h.note("replay of %s at %s: %v", n.queue.name, m.Name, err)

		r.pause(3 * time.Second)
		if isCopying(m, n.queue) {
			r.hit(hitCopierChanged, 1)
		}
		r.kill(m)
		r.start(m.Name)

		for range 2 {
			r.pause(3 * time.Second)
			fault := deck[r.faults.IntN(len(deck))]
			r.h.note("fault: %s", fault.kind)
			fault.inject(func(int) {})
		}
	}

	for _, mend := range r.mends {
		mend()
	}
	teststack.Sleep(context.Background(), 5*time.Second)
}

func isCopying(m *teststack.FleetMember, q simulated) bool {
	return slices.ContainsFunc(m.Catalog.Tasks(q.name), func(t catalog.Task) bool { return t.Status.Active() })
}

// finish lets the tasks of a queue end, and then processes its messages and its dead letters.
func (r *neighborsRun) finish(n *simNeighbor, rnd *rand.Rand) {
	deadline := time.Now().Add(simNeighborTasks)
	drain := func() {
		for done := false; !done && time.Now().Before(deadline); teststack.Sleep(context.Background(), 200*time.Millisecond) {
			copying := isCopying(r.All[0], n.queue) || isCopying(r.All[0], n.dead)
			done = r.consume(n, rnd, 5, func(string) bool { return false }) && !copying
		}
	}

	drain()
	r.moveAll(rnd, n.dead, n.queue, simNeighborTasks)
	drain()
}
