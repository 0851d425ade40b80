package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"sqsgate/internal/testing/teststack"
)

const (
	// simRelapses is how many messages of a relapser keep failing. At one move a second, one of them is always back in the
	// dead-letter queue.
	simRelapses = 4
	hitRelapse  = "fail a redriven message"
)

// relapser redrives dead letters at a low rate, while its consumer keeps failing some of them. Those return to the
// dead-letter queue. Every task must end all the same, and move no message twice.
type relapser struct {
	w            *simulation
	rnd          *rand.Rand
	source, dead simulated
	healthy      int // messages that were sent for the consumer to delete
	tasks        int // that may have started
}

func (w *simulation) newRelapser(q simulated, rnd *rand.Rand) *relapser {
	r := &relapser{w: w, rnd: rnd}
	r.dead = w.createQueue("dead-"+q.name, q.shards)
	r.source = w.createQueue(q.name, 1, "RedrivePolicy", teststack.RedrivePolicy(r.dead.name, 1))
	for i := range simRelapses {
		r.sendDead(fmt.Sprint("failing ", i), 0)
	}
	return r
}

func (r *relapser) sendDead(body string, shard int) {
	in := object{"QueueUrl": r.dead.url, "MessageBody": body, "MessageGroupId": teststack.GroupInShard(shard, r.dead.shards)}
	r.w.call(context.Background(), r.rnd, new(ask), "SendMessage", in)
}

// consume runs a consumer until the returned function is called.
func (r *relapser) consume() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	rnd := source(27, r.rnd.Uint64())
	var consumer sync.WaitGroup
	consumer.Go(func() {
		for teststack.Sleep(ctx, 200*time.Millisecond) {
			in := object{"QueueUrl": r.source.url, "MaxNumberOfMessages": 10, "VisibilityTimeout": 1, "WaitTimeSeconds": 2}
			for _, m := range teststack.MessagesOf(r.w.call(context.Background(), rnd, new(ask), "ReceiveMessage", in)) {
				if strings.HasPrefix(teststack.Text(m["Body"]), "failing") {
					r.w.hit(hitRelapse, 1)
					continue
				}
				r.w.call(context.Background(), rnd, new(ask), "DeleteMessage", object{"QueueUrl": r.source.url, "ReceiptHandle": m["ReceiptHandle"]})
			}
		}
	})
	return func() {
		cancel()
		consumer.Wait()
	}
}

// start sends a healthy dead letter and starts a task, unless one may be running.
func (r *relapser) start() {
	if status := r.w.taskStatus(r.rnd, r.dead); status == "RUNNING" || status == string(unknown) {
		return
	}

	r.sendDead(fmt.Sprint("healthy ", r.healthy), r.rnd.IntN(r.dead.shards))
	r.healthy++
	r.tasks++
	in := object{"SourceArn": teststack.QueueARNPrefix + r.dead.name, "DestinationArn": teststack.QueueARNPrefix + r.source.name, "MaxNumberOfMessagesPerSecond": 1}
	r.w.call(context.Background(), r.rnd, new(ask), "StartMessageMoveTask", in)
}

func (r *relapser) work(ctx context.Context) {
	defer r.consume()()
	for teststack.Sleep(ctx, time.Duration(5000+r.rnd.IntN(10_000))*time.Millisecond) {
		r.start()
	}
}

// settle waits until the latest task has ended, and the consumer has finished what it has moved. It reports whether that
// has happened in time.
func (r *relapser) settle() bool {
	limit := 2*simTaskTime + time.Duration(simRelapses+r.healthy)*time.Second
	if !r.w.graceful { // Each shard may find silent sessions.
		limit += time.Duration(2*r.dead.shards) * simOverdue
	}

	for began := time.Now(); ; teststack.Sleep(context.Background(), time.Second) {
		status := r.w.taskStatus(r.rnd, r.dead)
		left := r.w.readCounts(r.w.All[0], r.source).total()
		if status != "RUNNING" && left == 0 {
			return true
		}
		if time.Since(began) > limit {
			r.w.T.Errorf("after %v, the move task of %s is %s, and %s has %d messages%s", limit, r.dead.name, status, r.source.name, left, r.w.h.story())
			return false
		}
	}
}

// finish checks the tasks so far, and then that one more moves each dead letter exactly once. The faults must have ended.
func (r *relapser) finish() {
	if !r.w.graceful {
		defer func(began time.Time) { r.w.h.noteFaults(began, time.Now()) }(time.Now())
	}
	defer r.w.deleteQueues(r.source, r.dead)
	defer r.consume()()
	if !r.settle() {
		return
	}

	before := r.w.countBodies(r.source)
	for body, moves := range before {
		if moves > r.tasks {
			r.w.T.Errorf("%d tasks have moved %s of %s %d times%s", r.tasks, body, r.dead.name, moves, r.w.h.story())
		}
	}

	r.start()
	if !r.settle() {
		return
	}

	arrivals, after := r.w.countBodies(r.dead), r.w.countBodies(r.source)
	for body := range arrivals {
		moves := after[body] - before[body]
		waited := strings.HasPrefix(body, "failing") || before[body] == 0
		if moves > 1 || (waited && moves == 0) {
			r.w.T.Errorf("the last task has moved %s of %s %d times%s", body, r.dead.name, moves, r.w.h.story())
		}
	}
}
