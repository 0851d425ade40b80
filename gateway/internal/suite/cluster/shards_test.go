package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// uncommitted returns how many messages of a queue's topic are not committed.
func uncommitted(s *teststack.Stack, name string) (n int64, err error) {
	described, err := ydb.Describe(s.T.Context(), s.Conn.Topics(), ydb.DescribeRequest{Path: "/local/" + name, Consumer: "ydb-sqs-consumer"})
	if err != nil {
		return 0, err
	}
	for _, p := range described.Partitions {
		n += p.End - p.Committed
	}
	return n, nil
}

func TestShardsAttribute(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("whole", nil)
	q := s.CreateQueue("q", teststack.Sharded("q", 4))
	for _, c := range []struct {
		action string
		params object
		want   string
	}{
		{"CreateQueue", object{"QueueName": "x", "Attributes": object{"YdbShards": "0"}}, "from 1 to 16"},
		{"CreateQueue", object{"QueueName": "x", "Attributes": object{"YdbShards": "17"}}, "from 1 to 16"},
		{"CreateQueue", object{"QueueName": "x.fifo", "Attributes": object{"YdbShards": "2", "FifoQueue": "true"}}, "Set DeduplicationScope to messageGroup"},
		{"CreateQueue", object{"QueueName": "x", "Attributes": teststack.Sharded("x", 4, "YdbMinActivePartitions", "6")}, "a multiple of 4"},
		{"CreateQueue", object{"QueueName": "x", "Attributes": teststack.Sharded("x", 4, "YdbMaxActivePartitions", "3")}, "at least 4"},
		{"CreateQueue", object{"QueueName": "whole@other", "Attributes": teststack.Sharded("x", 2)}, "partition 0 spans several shards"},
		{"CreateQueue", object{"QueueName": "q", "Attributes": teststack.Sharded("q", 2)}, "different value for attribute YdbShards"},
		{"SetQueueAttributes", object{"QueueUrl": q, "Attributes": teststack.Sharded("q", 2)}, "fixed at 4"},
	} {
		got, err := s.Do(t.Context(), s.Request(c.action, c.params))
		if err != nil || got.Status != 400 || !strings.Contains(string(got.Body), c.want) {
			t.Errorf("%s %v: %d %s, %v; want %q", c.action, c.params, got.Status, got.Body, err, c.want)
		}
	}
	s.Call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": teststack.Sharded("q", 4)})
	if got := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": q, "AttributeNames": []string{"YdbShards"}}), "Attributes"); got["YdbShards"] != "4" {
		t.Errorf("attributes %v", got)
	}
	if names := s.Catalog.List("", "", 10); len(names) != 2 {
		t.Errorf("the queues are %v", names)
	}
	// A second queue on the topic may divide it differently.
	other := s.CreateQueue("q@other", teststack.Sharded("q", 2))
	for i := range 4 {
		s.SendToShard(q, i, 4, fmt.Sprint(i))
	}
	for _, url := range []string{q, other} {
		if got := slices.Sorted(slices.Values(s.DrainNow(url))); fmt.Sprint(got) != "[0 1 2 3]" {
			t.Errorf("%s has %v", url, got)
		}
	}
}

func TestJournalGrowsWithTheQueue(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	for i, c := range []struct {
		attributes object
		want       int
	}{
		{nil, 1},
		{object{"YdbMinActivePartitions": "40"}, 3},
		{object{"YdbMaxActivePartitions": "100"}, 7},
		{teststack.Sharded("", 16), 16},
		{teststack.Sharded("", 2, "YdbMinActivePartitions", "40"), 4},
	} {
		name := fmt.Sprint("q", i)
		url := s.CreateQueue(name, c.attributes)
		q, _ := s.Catalog.Cached(name)
		described, err := (&journal.Topics{Topics: s.Conn.Topics()}).Describe(t.Context(), journal.FlatPath(teststack.StateRoot, name, q.Consumer, q.Incarnation))
		testcheck.Must(t, err)
		if len(described.GetPartitions()) != c.want {
			t.Errorf("%v: the journal has %d partitions, want %d", c.attributes, len(described.GetPartitions()), c.want)
		}
		for g := range 16 {
			s.SendToShard(url, g, 16, "x")
		}
		if got := s.DrainNow(url); len(got) != 16 {
			t.Errorf("%v: received %d messages", c.attributes, len(got))
		}
	}
}

