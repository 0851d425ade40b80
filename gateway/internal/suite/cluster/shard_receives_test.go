package cluster_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// distant puts the topic server further away than a receive waits for a probe.
func distant() teststack.Options {
	return teststack.Options{Server: func(o *topicd.Options) { o.Latency = 150 * time.Millisecond }}
}

// One consumer gets the same share from each shard, and sees every receive that counts.
func TestSlowShardsCountOnlySeenReceives(t *testing.T) {
	for _, name := range []string{"q", "q.fifo"} {
		teststack.Run(t, distant(), func(t *testing.T, s *teststack.Stack) {
			q := s.CreateQueue(name, teststack.Sharded(name, 4))
			for i := range 4 {
				s.SendToShard(q, i, 4, fmt.Sprint(i))
			}
			s.QueueAttributes(q) // opens the shards
			testcheck.Elapse(2 * time.Second)
			counts := map[string]string{}
			for range 12 {
				for _, m := range s.Receive(q, object{"VisibilityTimeout": 0, "AttributeNames": []string{"ApproximateReceiveCount"}}) {
					counts[teststack.Text(m["Body"])] += teststack.Text(teststack.Nested(m, "Attributes")["ApproximateReceiveCount"])
				}
			}
			if got := fmt.Sprint(counts); got != "map[0:123 1:123 2:123 3:123]" {
				t.Errorf("%s: the receive counts by shard are %s", name, got)
			}
		})
	}
}

// The owner is lost after it has journaled a lease. Another shard has a message by then.
func TestReceiveRecoversTheLeaseOfALostShard(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q.fifo", teststack.Sharded("q.fifo", 3, "VisibilityTimeout", "600"))
		at, lost := f.ShardOwner("q.fifo", 0, 3), f.ShardOwner("q.fifo", 1, 3)
		at.SendToShard(q, 1, 3, "first")
		at.QueueAttributes(q)
		queue, _ := at.Catalog.Cached("q.fifo")
		release := f.Control.HoldAcks(journal.FlatPath(teststack.StateRoot, "q.fifo", queue.Consumer, queue.Incarnation))
		ask := object{"WaitTimeSeconds": 10, "AttributeNames": []string{"ApproximateReceiveCount"}}
		var got []object
		var poll sync.WaitGroup
		poll.Go(func() { got = at.Receive(q, ask) })
		testcheck.Elapse(200 * time.Millisecond)
		thaw := f.Net.Link(lost.Name, at.Name).Hold()
		release()
		at.SendToShard(q, 0, 3, "other")
		testcheck.Elapse(200 * time.Millisecond)
		lost.Cluster.Close()
		testcheck.Elapse(200 * time.Millisecond)
		thaw()
		f.Kill(lost)
		poll.Wait()
		var seen []string
		for _, m := range slices.Concat(got, at.Receive(q, ask)) {
			seen = append(seen, fmt.Sprint(m["Body"], " ", teststack.Nested(m, "Attributes")["ApproximateReceiveCount"]))
		}
		if fmt.Sprint(seen) != "[first 1 other 1]" {
			t.Errorf("received %v", seen)
		}
	})
}

// Every probe of one shard takes too long, and the other shards always have messages.
func TestDistantShardDoesNotStarve(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q", teststack.Sharded("q", 3))
		at, far := f.ShardOwner("q", 0, 3), f.ShardOwner("q", 1, 3)
		for i := range 45 {
			at.SendToShard(q, i%3, 3, fmt.Sprint(i%3))
		}
		at.QueueAttributes(q)
		testcheck.Elapse(time.Second)
		served := 0
		for range 15 {
			time.AfterFunc(150*time.Millisecond, f.Net.Link(far.Name, at.Name).Hold())
			if at.Receive(q, object{"MaxNumberOfMessages": 1})[0]["Body"] == "1" {
				served++
			}
			testcheck.Elapse(200 * time.Millisecond)
		}
		if served < 2 {
			t.Errorf("the distant shard served %d of 15 receives", served)
		}
	})
}

func TestBrokenShardCountsAsEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		s := f.All[0]
		// broken creates a queue with two shards, and corrupts the journals of the given ones.
		broken := func(name string, shards ...int64) string {
			url := s.CreateQueue(name, teststack.Sharded(name, 2))
			for _, shard := range shards {
				corruptShard(s.Stack, name, shard)
			}
			return url
		}
		half, whole := broken("half.fifo", 1), broken("whole.fifo", 0, 1)
		for i, ask := range []object{{"WaitTimeSeconds": 0}, {"WaitTimeSeconds": 3}, {"ReceiveRequestAttemptId": "r"}} {
			if got := s.Receive(half, ask); len(got) != 0 {
				t.Errorf("%v: received %v", ask, got)
			}
			s.SendToShard(half, 0, 2, fmt.Sprint(i))
			began := time.Now()
			got := s.Receive(half, ask)
			if len(got) != 1 {
				t.Fatalf("%v: received %v", ask, got)
			}
			s.Call("DeleteMessage", object{"QueueUrl": half, "ReceiptHandle": got[0]["ReceiptHandle"]})
			ask["QueueUrl"] = whole
			if code := s.ErrorCode("ReceiveMessage", ask); code != "ServiceUnavailable" {
				t.Errorf("%v: a receive from broken shards failed with %s", ask, code)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("%v: the receives took %v", ask, took)
			}
		}
	})
}

// One owner loses the topic server but still responds to its peers, while consumers receive without a pause.
func TestOwnerWithoutDatabaseDelaysOnlyItsShard(t *testing.T) {
	testsize.Slow(t)
	const consumers = 9
	for _, latency := range []time.Duration{5 * time.Millisecond, 150 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency}, "a", "b", "c")
			q := f.All[0].CreateQueue("q", teststack.Sharded("q", 3))
			at, cutOff := f.ShardOwner("q", 0, 3), f.ShardOwner("q", 1, 3)
			for i := range 60 {
				var entries []object
				for id := range 10 {
					entries = append(entries, object{"Id": fmt.Sprint(id), "MessageBody": "m", "MessageGroupId": teststack.GroupInShard(i%3, 3)})
				}
				at.Call("SendMessageBatch", object{"QueueUrl": q, "Entries": entries})
			}
			at.QueueAttributes(q)
			testcheck.Elapse(2 * time.Second)
			var received atomic.Int64
			var stop atomic.Bool
			var running sync.WaitGroup
			for range consumers {
				running.Go(func() {
					for i := 0; i < 100 && !stop.Load(); i++ {
						got := at.Receive(q, object{"MaxNumberOfMessages": 1, "WaitTimeSeconds": 5})
						received.Add(int64(len(got)))
					}
				})
			}
			count := func(roundTrips time.Duration) int64 {
				before := received.Load()
				testcheck.Elapse(roundTrips * latency)
				return received.Load() - before
			}
			count(8)
			healthy := count(12)
			reconnect := cutOff.YDBLink.Hold()
			count(8)
			degraded := count(12)
			stop.Store(true)
			reconnect()
			running.Wait()
			if healthy < 11*consumers || degraded < healthy*6/10 {
				t.Errorf("at %v, 12 round trips delivered %d messages before the loss and %d after it", latency, healthy, degraded)
			}
		})
	}
}

// The first poll is busy with shards that are still loading, while the second skips them and begins to wait.
func TestSlowShardsKeepTheOrderOfLongPolls(t *testing.T) {
	for _, first := range []object{{"WaitTimeSeconds": 20}, {"WaitTimeSeconds": 20, "ReceiveRequestAttemptId": "r"}} {
		teststack.Run(t, distant(), func(t *testing.T, s *teststack.Stack) {
			q := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 3))

			var polls sync.WaitGroup
			for i, request := range []object{first, {"WaitTimeSeconds": 20}} {
				polls.Go(func() {
					if got := s.Receive(q, request); len(got) != 1 || got[0]["Body"] != fmt.Sprint(i) {
						t.Errorf("poll %d, %v: received %v, want message %d", i, request, got, i)
					}
				})
				testcheck.Elapse(150 * time.Millisecond)
			}

			for i := range 2 {
				testcheck.Elapse(5 * time.Second)
				s.SendToShard(q, i, 3, fmt.Sprint(i))
			}
			polls.Wait()
		})
	}
}
