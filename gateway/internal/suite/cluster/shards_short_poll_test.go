package cluster_test

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const throttledShards = 3

// withThrottledShards runs a test with an open, sharded queue under a read quota. s is one of three gateways.
func withThrottledShards(t *testing.T, test func(t *testing.T, s *teststack.Stack, q string)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m, q := openThrottledQueue(t, throttledShards, "a", "b", "c")
		test(t, m.Stack, q)
	})
}

// openThrottledQueue starts the named gateways under a read quota, and opens a sharded queue through the first one.
func openThrottledQueue(t *testing.T, shards int, gateways ...string) (first *teststack.FleetMember, q string) {
	t.Helper()
	f := teststack.NewFleet(t, teststack.FleetOptions{Profile: topicd.ProfileStrict, ReadQuota: true}, gateways...)
	first = f.All[0]

	q = first.CreateQueue("q", teststack.Sharded("q", shards, "YdbMaxActivePartitions", strconv.Itoa(shards), "YdbPartitionWriteSpeedBytes", "131072"))
	first.Receive(q, object{"WaitTimeSeconds": 1})
	return first, q
}

// sendBacklog sends messages to a shard of a throttled queue. Each takes a quarter of a second to read.
func sendBacklog(s *teststack.Stack, q string, shard, count, delaySeconds int) {
	s.T.Helper()
	for range count {
		s.Call("SendMessage", object{
			"QueueUrl": q, "MessageBody": strings.Repeat("x", 64<<10),
			"MessageGroupId": teststack.GroupInShard(shard, throttledShards), "DelaySeconds": delaySeconds,
		})
	}
}

// timeShortPoll returns how many messages a short poll finds, and how long it takes.
func timeShortPoll(s *teststack.Stack, q string) (found int, took time.Duration) {
	s.T.Helper()
	began := time.Now()
	got := s.Receive(q, object{"WaitTimeSeconds": 0})
	return len(got), time.Since(began)
}

func TestShortPollsDrainThrottledShards(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *teststack.Stack, q string) {
		const count = 30
		for shard := range throttledShards {
			sendBacklog(s, q, shard, count, 0)
			if got := len(s.DrainNow(q)); got != count {
				t.Fatalf("a short poll was empty after %d of the %d messages of shard %d", got, count, shard)
			}
		}

		if _, took := timeShortPoll(s, q); took > 0 {
			t.Errorf("a short poll of the drained queue took %v", took)
		}
	})
}

func TestShortPollWaitsOnceForAllShards(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *teststack.Stack, q string) {
		for shard := range throttledShards {
			sendBacklog(s, q, shard, 120, 900)
		}

		if found, took := timeShortPoll(s, q); found > 0 || took != 9*time.Second {
			t.Errorf("found %d messages after %v, want none after nine tenths of the request's timeout", found, took)
		}

		for range 3 {
			if found, took := timeShortPoll(s, q); found > 0 || took > 500*time.Millisecond {
				t.Errorf("after a poll has waited in vain, the next found %d messages after %v", found, took)
			}
		}
	})
}

func TestOwnersLearnThatAShortPollsClientHasLeft(t *testing.T) {
	testsize.Slow(t)
	for _, shards := range []int{1, throttledShards} {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{Profile: topicd.ProfileStrict, ReadQuota: true}, "a", "b")
			q := f.All[0].CreateQueue("q", teststack.Sharded("q", shards, "YdbMaxActivePartitions", strconv.Itoa(shards), "YdbPartitionWriteSpeedBytes", "131072"))
			f.All[0].Receive(q, object{"WaitTimeSeconds": 1})

			s := f.All[0].Stack
			if shards == 1 {
				_, others := f.Owner("q")
				s = others[0].Stack
			}
			sendBacklog(s, q, 0, 120, 900)

			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
			defer cancel()
			var first sync.WaitGroup
			defer first.Wait()
			first.Go(func() { _, _ = s.Do(ctx, s.Request("ReceiveMessage", object{"QueueUrl": q})) }) // It times out.
			<-ctx.Done()
			synctest.Wait()

			if found, took := timeShortPoll(s, q); found > 0 || took > 500*time.Millisecond {
				t.Errorf("%d shards: the next poll found %d messages after %v", shards, found, took)
			}
		})
	}
}

func TestBacklogOfOneShardDoesNotDelayAnother(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *teststack.Stack, q string) {
		sendBacklog(s, q, 0, 120, 900)
		sendBacklog(s, q, 1, 20, 900)
		s.SendToShard(q, 1, throttledShards, "behind 5 s of reading")
		s.SendToShard(q, 2, throttledShards, "visible")

		for _, limit := range []time.Duration{throttledShards * 200 * time.Millisecond, 6 * time.Second} {
			if found, took := timeShortPoll(s, q); found != 1 || took > limit {
				t.Errorf("found %d messages after %v, want one within %v", found, took, limit)
			}
		}
	})
}

func TestWaitingShortPollSeesEveryShard(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *teststack.Stack, q string) {
		sendBacklog(s, q, 0, 120, 900)
		sendBacklog(s, q, 1, 1, 2)

		if found, took := timeShortPoll(s, q); found != 1 || took > 2100*time.Millisecond {
			t.Errorf("found %d messages after %v, want the one that is due after 2 s", found, took)
		}
	})
}

// The first poll finds out that two shards are throttled. The next ones do not wait there before they ask the third.
func TestThrottledShardsDelayOnlyOneShortPoll(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *teststack.Stack, q string) {
		sendBacklog(s, q, 0, 120, 900)
		sendBacklog(s, q, 1, 120, 900)
		timeShortPoll(s, q)

		for range throttledShards { // Each poll begins at another shard.
			s.SendToShard(q, 2, throttledShards, "visible")
			if found, took := timeShortPoll(s, q); found != 1 || took >= 200*time.Millisecond {
				t.Errorf("found %d messages after %v, want one at once", found, took)
			}
		}
	})
}

// failFirstPartition ends the read sessions of a topic, and lets none open for partition 0.
func failFirstPartition(f *teststack.Fleet, topic string) (undo func()) {
	defer teststack.SleepSecond() // A send whose session ends would need a read to find its message.
	defer f.Control.KillSessions(topic)
	return f.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		session := m.GetStartPartitionSessionRequest().GetPartitionSession()
		if p.Path == topic && session != nil && session.GetPartitionId() == 0 {
			return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
		}
		return topicd.Fault{}
	})
}

func TestShortPollsWaitOnceForAnUnreadableShard(t *testing.T) {
	t.Parallel()
	for gateway := range 2 {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
			s := f.All[gateway]
			q := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2))
			s.Receive(q, object{"WaitTimeSeconds": 1})

			time.AfterFunc(3*time.Second, failFirstPartition(f, "/local/q.fifo"))
			s.SendToShard(q, 0, 2, "behind a short fault")
			if got := s.DrainNow(q); len(got) != 1 {
				t.Errorf("the drain got %q, want one message", got)
			}

			defer failFirstPartition(f, "/local/q.fifo")()
			s.SendToShard(q, 0, 2, "behind a lasting fault")
			timeShortPoll(s.Stack, q)
			if found, took := timeShortPoll(s.Stack, q); found > 0 || took > 500*time.Millisecond {
				t.Errorf("the second poll found %d messages after %v", found, took)
			}
		})
	}
}