// Batches span owners, and whole-queue operations include every shard, at any gateway.
func TestShardedOperations(t *testing.T) {
	for _, name := range []string{"q", "q.fifo"} {
		teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
			q := f.All[0].CreateQueue(name, teststack.Sharded(name, 5))
			var entries []object
			for i := range 10 {
				entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": fmt.Sprint(i), "MessageGroupId": teststack.GroupInShard(i%5, 5)})
			}
			sent, _ := f.All[1].Call("SendMessageBatch", object{"QueueUrl": q, "Entries": entries})["Successful"].([]any)
			ids := map[any]any{}
			for _, e := range sent {
				entry, _ := e.(object)
				ids[entry["Id"]] = entry["MessageId"]
			}
			var handles []object
			for range 5 {
				got := f.All[1].Receive(q, object{"WaitTimeSeconds": 0})
				if len(got) != 2 || teststack.Text(got[0]["Body"]) >= teststack.Text(got[1]["Body"]) || got[0]["MessageId"] != ids[got[0]["Body"]] {
					t.Fatalf("%s: received %v, sent %v", name, got, ids)
				}
				for _, m := range got {
					handles = append(handles, object{"Id": m["Body"], "ReceiptHandle": m["ReceiptHandle"], "VisibilityTimeout": 100})
				}
			}
			kept := handles[9]
			handles[9] = object{"Id": "bad", "ReceiptHandle": "A_8garbage", "VisibilityTimeout": 0}
			for _, action := range []string{"ChangeMessageVisibilityBatch", "DeleteMessageBatch"} {
				failed, _ := f.All[2].Call(action, object{"QueueUrl": q, "Entries": handles})["Failed"].([]any)
				if len(failed) != 1 || !strings.Contains(fmt.Sprint(failed), "Id:bad") {
					t.Errorf("%s: %s failed for %v", name, action, failed)
				}
			}
			for i := range 5 {
				f.All[0].SendToShard(q, i, 5, "purged")
			}
			for _, m := range f.All {
				described, err := m.Server.Overview().Describe(t.Context(), name)
				testcheck.Must(t, err)
				if got := fmt.Sprint(m.Count(q, "ApproximateNumberOfMessages"), m.Count(q, "ApproximateNumberOfMessagesNotVisible"), described.Counts); got != "5 1 {5 1 0 true}" {
					t.Errorf("%s: the counts at %s are %s, with %v in flight", name, m.Name, got, kept["Id"])
				}
				if owners := slices.Compact(slices.Sorted(slices.Values(described.ShardOwners))); len(owners) != 3 || len(described.Partitions) != 5 || *described.Partitions[4].Shard != 4 {
					t.Errorf("%s: %s describes %+v", name, m.Name, described)
				}
			}
			f.All[1].Call("PurgeQueue", object{"QueueUrl": q})
			if code := f.All[2].ErrorCode("PurgeQueue", object{"QueueUrl": q}); !strings.HasSuffix(code, "PurgeQueueInProgress") {
				t.Errorf("%s: a second purge: %s", name, code)
			}
			if n := f.All[2].Count(q, "ApproximateNumberOfMessages") + f.All[2].Count(q, "ApproximateNumberOfMessagesNotVisible"); n != 0 {
				t.Errorf("%s: a purge left %d messages", name, n)
			}
			var poll sync.WaitGroup
			poll.Go(func() {
				if code := f.All[0].ErrorCode("ReceiveMessage", object{"QueueUrl": q, "WaitTimeSeconds": 20}); !strings.HasSuffix(code, "NonExistentQueue") {
					t.Errorf("%s: a poll of a deleted queue: %s", name, code)
				}
			})
			synctest.Wait()
			f.All[1].Call("DeleteQueue", object{"QueueUrl": q})
			poll.Wait()
			if n := len(f.All[0].PathsBelow(teststack.StateRoot + "/journal")); n != 0 {
				t.Errorf("%s: %d journals are left", name, n)
			}
		})
	}
}

