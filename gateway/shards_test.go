package gateway_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/shard"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// sharded returns the attributes of a queue with n shards.
func sharded(name string, n int, more ...string) object {
	attributes := object{"YdbShards": fmt.Sprint(n)}
	if strings.HasSuffix(name, ".fifo") {
		attributes["FifoQueue"], attributes["DeduplicationScope"], attributes["ContentBasedDeduplication"] = "true", "messageGroup", "true"
	}
	for pair := range slices.Chunk(more, 2) {
		attributes[pair[0]] = pair[1]
	}
	return attributes
}

// groupIn returns a message group that belongs to one of n shards.
func groupIn(s, n int) string {
	for i := 0; ; i++ {
		if group := fmt.Sprint("g", i); shard.OfKey(partition.GroupHash(group), n) == s {
			return group
		}
	}
}

func (s *stack) sendTo(queueURL string, shard, shards int, body string) object {
	s.t.Helper()
	return s.call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": groupIn(shard, shards)})
}

// takeAll deletes and returns the messages that short polls find.
func (s *stack) takeAll(queueURL string) (bodies []string) {
	s.t.Helper()
	for range 1000 {
		got := s.messages(queueURL, object{"WaitTimeSeconds": 0})
		if len(got) == 0 {
			break
		}
		for _, m := range got {
			bodies = append(bodies, text(m["Body"]))
			s.call("DeleteMessage", object{"QueueUrl": queueURL, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
	return bodies
}

// uncommitted returns how many messages of a queue's topic are not committed.
func (s *stack) uncommitted(name string) (n int64, err error) {
	described, err := ydb.Describe(s.t.Context(), s.conn.Topics(), ydb.DescribeRequest{Path: "/local/" + name, Consumer: "ydb-sqs-consumer"})
	if err != nil {
		return 0, err
	}
	for _, p := range described.Partitions {
		n += p.End - p.Committed
	}
	return n, nil
}

// shardOwner returns the gateway that owns a shard.
func (f *fleet) shardOwner(name string, s, n int) *fleetMember {
	at, _, _ := f.all[0].cluster.Home(shard.Name("/local/"+name+"@ydb-sqs-consumer", s, n))
	return f.all[slices.IndexFunc(f.all, func(m *fleetMember) bool { return m.name == at.Name })]
}

// inShardFleet runs a test with three gateways in virtual time.
func inShardFleet(t *testing.T, test func(t *testing.T, f *fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		test(t, (&fleet{t: t, net: newNetwork(), before: func() {}}).open([]string{"a", "b", "c"}))
	})
}

func TestShardsAttribute(t *testing.T) {
	t.Parallel()
	s := newStack(t, nil)
	s.create("whole", nil)
	q := s.create("q", sharded("q", 4))
	for _, c := range []struct {
		action string
		params object
		want   string
	}{
		{"CreateQueue", object{"QueueName": "x", "Attributes": object{"YdbShards": "0"}}, "from 1 to 16"},
		{"CreateQueue", object{"QueueName": "x", "Attributes": object{"YdbShards": "17"}}, "from 1 to 16"},
		{"CreateQueue", object{"QueueName": "x.fifo", "Attributes": object{"YdbShards": "2", "FifoQueue": "true"}}, "Set DeduplicationScope to messageGroup"},
		{"CreateQueue", object{"QueueName": "x", "Attributes": sharded("x", 4, "YdbMinActivePartitions", "6")}, "a multiple of 4"},
		{"CreateQueue", object{"QueueName": "x", "Attributes": sharded("x", 4, "YdbMaxActivePartitions", "3")}, "at least 4"},
		{"CreateQueue", object{"QueueName": "whole@other", "Attributes": sharded("x", 2)}, "partition 0 spans several shards"},
		{"CreateQueue", object{"QueueName": "q", "Attributes": sharded("q", 2)}, "different value for attribute YdbShards"},
		{"SetQueueAttributes", object{"QueueUrl": q, "Attributes": sharded("q", 2)}, "fixed at 4"},
	} {
		got, err := s.send(t.Context(), s.request(c.action, c.params))
		if err != nil || got.status != 400 || !strings.Contains(string(got.body), c.want) {
			t.Errorf("%s %v: %d %s, %v; want %q", c.action, c.params, got.status, got.body, err, c.want)
		}
	}
	s.call("SetQueueAttributes", object{"QueueUrl": q, "Attributes": sharded("q", 4)})
	if got := member(s.call("GetQueueAttributes", object{"QueueUrl": q, "AttributeNames": []string{"YdbShards"}}), "Attributes"); got["YdbShards"] != "4" {
		t.Errorf("attributes %v", got)
	}
	if names := s.catalog.List("", "", 10); len(names) != 2 {
		t.Errorf("the queues are %v", names)
	}
	// A second queue on the topic may divide it differently.
	other := s.create("q@other", sharded("q", 2))
	for i := range 4 {
		s.sendTo(q, i, 4, fmt.Sprint(i))
	}
	for _, url := range []string{q, other} {
		if got := slices.Sorted(slices.Values(s.takeAll(url))); fmt.Sprint(got) != "[0 1 2 3]" {
			t.Errorf("%s has %v", url, got)
		}
	}
}

func TestShardsNeedTheUpgrade(t *testing.T) {
	t.Parallel()
	s := parts{catalog: func(o *catalog.Options) { o.Upgraded = func() bool { return false } }}.serve(t)
	got, err := s.send(t.Context(), s.request("CreateQueue", object{"QueueName": "q", "Attributes": sharded("q", 2)}))
	if err != nil || !strings.Contains(string(got.body), "Upgrade all gateways") {
		t.Errorf("%d %s, %v", got.status, got.body, err)
	}
	s.create("q", sharded("q", 1))
}

func TestJournalGrowsWithTheQueue(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	s := newStack(t, nil)
	for i, c := range []struct {
		attributes object
		want       int
	}{
		{nil, 1},
		{object{"YdbMinActivePartitions": "40"}, 3},
		{object{"YdbMaxActivePartitions": "100"}, 7},
		{sharded("", 16), 16},
		{sharded("", 2, "YdbMinActivePartitions", "40"), 4},
	} {
		name := fmt.Sprint("q", i)
		url := s.create(name, c.attributes)
		q, _ := s.catalog.Look(name)
		described, err := (&journal.Topics{Topics: s.conn.Topics()}).Describe(t.Context(), journal.FlatPath(simStateRoot, name, q.Consumer, q.Incarnation))
		testcheck.Must(t, err)
		if len(described.GetPartitions()) != c.want {
			t.Errorf("%v: the journal has %d partitions, want %d", c.attributes, len(described.GetPartitions()), c.want)
		}
		for g := range 16 {
			s.sendTo(url, g, 16, "x")
		}
		if got := s.takeAll(url); len(got) != 16 {
			t.Errorf("%v: received %d messages", c.attributes, len(got))
		}
	}
}

// Batches span owners, and whole-queue operations include every shard, at any gateway.
func TestShardedOperations(t *testing.T) {
	for _, name := range []string{"q", "q.fifo"} {
		inShardFleet(t, func(t *testing.T, f *fleet) {
			q := f.all[0].create(name, sharded(name, 5))
			var entries []object
			for i := range 10 {
				entries = append(entries, object{"Id": fmt.Sprint(i), "MessageBody": fmt.Sprint(i), "MessageGroupId": groupIn(i%5, 5)})
			}
			sent, _ := f.all[1].call("SendMessageBatch", object{"QueueUrl": q, "Entries": entries})["Successful"].([]any)
			ids := map[any]any{}
			for _, e := range sent {
				entry, _ := e.(object)
				ids[entry["Id"]] = entry["MessageId"]
			}
			var handles []object
			for range 5 {
				got := f.all[1].messages(q, object{"WaitTimeSeconds": 0})
				if len(got) != 2 || text(got[0]["Body"]) >= text(got[1]["Body"]) || got[0]["MessageId"] != ids[got[0]["Body"]] {
					t.Fatalf("%s: received %v, sent %v", name, got, ids)
				}
				for _, m := range got {
					handles = append(handles, object{"Id": m["Body"], "ReceiptHandle": m["ReceiptHandle"], "VisibilityTimeout": 100})
				}
			}
			kept := handles[9]
			handles[9] = object{"Id": "bad", "ReceiptHandle": "A_8garbage", "VisibilityTimeout": 0}
			for _, action := range []string{"ChangeMessageVisibilityBatch", "DeleteMessageBatch"} {
				failed, _ := f.all[2].call(action, object{"QueueUrl": q, "Entries": handles})["Failed"].([]any)
				if len(failed) != 1 || !strings.Contains(fmt.Sprint(failed), "Id:bad") {
					t.Errorf("%s: %s failed for %v", name, action, failed)
				}
			}
			for i := range 5 {
				f.all[0].sendTo(q, i, 5, "purged")
			}
			for _, m := range f.all {
				described, err := m.server.Overview().Describe(t.Context(), name)
				testcheck.Must(t, err)
				if got := fmt.Sprint(m.count(q, "ApproximateNumberOfMessages"), m.count(q, "ApproximateNumberOfMessagesNotVisible"), described.Counts); got != "5 1 {5 1 0 true}" {
					t.Errorf("%s: the counts at %s are %s, with %v in flight", name, m.name, got, kept["Id"])
				}
				if owners := slices.Compact(slices.Sorted(slices.Values(described.ShardOwners))); len(owners) != 3 || len(described.Partitions) != 5 || *described.Partitions[4].Shard != 4 {
					t.Errorf("%s: %s describes %+v", name, m.name, described)
				}
			}
			f.all[1].call("PurgeQueue", object{"QueueUrl": q})
			if code := f.all[2].rejected("PurgeQueue", object{"QueueUrl": q}); !strings.HasSuffix(code, "PurgeQueueInProgress") {
				t.Errorf("%s: a second purge: %s", name, code)
			}
			if n := f.all[2].count(q, "ApproximateNumberOfMessages") + f.all[2].count(q, "ApproximateNumberOfMessagesNotVisible"); n != 0 {
				t.Errorf("%s: a purge left %d messages", name, n)
			}
			var poll sync.WaitGroup
			poll.Go(func() {
				if code := f.all[0].rejected("ReceiveMessage", object{"QueueUrl": q, "WaitTimeSeconds": 20}); !strings.HasSuffix(code, "NonExistentQueue") {
					t.Errorf("%s: a poll of a deleted queue: %s", name, code)
				}
			})
			synctest.Wait()
			f.all[1].call("DeleteQueue", object{"QueueUrl": q})
			poll.Wait()
			if n := f.all[0].journalCount(); n != 0 {
				t.Errorf("%s: %d journals are left", name, n)
			}
		})
	}
}

func TestAnyShardWakesLongPolls(t *testing.T) {
	testsize.Slow(t)
	inShardFleet(t, func(t *testing.T, f *fleet) {
		q := f.all[0].create("q", sharded("q", 5))
		for s := range 5 {
			const polls = 30
			var waiting sync.WaitGroup
			for i := range polls {
				waiting.Go(func() {
					if got := f.all[i%2].messages(q, object{"MaxNumberOfMessages": 1, "WaitTimeSeconds": 20, "VisibilityTimeout": 600}); len(got) != 1 {
						t.Errorf("a poll for shard %d got %v", s, got)
					}
				})
			}
			rest(t.Context(), 15*time.Second) // The next round outlasts the watches of this one.
			began := time.Now()
			for range polls {
				f.all[2].sendTo(q, s, 5, "x")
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
	f := newFleet(t, "a", "b", "c")
	q := f.all[0].create("q", sharded("q", 3))
	for i := range 60 {
		m := f.all[i/3%3]
		m.sendTo(q, i%3, 3, fmt.Sprint(i))
		if got := m.takeAll(q); fmt.Sprint(got) != fmt.Sprint([]int{i}) {
			t.Fatalf("round %d: %v", i, got)
		}
	}
}

func TestAttemptIDAcrossShards(t *testing.T) {
	inShardFleet(t, func(t *testing.T, f *fleet) {
		q := f.all[0].create("q.fifo", sharded("q.fifo", 5))
		for s := range 5 {
			f.all[0].sendTo(q, s, 5, fmt.Sprint(s))
		}
		seen := map[any]bool{}
		for i := range 5 {
			attempt := object{"ReceiveRequestAttemptId": fmt.Sprint("attempt", i)}
			first := f.all[0].messages(q, attempt)
			for _, m := range f.all {
				if again := m.messages(q, attempt); len(first) != 1 || fmt.Sprint(again) != fmt.Sprint(first) {
					t.Fatalf("the retry at %s got %v, want %v", m.name, again, first)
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
	inShardFleet(t, func(t *testing.T, f *fleet) {
		at := f.all[0]
		q := at.create("q", sharded("q", 3))
		for i := range 300 {
			at.sendTo(q, i%3, 3, fmt.Sprint(i%3))
		}
		shares := func(interval time.Duration) []int {
			served := make([]int, 3)
			for range 45 {
				served[text(at.messages(q, object{"MaxNumberOfMessages": 1})[0]["Body"])[0]-'0']++
				rest(t.Context(), interval)
			}
			return slices.Sorted(slices.Values(served))
		}
		if got := shares(10 * time.Millisecond); got[0] < 4 || got[2] < 30 {
			t.Errorf("receives of fresh messages by shard: %v; want most at the local one, and one in 100 ms at the others", got)
		}
		rest(t.Context(), time.Second)
		if got := shares(0); got[0] != 15 {
			t.Errorf("receives of a backlog by shard: %v", got)
		}
	})
}

// While a gateway is frozen, the other shards deliver. What its shard leases late is released.
func TestSilentOwnerDelaysOnlyItsShard(t *testing.T) {
	inShardFleet(t, func(t *testing.T, f *fleet) {
		q := f.all[0].create("q", sharded("q", 3))
		at, frozen := f.shardOwner("q", 0, 3), f.shardOwner("q", 1, 3)
		for i := range 30 {
			at.sendTo(q, i%3, 3, fmt.Sprint(i%3))
		}
		at.count(q, "ApproximateNumberOfMessages")
		thaw := []func(){f.net.way(frozen.name, at.name).hold(), f.net.way(frozen.name, f.shardOwner("q", 2, 3).name).hold()}
		began := time.Now()
		for range 20 {
			if got := at.messages(q, object{"MaxNumberOfMessages": 1}); len(got) != 1 || got[0]["Body"] == "1" {
				t.Fatalf("received %v", got)
			}
		}
		if took := time.Since(began); took > 150*time.Millisecond {
			t.Errorf("the other shards took %v", took)
		}
		for _, open := range thaw {
			open()
		}
		rest(t.Context(), time.Second)
		got := at.messages(q, object{"AttributeNames": []string{"ApproximateReceiveCount"}})
		if len(got) != 10 || slices.ContainsFunc(got, func(m object) bool { return member(m, "Attributes")["ApproximateReceiveCount"] != "1" }) {
			t.Errorf("the shard then delivered %v", got)
		}
	})
}

// The server gives a shard's session the children of a split at once, and committing one of them early would
// lose the parent's messages.
func TestShardCommitsAcrossASplit(t *testing.T) {
	check := func(t *testing.T, s *stack, control *topicd.Control) {
		control.CommitAncestors()
		q := s.create("q", sharded("q", 2))
		s.sendTo(q, 0, 2, "committed")
		s.takeAll(q)
		rest(t.Context(), 3*time.Second) // The read session is open now.
		s.sendTo(q, 0, 2, "held")
		held := s.messages(q, object{"VisibilityTimeout": 600})
		testcheck.Must(t, control.Split("/local/q", 0))
		for g := range 8 {
			s.sendTo(q, g, 8, "later")
		}
		if got := s.takeAll(q); len(got) != 8 {
			t.Fatalf("received %v", got)
		}
		rest(t.Context(), 10*time.Second)
		if n, err := s.uncommitted("q"); n != 5 {
			t.Errorf("%d messages are uncommitted (%v), want the parent's and the four of its children", n, err)
		}
		s.call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": held[0]["ReceiptHandle"]})
		rest(t.Context(), 10*time.Second)
		if n, err := s.uncommitted("q"); n != 0 || err != nil {
			t.Errorf("%d messages are uncommitted: %v", n, err)
		}
	}
	inShardFleet(t, func(t *testing.T, f *fleet) { check(t, f.all[0].stack, f.control) })
	synctest.Test(t, func(t *testing.T) {
		s := assemble(t, nil)
		s.url, s.client = "http://127.0.0.1:9324", &http.Client{Transport: direct{s.handler}}
		check(t, s, s.control)
	})
}

func TestShardedDeadLettersAndMoveTask(t *testing.T) {
	inShardFleet(t, func(t *testing.T, f *fleet) {
		m := f.all[0]
		dead := m.create("dead.fifo", sharded("dead.fifo", 3))
		q := m.create("q.fifo", sharded("q.fifo", 2, "RedrivePolicy", `{"maxReceiveCount":1,"deadLetterTargetArn":"`+simQueuePrefix+`dead.fifo"}`))
		for g := range 6 {
			m.sendTo(q, g, 6, fmt.Sprint(g))
		}
		for range 6 {
			m.messages(q, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 1})
		}
		if n := m.count(dead, "ApproximateNumberOfMessages"); n != 6 {
			t.Fatalf("%d dead letters", n)
		}
		moved := 0
		for round, n := 0, 1; n > 0 && round < 10; round++ { // as a move task does
			var err error
			n, err = f.all[round%3].server.MoveMessages(t.Context(), "dead.fifo", "", 100)
			testcheck.Must(t, err)
			moved += n
		}
		if moved != 6 {
			t.Errorf("moved %d messages", moved)
		}
		if got := slices.Sorted(slices.Values(m.takeAll(q))); fmt.Sprint(got) != "[0 1 2 3 4 5]" {
			t.Errorf("moved back: %v", got)
		}
	})
}

// The description that reveals the children is slow, but the send to one of them has been acknowledged.
func TestShortPollFindsASendToANewPartition(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		q := s.create("q", nil)
		s.takeAll(q)
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeConsumer" && p.Direction == topicd.FromClient {
				return topicd.Fault{Delay: time.Second}
			}
			return topicd.Fault{}
		})
		testcheck.Must(t, s.control.Split("/local/q", 0))
		s.call("SendMessage", object{"QueueUrl": q, "MessageBody": "child"})
		if got := s.takeAll(q); len(got) != 1 {
			t.Errorf("received %v", got)
		}
	})
}
