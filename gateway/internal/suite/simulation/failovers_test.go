package simulation_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/testing/teststack"
)

// The steps of this file and of shards_test.go set up moments that random faults rarely hit. They run one
// after another before the clients start, so each knows all faults, and none of its requests may fail.

// step is a targeted fault. run reports whether the fault took effect.
type step struct {
	kind string
	run  func() bool
}

// failoverSteps lose an owner, or its messages, at a chosen moment.
func (w *simulation) failoverSteps() []step {
	steps := []step{
		{"kill an owner between a lease and its response", w.killAfterLease},
		{"stale catalog: recreate a queue that is being deleted", w.recreateDuringDrop},
	}
	for _, shards := range []int{1, simShards(w.seed, 1)} {
		on := func(name string, run func(simulated) bool) func() bool {
			return func() bool { return run(w.createFIFO(name, shards)) }
		}
		steps = append(steps,
			step{"deliver a forwarded purge late", func() bool { return w.purgeLate(shards) }},
			step{"send a purged ID to a former owner", on("forgotten", w.sendToFormerOwner)},
			step{"deliver a former owner's write late", on("doubled", w.writeLate)},
			step{"deliver a former owner's write after a purge", on("outdated", w.writeAfterPurge)},
			step{"repeat a send at an owner's successor", on("repeated", w.sendToBothOwners)},
		)
	}
	return steps
}

// runSteps runs the steps that suit the seed.
func (w *simulation) runSteps() {
	steps := w.shardSteps()
	if !w.graceful {
		steps = w.failoverSteps()
	}
	steps = append(steps, step{"take over a noisy tenant and a blocked group", w.takeOverCrowds})
	if simEnforcesQuotas(w.seed) {
		steps = append(steps, step{"exceed the write quota of a subscribed queue", w.exceedQuota})
	}
	for _, s := range steps {
		w.AwaitMembers()
		w.h.note("step: %s", s.kind)
		w.hit(s.kind, 0)
		if s.run() {
			w.hit(s.kind, 1)
		}
	}
}

// homeOf returns the name of the gateway that m takes for the owner of a shard.
func homeOf(m *teststack.FleetMember, q simulated, shard int) string {
	spec := consumer.Spec{Topic: q.path(), Consumer: simConsumer, Shard: shard, Shards: q.shards}
	home, _, _ := m.Cluster.Home(spec.Key())
	return home.Name
}

// shardOwner waits until the membership is stable, and returns the owner of a shard and another gateway.
func (w *simulation) shardOwner(q simulated, shard int) (owner, other *teststack.FleetMember) {
	w.AwaitMembers()
	teststack.Sleep(context.Background(), time.Second)
	m, second := w.pair()
	owner = w.All[slices.IndexFunc(w.All, func(o *teststack.FleetMember) bool { return o.Name == homeOf(m, q, shard) })]
	if owner == m {
		return owner, second
	}
	return owner, m
}

// letter is a message of a step.
type letter struct {
	shard    int
	body, id string // id is the deduplication ID, and defaults to the body
}

// trySend returns the message ID, or "" if the send fails.
func (w *simulation) trySend(m *teststack.FleetMember, q simulated, l letter) string {
	in := object{"QueueUrl": q.url, "MessageBody": l.body, "MessageGroupId": teststack.GroupInShard(l.shard, q.shards)}
	if q.fifo {
		in["MessageDeduplicationId"] = l.body
	}
	if l.id != "" {
		in["MessageDeduplicationId"] = l.id
	}
	var a ask
	id := teststack.Text(w.callAt(context.Background(), m, &a, "SendMessage", in)["MessageId"])
	w.h.note("%s is sent to %s at %s: %s %s", l.body, q.name, m.Name, a.verdict, id)
	return id
}

func (w *simulation) mustSend(m *teststack.FleetMember, q simulated, l letter) string {
	id := w.trySend(m, q, l)
	if id == "" {
		w.T.Errorf("%s cannot be sent to %s%s", l.body, q.name, w.h.story())
	}
	return id
}

func (w *simulation) mustPurge(m *teststack.FleetMember, q simulated) {
	w.mustDo(w.sqsAt(m, "PurgeQueue", object{"QueueUrl": q.url}), nil)
}