func TestAnyShardWakesLongPolls(t *testing.T) {
	testsize.Slow(t)
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q", teststack.Sharded("q", 5))
		for s := range 5 {
			const polls = 30
			var waiting sync.WaitGroup
			for i := range polls {
				waiting.Go(func() {
					if got := f.All[i%2].Receive(q, object{"MaxNumberOfMessages": 1, "WaitTimeSeconds": 20, "VisibilityTimeout": 600}); len(got) != 1 {
						t.Errorf("a poll for shard %d got %v", s, got)
					}
				})
			}
			teststack.Sleep(t.Context(), 15*time.Second) // The next round outlasts the watches of this one.
			began := time.Now()
			for range polls {
				f.All[2].SendToShard(q, s, 5, "x")
			}
			waiting.Wait()
			if time.Since(began) > 200*time.Millisecond {
				t.Errorf("the polls for shard %d took %v", s, time.Since(began))
			}
		}
	})
}

// A shard that is watched as empty still has a send that was just acknowledged.
func TestShortPollFindsASendInAnyShard(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	f := teststack.NewFleet(t, teststack.FleetOptions{TCP: true}, "a", "b", "c")
	q := f.All[0].CreateQueue("q", teststack.Sharded("q", 3))
	for i := range 60 {
		m := f.All[i/3%3]
		m.SendToShard(q, i%3, 3, fmt.Sprint(i))
		if got := m.DrainNow(q); fmt.Sprint(got) != fmt.Sprint([]int{i}) {
			t.Fatalf("round %d: %v", i, got)
		}
	}
}

func TestAttemptIDAcrossShards(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q.fifo", teststack.Sharded("q.fifo", 5))
		for s := range 5 {
			f.All[0].SendToShard(q, s, 5, fmt.Sprint(s))
		}
		seen := map[any]bool{}
		for i := range 5 {
			attempt := object{"ReceiveRequestAttemptId": fmt.Sprint("attempt", i)}
			first := f.All[0].Receive(q, attempt)
			for _, m := range f.All {
				if again := m.Receive(q, attempt); len(first) != 1 || fmt.Sprint(again) != fmt.Sprint(first) {
					t.Fatalf("the retry at %s got %v, want %v", m.Name, again, first)
				}
			}
			seen[first[0]["Body"]] = true
		}
		if len(seen) != 5 {
			t.Errorf("received %v", seen)
		}
	})
}

// All receives arrive at one gateway, whose own shard never runs out of messages.
func TestNoShardStarves(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		at := f.All[0]
		q := at.CreateQueue("q", teststack.Sharded("q", 3))
		for i := range 300 {
			at.SendToShard(q, i%3, 3, fmt.Sprint(i%3))
		}
		shares := func(interval time.Duration) []int {
			served := make([]int, 3)
			for range 45 {
				served[teststack.Text(at.Receive(q, object{"MaxNumberOfMessages": 1})[0]["Body"])[0]-'0']++
				teststack.Sleep(t.Context(), interval)
			}
			return slices.Sorted(slices.Values(served))
		}
		if got := shares(10 * time.Millisecond); got[0] < 4 || got[2] < 30 {
			t.Errorf("receives of fresh messages by shard: %v; want most at the local one, and one in 100 ms at the others", got)
		}
		teststack.Sleep(t.Context(), time.Second)
		if got := shares(0); got[0] != 15 {
			t.Errorf("receives of a backlog by shard: %v", got)
		}
	})
}

