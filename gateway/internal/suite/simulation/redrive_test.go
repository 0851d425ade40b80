package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"sqsgate/internal/testing/teststack"
)

// simMaxReceives is the maxReceiveCount of a redriver's queue.
const simMaxReceives = 2

// redriver receives messages without deleting them until they are dead letters. Move tasks take them from the
// dead-letter queue to a third queue.
type redriver struct {
	w                    *simulation
	rnd                  *rand.Rand
	source, dead, target simulated
	sent                 []*message
	receiver             *simClient
}

// newRedriver creates three queues with the type and the shards of q.
func (w *simulation) newRedriver(q simulated, rnd *rand.Rand) *redriver {
	r := &redriver{w: w, rnd: rnd}
	r.dead = w.createQueue("dead-"+q.name, q.shards)
	r.target = w.createQueue("redriven-"+q.name, q.shards)
	r.source = w.createQueue(q.name, q.shards, "RedrivePolicy", teststack.RedrivePolicy(r.dead.name, simMaxReceives))
	r.receiver = &simClient{w: w, q: r.source, rnd: rnd}
	return r
}

func (r *redriver) send(shard int) {
	m := &message{queue: r.source.name, body: fmt.Sprint("poison ", len(r.sent)), deadLetters: true}
	r.w.h.expect(m)
	r.sent = append(r.sent, m)
	r.w.call(context.Background(), r.rnd, &m.send, "SendMessage", object{"QueueUrl": r.source.url, "MessageBody": m.body, "MessageGroupId": teststack.GroupInShard(shard, r.source.shards)})
}

// poison receives until a number of consecutive responses are empty.
func (r *redriver) poison(empty int) {
	for quiet := 0; quiet < empty; quiet++ {
		if len(r.receiver.receive(context.Background(), 0, 0)) > 0 {
			quiet = 0
		}
		teststack.Sleep(context.Background(), 100*time.Millisecond)
	}
}

func (r *redriver) work(ctx context.Context) {
	for n := 1; teststack.Sleep(ctx, time.Duration(r.rnd.IntN(8000))*time.Millisecond); n++ {
		for range 2 {
			r.send(r.rnd.IntN(r.source.shards))
		}
		r.poison(1)
		if n%3 == 0 && r.w.startTask(r.rnd, r.dead, r.target) {
			r.w.hit(r.dead.describe("move the dead letters of"), 1)
		}
	}
	r.useEveryShard()
}

// useEveryShard receives until a response is empty, which means that every shard was asked. A receive that fails can
// leave a shard unused, and an unused shard does not probe its silent sessions.
func (r *redriver) useEveryShard() {
	for range 200 {
		m, over := r.w.pick(r.rnd)
		response, _ := r.receiver.receiveAt(context.Background(), m, 0, object{})
		over()
		if response.empty {
			return
		}
		teststack.Sleep(context.Background(), 200*time.Millisecond)
	}
	r.w.T.Errorf("no receive from %s is empty%s", r.source.name, r.w.h.story())
}

// startTask reports whether a move task has started.
func (w *simulation) startTask(rnd *rand.Rand, from, to simulated) bool {
	if status := w.taskStatus(rnd, from); status == "RUNNING" || status == string(unknown) {
		return false
	}
	in := object{"SourceArn": teststack.QueueARNPrefix + from.name, "DestinationArn": teststack.QueueARNPrefix + to.name}
	return w.call(context.Background(), rnd, new(ask), "StartMessageMoveTask", in) != nil
}

// taskStatus returns the status of a queue's latest move task, or "" if it has none.
func (w *simulation) taskStatus(rnd *rand.Rand, q simulated) string {
	response := w.call(context.Background(), rnd, new(ask), "ListMessageMoveTasks", object{"SourceArn": teststack.QueueARNPrefix + q.name})
	if response == nil {
		return string(unknown)
	}
	tasks, _ := response["Results"].([]any)
	if len(tasks) == 0 {
		return ""
	}
	task, _ := tasks[0].(object)
	if task["Status"] == "FAILED" {
		w.T.Errorf("a move task of %s has failed: %v%s", q.name, task, w.h.story())
	}
	return teststack.Text(task["Status"])
}

// simTaskTime is how long a move task of a few messages may take without faults, whatever the number of shards.
const simTaskTime = 10 * time.Second

// moveAll runs a move task to its end.
func (w *simulation) moveAll(rnd *rand.Rand, from, to simulated, limit time.Duration) {
	if !w.startTask(rnd, from, to) {
		w.T.Errorf("no move task of %s can start; the latest is %s%s", from.name, w.taskStatus(rnd, from), w.h.story())
		return
	}
	for began := time.Now(); w.taskStatus(rnd, from) != "COMPLETED"; teststack.Sleep(context.Background(), time.Second) {
		if time.Since(began) > limit {
			w.T.Errorf("the move task of %s has not ended after %v%s", from.name, limit, w.h.story())
			return
		}
	}
}

// finish moves the remaining messages, and checks that each has passed both moves exactly once. The faults must
// have ended.
func (r *redriver) finish() {
	limit := simTaskTime
	if !r.w.graceful { // Each shard may find silent write sessions of its journal and its target.
		limit += time.Duration(2*r.source.shards) * simOverdue
		defer func(began time.Time) { r.w.h.noteFaults(began, time.Now()) }(time.Now())
	}
	r.poison(5)
	for began := time.Now(); r.w.readCounts(r.w.All[0], r.source).total() > 0 && time.Since(began) < limit; {
		r.poison(5)
	}
	r.w.moveAll(r.rnd, r.dead, r.target, limit)
	r.w.wantCounts(r.source, 0, 0, 0)
	r.w.wantCounts(r.dead, 0, 0, 0)
	dead, redriven := r.w.countBodies(r.dead), r.w.countBodies(r.target)
	for _, m := range r.sent {
		unsent := mayTakeEffect.covers(m.send.verdict == unknown && dead[m.body] == 0)
		if redriven[m.body] != dead[m.body] || dead[m.body] != 1 && !unsent {
			r.w.T.Errorf("%s of %s was dead-lettered %d times and redriven %d times%s", m.body, m.queue, dead[m.body], redriven[m.body], r.w.h.story(m))
			return
		}
	}
}

// countBodies returns how often the topic of a queue has each body.
func (w *simulation) countBodies(q simulated) map[string]int {
	copies := make(map[string]int)
	for _, m := range w.readTopic(q.path()) {
		copies[string(m.Data)]++
	}
	return copies
}

// checkDeadLetter checks that a message of a redriver was received exactly as often as its redrive policy allows.
func (h *history) checkDeadLetter(m *message, wrong func(*message, string, ...any)) {
	since, count := m.send.from.at, 0
	if n := len(m.got); n > 0 {
		since, count = m.got[n-1].from.at, m.got[n-1].count
	}
	lost, _ := h.lostLeases(m.queue, since, time.Now())
	if count > simMaxReceives || count+lost < simMaxReceives && m.send.verdict == done {
		wrong(m, "it became a dead letter after %d receives, and %d that lost their responses, with a maxReceiveCount of %d", count, lost, simMaxReceives)
	}
}