// take receives and deletes messages, and returns their bodies. Each must be received for the first time.
func (w *simulation) take(m *teststack.FleetMember, q simulated, wait time.Duration) (bodies []string) {
	var a ask
	response := w.callAt(context.Background(), m, &a, "ReceiveMessage", object{
		"QueueUrl": q.url, "MaxNumberOfMessages": 10, "WaitTimeSeconds": int(wait.Seconds()), "VisibilityTimeout": 600, "AttributeNames": []string{"ApproximateReceiveCount"},
	})
	w.mustDo(a.verdict, nil)
	for _, got := range teststack.MessagesOf(response) {
		if count := teststack.Nested(got, "Attributes")["ApproximateReceiveCount"]; count != "1" {
			w.T.Errorf("the first receive of %v from %s has the count %v%s", got["Body"], q.name, count, w.h.story())
		}
		bodies = append(bodies, teststack.Text(got["Body"]))
		w.callAt(context.Background(), m, &a, "DeleteMessage", object{"QueueUrl": q.url, "ReceiptHandle": got["ReceiptHandle"]})
		w.mustDo(a.verdict, nil)
	}
	return bodies
}

// takeRest takes messages until none comes for simPromptly.
func (w *simulation) takeRest(m *teststack.FleetMember, q simulated) (bodies []string) {
	for range 20 {
		more := w.take(m, q, simPromptly)
		if len(more) == 0 {
			break
		}
		bodies = append(bodies, more...)
	}
	return bodies
}

// wantRest takes the remaining messages, and deletes the queue. Together with those in got, they must be the wanted ones.
func (w *simulation) wantRest(m *teststack.FleetMember, q simulated, got []string, want ...string) {
	got = append(got, w.takeRest(m, q)...)
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		w.T.Errorf("%s has delivered %q, want %q%s", q.name, got, want, w.h.story())
	}
	w.deleteQueues(q)
}

// killAfterLease kills the owner of a FIFO shard that has journaled a lease for a forwarded long poll. Meanwhile
// another shard gets a message. The lease must reach the client or be undone.
func (w *simulation) killAfterLease() bool {
	q := w.createQueue("orphaned.fifo", simShards(w.seed, 0))
	owner, m := w.shardOwner(q, 0)
	w.mustSend(m, q, letter{body: "first"})
	w.wantCounts(q, 1, 0, 0)
	journal := m.JournalPath(q.name)
	leased, notice := context.WithCancel(context.Background())
	defer notice()
	defer owner.YDBLink.Intercept(func(ctx context.Context, path string, msg any) error {
		response, _ := msg.(*Ydb_Topic.StreamWriteMessage_FromServer)
		if path == journal && response.GetWriteResponse() != nil {
			notice()
			<-ctx.Done()
		}
		return nil
	})()
	var got []string
	var requests sync.WaitGroup
	requests.Go(func() { got = w.take(m, q, 10*time.Second) })
	hit := !teststack.Sleep(leased, time.Second)
	teststack.Sleep(context.Background(), 300*time.Millisecond)
	want := []string{"first", "second"}
	for s := 1; s < q.shards; s++ {
		if homeOf(m, q, s) != owner.Name {
			w.mustSend(m, q, letter{shard: s, body: "other"})
			want = append(want, "other")
			break
		}
	}
	teststack.Sleep(context.Background(), 300*time.Millisecond)
	w.kill(owner)
	requests.Wait()
	w.mustSend(m, q, letter{body: "second"})
	w.wantRest(m, q, got, want...)
	w.start(owner.Name)
	return hit
}

