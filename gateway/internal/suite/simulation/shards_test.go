package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// simShards returns the shards of the n-th sharded queue of a seed. Every seed has each count.
func simShards(seed uint64, n int) int { return []int{2, 3, 5}[(int(seed%3)+n)%3] }

// splitShards splits a partition of each queue in turn, in random shards.
func (w *simulation) splitShards(ctx context.Context, rnd *rand.Rand, queues ...simulated) {
	for round := 0; round < 3*len(queues) && teststack.Sleep(ctx, time.Duration(rnd.IntN(10_000))*time.Millisecond); round++ {
		q := queues[round%len(queues)]
		partition := rnd.IntN(max(1, q.shards) + round/len(queues))
		err := w.control.Split("/local/"+q.name, int64(partition))
		w.h.note("partition %d of %s is split: %v", partition, q.name, err)
		if err == nil && q.shards > 1 {
			w.hit("split a shard", 1)
		}
	}
}

// shardSteps check that a queue with shards behaves like one without, when no gateway fails.
func (w *simulation) shardSteps() []step {
	return []step{
		{"dead-letter with a slow journal", w.poisonSlowly},
		{"corrupt the journal of one partition", w.breakPartition},
		{"move past blocked groups", w.moveBlocked},
		{"count delayed messages", w.countStates},
	}
}

// poisonSlowly dead-letters messages while each journal append takes longer than a lease lasts.
func (w *simulation) poisonSlowly() bool {
	r := w.newRedriver(simulated{name: "distant", shards: simShards(w.seed, 0)}, source(60, w.faults.Uint64()))
	for s := range 2 * r.source.shards {
		r.send(s % r.source.shards)
	}
	journal := w.All[0].JournalPath(r.source.name)
	latency := time.Duration(120+w.faults.IntN(200)) * time.Millisecond
	var delayed atomic.Bool
	remove := w.control.Intercept(func(p topicd.Passing) (fault topicd.Fault) {
		response, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromServer)
		if p.Path == journal && response.GetWriteResponse() != nil {
			delayed.Store(true)
			fault.Delay = latency
		}
		return fault
	})
	r.poison(3)
	remove()
	r.finish()
	w.deleteQueues(r.source, r.dead, r.target)
	return delayed.Load()
}

// breakPartition writes an invalid record to the journal of a queue's first partition, and never repairs it.
// The other partitions must be served.
func (w *simulation) breakPartition() bool {
	for _, shards := range []int{1, simShards(w.seed, 1)} {
		partitions := max(2, shards)
		q := w.createQueue(fmt.Sprint("broken", shards, ".fifo"), shards, "YdbMinActivePartitions", fmt.Sprint(partitions))
		m, _ := w.pair()
		w.writeRaw(m.JournalPath(q.name), fmt.Sprintf("sc/%016x/0", w.entry(q.name).Incarnation), 1<<40, "invalid")
		began := time.Now()
		w.mustDo(w.sqsAt(m, "SendMessage", object{"QueueUrl": q.url, "MessageBody": "healthy", "MessageGroupId": teststack.GroupInShard(partitions-1, partitions)}), nil)
		var receive, empty ask
		got := teststack.MessagesOf(w.callAt(context.Background(), m, &receive, "ReceiveMessage", object{"QueueUrl": q.url, "ReceiveRequestAttemptId": "1", "WaitTimeSeconds": 2}))
		w.callAt(context.Background(), m, &empty, "ReceiveMessage", object{"QueueUrl": q.url})
		c := w.readCounts(m, q)
		if len(got) != 1 || empty.verdict != done || c.inFlight != 1 || time.Since(began) > simPromptly {
			w.T.Errorf("%s has one broken partition: a receive with an attempt ID got %d messages (%s), an empty poll is %s, and %d are counted in flight (%s), after %v%s",
				q.name, len(got), receive.verdict, empty.verdict, c.inFlight, c.verdict, time.Since(began), w.h.story())
		}
		w.deleteQueues(q)
	}
	return true
}

