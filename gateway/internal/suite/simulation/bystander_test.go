package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
)

const (
	simWatched       = "watched.fifo"
	simWatchedGroups = 6
	// simCatchUp is how long the bystander may take to read its backlog in the end.
	simCatchUp = 5 * time.Minute
)

// These kinds of hits show that the changes met a bystander with a backlog.
const (
	hitBehindRaise  = "raise the minimum ahead of the bystander"
	hitBehindSplit  = "split a partition and its child ahead of the bystander"
	hitBehindPurge  = "purge a queue ahead of the bystander"
	hitBehindDelete = "delete the queues ahead of the bystander"
)

// bystanderRun changes the queues of a topic while a bystander reads that topic. The bystander must see every
// acknowledged message, and each group in order.
type bystanderRun struct {
	*simulation
	reader *bystander
	// exists is held by each send, and keeps the senders away while their queue is deleted.
	exists chan struct{}
	// acknowledged has the bodies of each group in the order of their sends. Only the group's sender changes it.
	acknowledged [simWatchedGroups][]string
}

func newBystanderRun(t *testing.T, seed uint64, hits *testfault.Hits, keep testfault.Keep) *bystanderRun {
	w := newEmptySimulation(t, seed, hits)
	keep(w.h.complete)
	w.graceful = false
	w.NoCooldown = true
	for range 2 {
		w.join()
	}
	w.AwaitMembers()

	r := &bystanderRun{simulation: w, exists: make(chan struct{}, simWatchedGroups)}
	r.createQueues()
	path := r.queues[0].path()
	response, err := w.Server.Conn.Topics().AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: path, AddConsumers: []*Ydb_Topic.Consumer{{Name: bystanderConsumer}},
	})
	testcheck.Must(t, ydb.Operation(response.GetOperation(), err, nil))
	r.reader = newBystander(w, path, source(90, w.faults.Uint64()))
	return r
}

// createQueues creates the queue of the senders, and a second one on the same topic.
func (r *bystanderRun) createQueues() {
	r.queues = []simulated{r.createQueue(simWatched, 1), r.createQueue(simWatched+"@second.fifo", 1)}
}

func (r *bystanderRun) run() {
	reading, stopReading := context.WithCancel(context.Background())
	var reader sync.WaitGroup
	reader.Go(func() { r.reader.work(reading) })

	sending, stopSending := context.WithCancel(context.Background())
	var senders sync.WaitGroup
	for group := range simWatchedGroups {
		rnd := source(91, r.faults.Uint64())
		url := r.queues[0].url
		senders.Go(func() { r.produce(sending, rnd, url, group) })
	}

	changes := []func(){
		func() { r.raiseMinimum(4) }, r.splitTwice, r.splitTwice, r.purge, r.purge, r.recreateQueues, r.replaceGateway,
	}
	r.faults.Shuffle(len(changes), func(i, j int) { changes[i], changes[j] = changes[j], changes[i] })
	for _, change := range append(changes, func() { r.raiseMinimum(16) }, r.purge) {
		teststack.Sleep(sending, 2*time.Second)
		r.pause(4 * time.Second)
		change()
	}

	stopSending()
	senders.Wait()
	r.hitIfBehind(hitBehindDelete)
	r.deleteQueues(r.queues...)
	r.awaitReader()
	stopReading()
	reader.Wait()
	r.check()

	r.background.Wait()
	for _, m := range r.lost { // They are closed in the end.
		m.YDBLink.Mend()
	}
}

// produce sends to one group, one message at a time.
func (r *bystanderRun) produce(ctx context.Context, rnd *rand.Rand, url string, group int) {
	for n := 0; teststack.Sleep(ctx, time.Duration(rnd.IntN(800))*time.Millisecond); n++ {
		body := fmt.Sprint(group, "-", n)
		var a ask
		r.exists <- struct{}{}
		r.call(context.Background(), rnd, &a, "SendMessage", object{
			"QueueUrl": url, "MessageBody": body, "MessageGroupId": fmt.Sprint(group), "MessageDeduplicationId": body,
		})
		<-r.exists

		if a.verdict == done {
			r.acknowledged[group] = append(r.acknowledged[group], body)
		}
	}
}