// purgeLate withholds the first two attempts of each operation that a purge forwards, as a stalled connection does. The
// purge succeeds through the retries. The withheld attempts arrive after further sends.
func (w *simulation) purgeLate(shards int) bool {
	q := w.createQueue(fmt.Sprint("repurged-", shards, []string{"", ".fifo"}[w.faults.IntN(2)]), shards)
	_, m := w.shardOwner(q, 0)
	for s := range q.shards {
		w.mustSend(m, q, letter{shard: s, body: fmt.Sprint("before", s)})
	}
	var mu sync.Mutex
	attempts := make(map[string]int) // by kind and shard
	var withheld []func()
	w.OnPeer.Store(new(teststack.PeerFilter(func(to *teststack.FleetMember, from string, request []byte) error {
		var op forward.Operation
		_, err := op.UnmarshalMsg(request)
		if err != nil || op.Queue != q.name {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		key := fmt.Sprint(op.Kind, "/", op.Shard)
		attempts[key]++
		if attempts[key] > 2 {
			return nil
		}
		withheld = append(withheld, lateRequest(to, from, request))
		return errWithheld
	})))
	w.mustPurge(m, q)
	w.OnPeer.Store(nil)
	var want []string
	for s := range q.shards {
		want = append(want, fmt.Sprint("after", s))
		w.mustSend(m, q, letter{shard: s, body: want[s]})
	}
	for _, arrive := range withheld {
		arrive()
	}
	w.wantRest(m, q, nil, want...)
	return len(withheld) > 0
}

// createFIFO creates a FIFO queue. Without shards, it has either scope of deduplication.
func (w *simulation) createFIFO(name string, shards int) simulated {
	scope := "messageGroup"
	if shards == 1 && w.faults.IntN(2) == 0 {
		scope = "queue"
	}
	return w.createQueue(fmt.Sprintf("%s-%s-%d.fifo", name, scope, shards), shards, "DeduplicationScope", scope)
}

// sendToFormerOwner cuts an owner off from the topic server, and purges the queue at its successor. A send with a
// purged ID may fail at the former owner, but must not be taken for a duplicate.
func (w *simulation) sendToFormerOwner(q simulated) bool {
	owner, m := w.shardOwner(q, 0)
	w.mustSend(owner, q, letter{body: "before", id: "job"})
	open := owner.YDBLink.Hold()
	w.mustPurge(m, q)
	replaced := homeOf(m, q, 0) != owner.Name
	time.AfterFunc(time.Second, open)
	again := letter{body: "after", id: "job"}
	if w.trySend(owner, q, again) == "" {
		w.mustSend(m, q, again)
	}
	teststack.Sleep(context.Background(), time.Second)
	w.AwaitMembers()
	w.wantRest(m, q, nil, "after")
	return replaced
}

// stallWrite holds an owner's write of X until resume is called. Meanwhile its successor m stores X, and a client
// receives the messages in got.
func (w *simulation) stallWrite(q simulated) (m *teststack.FleetMember, got []string, resume func() (replaced bool)) {
	owner, m := w.shardOwner(q, 0)
	w.mustSend(m, q, letter{body: "opening"})
	got = w.take(m, q, simPromptly)
	open := owner.YDBLink.Hold()
	w.mustSend(m, q, letter{body: "X"})
	replaced := homeOf(m, q, 0) != owner.Name
	got = append(got, w.take(m, q, simPromptly)...)
	return m, got, func() bool {
		open()
		w.AwaitMembers()
		teststack.Sleep(context.Background(), time.Second)
		return replaced
	}
}

// writeLate lets a former owner store a copy of a message that a client has received. The copy must not be delivered.
func (w *simulation) writeLate(q simulated) bool {
	m, got, resume := w.stallWrite(q)
	w.mustSend(m, q, letter{body: "Y"})
	replaced := resume()
	copied := w.countBodies(q)["X"] > 1
	w.wantRest(m, q, got, "opening", "X", "Y")
	return replaced && copied
}

// writeAfterPurge lets a former owner store a copy of a message after the queue has been purged. The copy must not
// suppress a new message with its ID.
func (w *simulation) writeAfterPurge(q simulated) bool {
	m, got, resume := w.stallWrite(q)
	w.mustPurge(m, q)
	w.mustSend(m, q, letter{body: "Y"})
	replaced := resume()
	copied := w.countBodies(q)["X"] > 1
	w.mustSend(m, q, letter{body: "Z", id: "X"})
	later := w.takeRest(m, q)
	want := []string{"opening", "X", "Y", "Z"}
	if stalledAcrossPurge.covers(slices.Contains(later, "X")) {
		want = append(want, "X")
	}
	w.wantRest(m, q, slices.Concat(got, later), want...)
	return replaced && copied
}

// sendToBothOwners sends a message to an owner whose write is held, and again to its successor. It must be delivered once.
func (w *simulation) sendToBothOwners(q simulated) bool {
	owner, m := w.shardOwner(q, 0)
	w.mustSend(m, q, letter{body: "opening"})
	open := owner.YDBLink.Hold()
	var late string
	var first sync.WaitGroup
	first.Go(func() { late = w.trySend(owner, q, letter{body: "X"}) })
	teststack.Sleep(context.Background(), 10*time.Millisecond)
	id := w.mustSend(m, q, letter{body: "X"})
	replaced := homeOf(m, q, 0) != owner.Name
	open()
	first.Wait()
	if late != "" && late != id && !ownMessageID.covers(replaced) {
		w.T.Errorf("X was sent twice to %s, as %s and %s%s", q.name, id, late, w.h.story())
	}
	w.AwaitMembers()
	w.wantRest(m, q, nil, "opening", "X")
	return late != ""
}