// writeRaw writes a record to the first partition of a topic.
func (w *simulation) writeRaw(path, producer string, sequence int64, data string) {
	ctx, cancel := context.WithCancel(w.T.Context())
	defer cancel()
	stream, _, err := ydb.OpenWriter(ctx, w.Server.Conn.Topics(), path, 0, producer)
	testcheck.Must(w.T, err)
	request := &Ydb_Topic.StreamWriteMessage_WriteRequest{
		Codec:    int32(Ydb_Topic.Codec_CODEC_RAW),
		Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{{SeqNo: sequence, Data: []byte(data), UncompressedSize: int64(len(data))}},
	}
	testcheck.Must(w.T, ydb.SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: request}}))
	_, err = ydb.ReceiveWrite(stream)
	testcheck.Must(w.T, err)
}

// moveBlocked runs a move task on a FIFO dead-letter queue that has a blocked group in each shard, and one
// message that can be moved. The task must move that one, and wait for the others until it is cancelled.
func (w *simulation) moveBlocked() bool {
	dead := w.createQueue("stuck.fifo", 3+w.faults.IntN(3))
	to := w.createQueue("unstuck.fifo", 1, "RedrivePolicy", teststack.RedrivePolicy(dead.name, 1))
	m, _ := w.pair()
	blocked := 0
	for s := range dead.shards {
		w.mustSend(m, dead, letter{shard: s, body: fmt.Sprint("held", s)})
		blocked += len(m.Receive(dead.url, object{"VisibilityTimeout": 600}))
		w.mustSend(m, dead, letter{shard: s, body: fmt.Sprint("behind", s)})
	}
	w.mustDo(w.sqsAt(m, "SendMessage", object{"QueueUrl": dead.url, "MessageBody": "free", "MessageGroupId": "free"}), nil)

	rnd := source(61, w.faults.Uint64())
	handle := m.StartMove(dead.name, to.name, 0)
	teststack.Sleep(context.Background(), simTaskTime)
	waiting := w.taskStatus(rnd, dead)
	w.mustDo(w.sqsAt(m, "CancelMessageMoveTask", object{"TaskHandle": handle}), nil)
	teststack.Sleep(context.Background(), 3*time.Second)
	if end := w.taskStatus(rnd, dead); waiting != "RUNNING" || end != "CANCELLED" {
		w.T.Errorf("the move task of %s was %s, and is %s after its cancellation%s", dead.name, waiting, end, w.h.story())
	}

	w.wantCounts(dead, dead.shards, dead.shards, 0)
	w.wantRest(m, to, nil, "free")
	w.deleteQueues(dead)
	return blocked == dead.shards
}

// countStates checks the counts of a queue with messages in every state, before and after an owner leaves.
func (w *simulation) countStates() bool {
	q := w.createQueue("counted", []int{1, simShards(w.seed, 2)}[w.faults.IntN(2)])
	owner, m := w.shardOwner(q, 0)
	for s := range q.shards {
		w.mustSend(m, q, letter{shard: s, body: "first"})
		w.mustSend(m, q, letter{shard: s, body: "second"})
		w.mustDo(w.sqsAt(m, "SendMessage", object{"QueueUrl": q.url, "MessageBody": "delayed", "MessageGroupId": teststack.GroupInShard(s, q.shards), "DelaySeconds": 600}), nil)
	}
	held := len(m.Receive(q.url, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 600}))
	teststack.Sleep(context.Background(), time.Second) // until the owners have read the delays
	w.wantCounts(q, 2*q.shards-held, held, q.shards)
	w.leave(owner)
	w.wantCounts(q, 2*q.shards-held, held, q.shards)
	w.start(owner.Name)
	w.AwaitMembers()
	w.mustPurge(m, q)
	w.wantCounts(q, 0, 0, 0)
	w.deleteQueues(q)
	return held == 1
}