// hitIfBehind counts a hit if the bystander has a backlog.
func (r *bystanderRun) hitIfBehind(kind string) {
	stored := 0
	for _, p := range r.describeWith(ydb.DescribeRequest{Path: r.reader.path, Stats: true}).Partitions {
		stored += int(p.End)
	}
	if r.reader.count() < stored {
		r.hit(kind, 1)
	}
}

// raiseMinimum splits the partitions at once, unless the version of YDB only stores the value.
func (r *bystanderRun) raiseMinimum(least int) {
	before := teststack.ActivePartitions(r.describe(r.reader.path))
	m, _ := r.pair()
	r.mustDo(r.setAttribute(m, r.queues[0], "YdbMinActivePartitions", least), nil)
	if teststack.ActivePartitions(r.describe(r.reader.path)) > before {
		r.hitIfBehind(hitBehindRaise)
	}
}

// splitTwice splits a partition and then its child, which so ends without a message.
func (r *bystanderRun) splitTwice() {
	partitions := r.describe(r.reader.path).Partitions
	var active []int64
	for i := range partitions {
		if partitions[i].Active {
			active = append(active, partitions[i].ID)
		}
	}

	parent := active[r.faults.IntN(len(active))]
	child := int64(len(partitions) + r.faults.IntN(2))
	r.h.note("partitions %d and %d are split", parent, child)
	r.hitIfBehind(hitBehindSplit)
	for _, id := range []int64{parent, child} {
		if err := r.control.Split(r.reader.path, id); err != nil {
			r.T.Errorf("splitting partition %d: %v", id, err)
		}
	}
}

func (r *bystanderRun) purge() {
	m, _ := r.pair()
	q := r.queues[r.faults.IntN(len(r.queues))]
	r.hitIfBehind(hitBehindPurge)
	r.mustDo(r.sqsAt(m, "PurgeQueue", object{"QueueUrl": q.url}), nil)
}

// recreateQueues leaves the bystander with the only consumer of the topic for a while.
func (r *bystanderRun) recreateQueues() {
	for range simWatchedGroups {
		r.exists <- struct{}{}
	}

	r.hitIfBehind(hitBehindDelete)
	r.deleteQueues(r.queues...)
	r.pause(10 * time.Second)
	r.createQueues()

	for range simWatchedGroups {
		<-r.exists
	}
}

func (r *bystanderRun) replaceGateway() {
	m, _ := r.pair()
	r.kill(m)
	r.pause(3 * time.Second)
	r.start(m.Name)
	r.AwaitMembers()
}

// awaitReader waits until the bystander has seen all acknowledged messages, or for simCatchUp.
func (r *bystanderRun) awaitReader() {
	deadline := time.Now().Add(simCatchUp)
	for _, bodies := range r.acknowledged {
		for _, body := range bodies {
			for r.reader.position(body) == 0 && time.Now().Before(deadline) {
				teststack.Sleep(context.Background(), time.Second)
			}
		}
	}
}

// check reports the first message of each group that the bystander has missed, or has seen ahead of its predecessor.
func (r *bystanderRun) check() {
	for group, bodies := range r.acknowledged {
		if len(bodies) == 0 {
			r.T.Errorf("no send of group %d was acknowledged%s", group, r.h.lockedStory())
		}

		for i, body := range bodies {
			position := r.reader.position(body)
			if position == 0 {
				r.T.Errorf("the bystander has not seen %s%s", body, r.h.lockedStory())
				break
			}
			if i > 0 && position < r.reader.position(bodies[i-1]) {
				r.T.Errorf("the bystander has seen %s ahead of %s%s", body, bodies[i-1], r.h.lockedStory())
				break
			}
		}
	}
}