// While a gateway is frozen, the other shards deliver. What its shard leases late is released.
func TestSilentOwnerDelaysOnlyItsShard(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		q := f.All[0].CreateQueue("q", teststack.Sharded("q", 3))
		at, frozen := f.ShardOwner("q", 0, 3), f.ShardOwner("q", 1, 3)
		for i := range 30 {
			at.SendToShard(q, i%3, 3, fmt.Sprint(i%3))
		}
		at.Count(q, "ApproximateNumberOfMessages")
		thaw := []func(){f.Net.Link(frozen.Name, at.Name).Hold(), f.Net.Link(frozen.Name, f.ShardOwner("q", 2, 3).Name).Hold()}
		began := time.Now()
		for range 20 {
			if got := at.Receive(q, object{"MaxNumberOfMessages": 1}); len(got) != 1 || got[0]["Body"] == "1" {
				t.Fatalf("received %v", got)
			}
		}
		if took := time.Since(began); took > 150*time.Millisecond {
			t.Errorf("the other shards took %v", took)
		}
		for _, open := range thaw {
			open()
		}
		teststack.Sleep(t.Context(), time.Second)
		got := at.Receive(q, object{"AttributeNames": []string{"ApproximateReceiveCount"}})
		if len(got) != 10 || slices.ContainsFunc(got, func(m object) bool { return teststack.Nested(m, "Attributes")["ApproximateReceiveCount"] != "1" }) {
			t.Errorf("the shard then delivered %v", got)
		}
	})
}

// The server gives a shard's session the children of a split at once, and committing one of them early would
// lose the parent's messages.
func TestShardCommitsAcrossASplit(t *testing.T) {
	check := func(t *testing.T, s *teststack.Stack, control *topicd.Control) {
		control.CommitAncestors()
		q := s.CreateQueue("q", teststack.Sharded("q", 2))
		s.SendToShard(q, 0, 2, "committed")
		s.DrainNow(q)
		teststack.Sleep(t.Context(), 3*time.Second) // The read session is open now.
		s.SendToShard(q, 0, 2, "held")
		held := s.Receive(q, object{"VisibilityTimeout": 600})
		testcheck.Must(t, control.Split("/local/q", 0))
		for g := range 8 {
			s.SendToShard(q, g, 8, "later")
		}
		if got := s.DrainNow(q); len(got) != 8 {
			t.Fatalf("received %v", got)
		}
		teststack.Sleep(t.Context(), 10*time.Second)
		if n, err := uncommitted(s, "q"); n != 5 {
			t.Errorf("%d messages are uncommitted (%v), want the parent's and the four of its children", n, err)
		}
		s.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": held[0]["ReceiptHandle"]})
		teststack.Sleep(t.Context(), 10*time.Second)
		if n, err := uncommitted(s, "q"); n != 0 || err != nil {
			t.Errorf("%d messages are uncommitted: %v", n, err)
		}
	}
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) { check(t, f.All[0].Stack, f.Control) })
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, teststack.Options{})
		check(t, s, s.Control)
	})
}

func TestShardedDeadLettersAndMoveTask(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		m := f.All[0]
		dead := m.CreateQueue("dead.fifo", teststack.Sharded("dead.fifo", 3))
		q := m.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2, "RedrivePolicy", `{"maxReceiveCount":1,"deadLetterTargetArn":"`+teststack.QueueARNPrefix+`dead.fifo"}`))
		for g := range 6 {
			m.SendToShard(q, g, 6, fmt.Sprint(g))
		}
		for range 6 {
			m.Receive(q, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 1})
		}
		if n := m.Count(dead, "ApproximateNumberOfMessages"); n != 6 {
			t.Fatalf("%d dead letters", n)
		}
		ends := m.EndOffsets("dead.fifo")
		moved := 0
		for round, n := 0, 1; n > 0 && round < 10; round++ { // as a move task does
			var err error
			n, err = f.All[round%3].Server.Mover().MoveBelow(t.Context(), "dead.fifo", "", ends, 100)
			testcheck.Must(t, err)
			moved += n
		}
		if moved != 6 {
			t.Errorf("moved %d messages", moved)
		}
		if got := slices.Sorted(slices.Values(m.DrainNow(q))); fmt.Sprint(got) != "[0 1 2 3 4 5]" {
			t.Errorf("moved back: %v", got)
		}
	})
}

// The description that reveals the children is slow, but the send to one of them has been acknowledged.
func TestShortPollFindsASendToANewPartition(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		s.DrainNow(q)
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeConsumer" && p.Direction == topicd.FromClient {
				return topicd.Fault{Delay: time.Second}
			}
			return topicd.Fault{}
		})
		testcheck.Must(t, s.Control.Split("/local/q", 0))
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "child"})
		if got := s.DrainNow(q); len(got) != 1 {
			t.Errorf("received %v", got)
		}
	})
}
