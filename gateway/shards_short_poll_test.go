package gateway_test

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

	"sqsgate/internal/testsize"
	"sqsgate/topicd"
)

const throttledShards = 3

// withThrottledShards runs a test with an open, sharded queue under a read quota. s is one of three gateways.
func withThrottledShards(t *testing.T, test func(t *testing.T, s *stack, q string)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m, q := openThrottledQueue(t, throttledShards, "a", "b", "c")
		test(t, m.stack, q)
	})
}

// openThrottledQueue starts the named gateways under a read quota, and opens a sharded queue through the first one.
func openThrottledQueue(t *testing.T, shards int, gateways ...string) (first *fleetMember, q string) {
	t.Helper()
	f := &fleet{t: t, net: newNetwork(), before: func() {}, profile: topicd.ProfileStrict, readQuota: true}
	first = f.open(gateways).all[0]

	q = first.create("q", sharded("q", shards, "YdbMaxActivePartitions", strconv.Itoa(shards), "YdbPartitionWriteSpeedBytes", "131072"))
	first.messages(q, object{"WaitTimeSeconds": 1})
	return first, q
}

// sendBacklog sends messages to a shard of a throttled queue. Each takes a quarter of a second to read.
func (s *stack) sendBacklog(q string, shard, count, delaySeconds int) {
	s.t.Helper()
	for range count {
		s.call("SendMessage", object{
			"QueueUrl": q, "MessageBody": strings.Repeat("x", 64<<10),
			"MessageGroupId": groupIn(shard, throttledShards), "DelaySeconds": delaySeconds,
		})
	}
}

// timeShortPoll returns how many messages a short poll finds, and how long it takes.
func (s *stack) timeShortPoll(q string) (found int, took time.Duration) {
	s.t.Helper()
	began := time.Now()
	got := s.messages(q, object{"WaitTimeSeconds": 0})
	return len(got), time.Since(began)
}

func TestShortPollsDrainThrottledShards(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *stack, q string) {
		const count = 30
		for shard := range throttledShards {
			s.sendBacklog(q, shard, count, 0)
			if got := len(s.takeAll(q)); got != count {
				t.Fatalf("a short poll was empty after %d of the %d messages of shard %d", got, count, shard)
			}
		}

		if _, took := s.timeShortPoll(q); took > 0 {
			t.Errorf("a short poll of the drained queue took %v", took)
		}
	})
}

func TestShortPollWaitsOnceForAllShards(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *stack, q string) {
		for shard := range throttledShards {
			s.sendBacklog(q, shard, 120, 900)
		}

		if found, took := s.timeShortPoll(q); found > 0 || took != 9*time.Second {
			t.Errorf("found %d messages after %v, want none after nine tenths of the request's timeout", found, took)
		}

		for range 3 {
			if found, took := s.timeShortPoll(q); found > 0 || took > 500*time.Millisecond {
				t.Errorf("after a poll has waited in vain, the next found %d messages after %v", found, took)
			}
		}
	})
}

func TestOwnersLearnThatAShortPollsClientHasLeft(t *testing.T) {
	testsize.Slow(t)
	for _, shards := range []int{1, throttledShards} {
		synctest.Test(t, func(t *testing.T) {
			f := &fleet{t: t, net: newNetwork(), before: func() {}, profile: topicd.ProfileStrict, readQuota: true}
			f = f.open([]string{"a", "b"})
			q := f.all[0].create("q", sharded("q", shards, "YdbMaxActivePartitions", strconv.Itoa(shards), "YdbPartitionWriteSpeedBytes", "131072"))
			f.all[0].messages(q, object{"WaitTimeSeconds": 1})

			s := f.all[0].stack
			if shards == 1 {
				_, others := f.home("q")
				s = others[0].stack
			}
			s.sendBacklog(q, 0, 120, 900)

			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
			defer cancel()
			var first sync.WaitGroup
			defer first.Wait()
			first.Go(func() { _, _ = s.send(ctx, s.request("ReceiveMessage", object{"QueueUrl": q})) }) // It times out.
			<-ctx.Done()
			synctest.Wait()

			if found, took := s.timeShortPoll(q); found > 0 || took > 500*time.Millisecond {
				t.Errorf("%d shards: the next poll found %d messages after %v", shards, found, took)
			}
		})
	}
}

func TestBacklogOfOneShardDoesNotDelayAnother(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *stack, q string) {
		s.sendBacklog(q, 0, 120, 900)
		s.sendBacklog(q, 1, 20, 900)
		s.sendTo(q, 1, throttledShards, "behind 5 s of reading")
		s.sendTo(q, 2, throttledShards, "visible")

		for _, limit := range []time.Duration{throttledShards * 200 * time.Millisecond, 6 * time.Second} {
			if found, took := s.timeShortPoll(q); found != 1 || took > limit {
				t.Errorf("found %d messages after %v, want one within %v", found, took, limit)
			}
		}
	})
}

func TestWaitingShortPollSeesEveryShard(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *stack, q string) {
		s.sendBacklog(q, 0, 120, 900)
		s.sendBacklog(q, 1, 1, 2)

		if found, took := s.timeShortPoll(q); found != 1 || took > 2100*time.Millisecond {
			t.Errorf("found %d messages after %v, want the one that is due after 2 s", found, took)
		}
	})
}

// The first poll finds out that two shards are throttled. The next ones do not wait there before they ask the third.
func TestThrottledShardsDelayOnlyOneShortPoll(t *testing.T) {
	testsize.Slow(t)
	withThrottledShards(t, func(t *testing.T, s *stack, q string) {
		s.sendBacklog(q, 0, 120, 900)
		s.sendBacklog(q, 1, 120, 900)
		s.timeShortPoll(q)

		for range throttledShards { // Each poll begins at another shard.
			s.sendTo(q, 2, throttledShards, "visible")
			if found, took := s.timeShortPoll(q); found != 1 || took >= 200*time.Millisecond {
				t.Errorf("found %d messages after %v, want one at once", found, took)
			}
		}
	})
}

// failFirstPartition ends the read sessions of a topic, and lets none open for partition 0.
func (f *fleet) failFirstPartition(topic string) (undo func()) {
	defer aSecond() // A send whose session ends would need a read to find its message.
	defer f.control.KillSessions(topic)
	return f.control.Intercept(func(p topicd.Passing) topicd.Fault {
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
			f := newVirtualFleet(t, "a", "b")
			s := f.all[gateway]
			q := s.create("q.fifo", sharded("q.fifo", 2))
			s.messages(q, object{"WaitTimeSeconds": 1})

			time.AfterFunc(3*time.Second, f.failFirstPartition("/local/q.fifo"))
			s.sendTo(q, 0, 2, "behind a short fault")
			if got := s.takeAll(q); len(got) != 1 {
				t.Errorf("the drain got %q, want one message", got)
			}

			defer f.failFirstPartition("/local/q.fifo")()
			s.sendTo(q, 0, 2, "behind a lasting fault")
			s.timeShortPoll(q)
			if found, took := s.timeShortPoll(q); found > 0 || took > 500*time.Millisecond {
				t.Errorf("the second poll found %d messages after %v", found, took)
			}
		})
	}
}
