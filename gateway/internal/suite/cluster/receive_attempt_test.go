package cluster_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// attemptQueue is a FIFO queue whose first shard has a message in each of three partitions.
type attemptQueue struct {
	fleet  *teststack.Fleet
	name   string
	shards int
	groups []string
}

func newAttemptQueue(f *teststack.Fleet, name string, shards int) *attemptQueue {
	q := &attemptQueue{fleet: f, name: name, shards: shards}
	partitions := 4 * shards
	attributes := teststack.Sharded(name, shards, "YdbMinActivePartitions", fmt.Sprint(partitions), "VisibilityTimeout", "200")
	f.All[0].CreateQueue(name, attributes)
	for i := range 3 {
		q.groups = append(q.groups, teststack.GroupInShard(i, partitions))
		f.All[0].SendToShard(name, i, partitions, fmt.Sprint("m", i))
	}
	testcheck.Elapse(time.Second)
	return q
}

// client returns a gateway that does not own the first shard.
func (q *attemptQueue) client() *teststack.FleetMember {
	owner := q.fleet.ShardOwner(q.name, 0, q.shards)
	return q.fleet.All[slices.IndexFunc(q.fleet.All, func(m *teststack.FleetMember) bool { return m != owner })]
}

// receive returns the receipt handles of a receive with the attempt ID "a", by body.
func (q *attemptQueue) receive() map[string]string {
	ask := object{"QueueUrl": q.name, "MaxNumberOfMessages": 10, "ReceiveRequestAttemptId": "a"}
	handles := make(map[string]string)
	for _, m := range teststack.MessagesOf(q.client().CallWithRetries("ReceiveMessage", ask)) {
		handles[teststack.Text(m["Body"])] = teststack.Text(m["ReceiptHandle"])
	}
	return handles
}

func (q *attemptQueue) wantReceived(step string, want ...string) map[string]string {
	q.fleet.T.Helper()
	got := q.receive()
	if bodies := slices.Sorted(maps.Keys(got)); !slices.Equal(bodies, want) {
		q.fleet.T.Fatalf("%s, %s: got %q, want %q", q.name, step, bodies, want)
	}
	return got
}

// failOver kills the owner of the first shard.
func (q *attemptQueue) failOver() {
	testcheck.Elapse(time.Second)
	q.fleet.Kill(q.fleet.ShardOwner(q.name, 0, q.shards))
	q.fleet.AwaitMembers()
}

func TestSpentAttemptIDReturnsNoMessageInFlight(t *testing.T) {
	t.Parallel()
	changes := map[string]func(q *attemptQueue, handle string){
		"delete": func(q *attemptQueue, handle string) {
			q.client().CallWithRetries("DeleteMessage", object{"QueueUrl": q.name, "ReceiptHandle": handle})
		},
		"visibility": func(q *attemptQueue, handle string) {
			q.client().CallWithRetries("ChangeMessageVisibility", object{"QueueUrl": q.name, "ReceiptHandle": handle, "VisibilityTimeout": 600})
		},
	}
	for name, change := range changes {
		for _, failover := range []string{"never", "before the retry", "before the change", "after the change"} {
			t.Run(name+", failover "+failover, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					f := teststack.NewFleet(t, teststack.FleetOptions{Latency: 5 * time.Millisecond, Log: new(testcheck.Log)}, "a", "b", "c", "d")
					for shards := 1; shards <= 2; shards++ {
						q := newAttemptQueue(f, fmt.Sprint("q", shards, ".fifo"), shards)
						at := func(step string) {
							if step == failover {
								q.failOver()
							}
						}
						spendTwice(t, q, change, at)
					}
				})
			})
		}
	}
}

func spendTwice(t *testing.T, q *attemptQueue, change func(*attemptQueue, string), at func(step string)) {
	first := q.wantReceived("first receive", "m0", "m1", "m2")
	at("before the retry")
	retry := q.wantReceived("retry", "m0", "m1", "m2")
	at("before the change")
	change(q, first["m1"])
	at("after the change")
	q.wantReceived("spent ID")

	// The ID serves a new receive, which can be retried and spent too.
	for _, body := range []string{"m0", "m2"} {
		q.client().CallWithRetries("DeleteMessage", object{"QueueUrl": q.name, "ReceiptHandle": retry[body]})
	}
	for _, i := range []int{0, 2} {
		q.client().CallWithRetries("SendMessage", object{"QueueUrl": q.name, "MessageBody": fmt.Sprint("n", i), "MessageGroupId": q.groups[i]})
	}
	testcheck.Elapse(10 * time.Second) // A new owner must have read both messages.
	second := q.wantReceived("second receive", "n0", "n2")
	if again := q.receive(); !maps.Equal(again, second) {
		t.Errorf("%s: the retry has the handles %v, want %v", q.name, again, second)
	}
	change(q, second["n2"])
	q.wantReceived("ID spent again")
}

// An operator's action names no receipt handle.
func TestAttemptIDIsSpentByAnOperator(t *testing.T) {
	t.Parallel()
	teststack.RunFleet(t, func(_ *testing.T, f *teststack.Fleet) {
		for shards := 1; shards <= 2; shards++ {
			q := newAttemptQueue(f, fmt.Sprint("q", shards, ".fifo"), shards)
			q.wantReceived("first receive", "m0", "m1", "m2")
			testcheck.Elapse(100 * time.Second)

			q.client().WantEdit(q.name, "release?group="+q.groups[1], admin.EditResult{Matched: 1, Changed: 1})
			q.wantReceived("spent ID", "m1")
			q.wantReceived("its retry", "m1")

			// The other messages have kept their visibility timeout.
			testcheck.Elapse(101 * time.Second)
			q.client().WantVisible(q.name, 2)
		}
	})
}
