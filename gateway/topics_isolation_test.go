package gateway_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// withQuotas enforces the write quotas, and gives deliveries the given memory.
func withQuotas(deliveryBytes int64) parts {
	return parts{
		log:     new(testcheck.Log),
		server:  func(o *topicd.Options) { o.EnforceQuota = true },
		gateway: func(o *gateway.Options) { o.DeliveryBytes = deliveryBytes },
	}
}

// limitedQueue creates a queue of one partition with a write speed in bytes per second.
func (s *stack) limitedQueue(name string, speed int) {
	s.t.Helper()
	s.create(name, object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(speed), "YdbMaxActivePartitions": "1"})
}

func (s *stack) delivered(topic, queue string) int64 {
	s.t.Helper()
	return s.subscriptionStatus(topic, queue).Outcomes["delivered"]
}

func bodiesOf(count, size int) []string {
	return slices.Repeat([]string{strings.Repeat("x", size)}, count)
}

// The backlog is several times the cache, so each subscription has it read again at its own position.
func TestLaggingQueuesEachGetTheirOwnSpeed(t *testing.T) {
	testsize.Large(t)
	const size, seconds = 32 << 10, 10
	speeds := map[string]int{"a": 1536 << 10, "b": 1024 << 10, "c": 768 << 10, "d": 512 << 10}
	inBubble(t, withQuotas(16<<20), func(t *testing.T, s *stack) {
		topic := s.fanOut("t", settings{"YdbPartitionWriteSpeedBytes": fmt.Sprint(16 << 20), "YdbMaxActivePartitions": "1"})
		for name, speed := range speeds {
			s.limitedQueue(name, speed)
			s.subscribeRaw(topic, name)
		}
		for range 32 {
			s.writeBodies(topic, bodiesOf(32, size)...)
		}
		testcheck.Elapse(5 * time.Second)
		before := map[string]int64{}
		for name := range speeds {
			before[name] = s.delivered("t", name)
		}
		testcheck.Elapse(seconds * time.Second)
		for name, speed := range speeds {
			share := float64(s.delivered("t", name)-before[name]) * size / seconds / float64(speed)
			if share < 0.8 {
				t.Errorf("queue %s received %.2f of its write speed", name, share)
			}
		}
	})
}

func TestHealthySubscriptionIgnoresSlowOnesAfterAPause(t *testing.T) {
	testsize.Large(t)
	inBubble(t, withQuotas(64<<20), func(t *testing.T, s *stack) {
		bulk := s.fanOut("bulk", settings{"YdbPartitionWriteSpeedBytes": fmt.Sprint(16 << 20)})
		for _, n := range numbers(0, 150) {
			s.limitedQueue(n, 16<<10)
			s.subscribeRaw(bulk, n)
		}
		other := s.fanOut("other", nil)
		s.create("healthy", nil)
		s.subscribeRaw(other, "healthy")
		s.writeBodies(bulk, bodiesOf(50, 25_000)...)
		published := int64(0)
		publish := func(when string) {
			s.writeBodies(other, "prompt")
			published++
			testcheck.Elapse(100 * time.Millisecond)
			if got := s.delivered("other", "healthy"); got != published {
				t.Fatalf("%s, the healthy queue has %d of %d publications", when, got, published)
			}
		}
		for range 3 {
			publish("beside slow queues")
			acknowledge := s.control.HoldAcks("/local/healthy")
			s.writeBodies(other, "paused")
			published++
			testcheck.Elapse(1300 * time.Millisecond)
			acknowledge()
			publish("after a pause")
		}
	})
}

func TestNewSubscriptionIgnoresTheBacklogOfAnother(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		p := withQuotas(0)
		p.profile = topicd.ProfileCloud // reads have a quota too
		inBubble(t, p, func(_ *testing.T, s *stack) {
			s.limitedQueue("slow", 128<<10)
			s.create("new", nil)
			topic := s.fanOut("t"+suffix, settings{"YdbMaxActivePartitions": "1"})
			s.subscribeRaw(topic, "slow")
			publish := func(id, body string) {
				params := []string{"TopicArn", topicPrefix + topic.Name, "Message", body}
				if topic.FIFO {
					params = append(params, "MessageGroupId", "g", "MessageDeduplicationId", id)
				}
				s.sns("Publish", params...)
			}
			for _, n := range numbers(0, 40) {
				publish(n, strings.Repeat("x", 250_000))
				testcheck.Elapse(250 * time.Millisecond)
			}
			s.subscribeRaw(topic, "new")
			publish("first", "first")
			testcheck.Elapse(200 * time.Millisecond)
			s.wantOutcomes(topic.Name, "new", 1, 0, 0, 0)
		})
	}
}

// Each of the large publications takes its queue 16 s, and together they exceed the memory for writes.
func TestHealthySubscriptionIgnoresQueuesThatTurnSlow(t *testing.T) {
	t.Parallel()
	inBubble(t, withQuotas(8<<20), func(t *testing.T, s *stack) {
		bulk := s.fanOut("bulk", settings{"YdbPartitionWriteSpeedBytes": fmt.Sprint(16 << 20)})
		for _, n := range numbers(0, 16) {
			s.limitedQueue(n, 16<<10)
			s.subscribeRaw(bulk, n)
		}
		other := s.fanOut("other", nil)
		s.create("healthy", nil)
		s.subscribeRaw(other, "healthy")
		s.writeBodies(bulk, bodiesOf(3, 250_000)...)
		for n := range int64(3) {
			testcheck.Elapse(time.Second)
			s.writeBodies(other, "prompt")
			testcheck.Elapse(100 * time.Millisecond)
			if got := s.delivered("other", "healthy"); got != n+1 {
				t.Fatalf("the healthy queue has %d of %d publications", got, n+1)
			}
		}
	})
}

// The slow queues hold all the memory that writes above their share may take. The healthy queue counts as slow
// after its pause, so its writes must stay within its share.
func TestBacklogOfAPauseDoesNotWaitForSlowQueues(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, withQuotas(64<<20), func(_ *testing.T, s *stack) {
		bulk := s.fanOut("bulk", settings{"YdbPartitionWriteSpeedBytes": fmt.Sprint(16 << 20)})
		for _, n := range numbers(0, 80) {
			s.limitedQueue(n, 16<<10)
			s.subscribeRaw(bulk, n)
		}
		other := s.fanOut("other", nil)
		s.create("healthy", nil)
		s.subscribeRaw(other, "healthy")
		s.writeBodies(bulk, bodiesOf(2, 250_000)...)
		testcheck.Elapse(time.Second)
		acknowledge := s.control.HoldAcks("/local/healthy")
		s.writeBodies(other, "paused")
		testcheck.Elapse(1300 * time.Millisecond)
		s.writeBodies(other, bodiesOf(800, 10)...)
		testcheck.Elapse(100 * time.Millisecond)
		acknowledge()
		testcheck.Elapse(200 * time.Millisecond)
		s.wantOutcomes("other", "healthy", 801, 0, 0, 0)
	})
}

// The first writes of the new subscriptions exceed the memory for writes, and each of their lanes waits up to 36 s for
// its producer ID. After four small publications, a large one needs the second lane.
func TestSubscriptionsWaitForProducerIDsWithoutMemory(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, small := range []int{0, 4} {
		p := withQuotas(8 << 20)
		p.pool = func(o *partition.Options) { o.NewIDs = 1 }
		inBubble(t, p, func(t *testing.T, s *stack) {
			const crowd = 40
			s.control.Intercept(func(p topicd.Passing) topicd.Fault {
				m, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
				if strings.HasPrefix(m.GetInitRequest().GetProducerId(), "sns/") {
					return topicd.Fault{Delay: 900 * time.Millisecond}
				}
				return topicd.Fault{}
			})
			other := s.fanOut("other", nil)
			s.create("healthy", nil)
			s.subscribeRaw(other, "healthy")
			s.writeBodies(other, "first")
			bulk := s.fanOut("bulk", nil)
			for _, n := range numbers(0, crowd) {
				s.create(n, nil)
				s.subscribeRaw(bulk, n)
			}
			testcheck.Elapse(5 * time.Second)
			for range small {
				s.writeBodies(bulk, "small")
			}
			testcheck.Elapse(100 * time.Millisecond)
			s.writeBodies(bulk, bodiesOf(1, 100_000)...)
			for n := range int64(crowd + 2) {
				testcheck.Elapse(2 * time.Second)
				s.writeBodies(other, "prompt")
				testcheck.Elapse(100 * time.Millisecond)
				if got := s.delivered("other", "healthy"); got != n+2 {
					t.Fatalf("after %d small publications, the healthy queue has %d of %d", small, got, n+2)
				}
			}
			for _, n := range numbers(0, crowd) {
				s.wantOutcomes("bulk", n, int64(small+1), 0, 0, 0)
			}
		})
	}
}

func TestCountsDoNotWaitForALaggingSubscription(t *testing.T) {
	t.Parallel()
	inBubble(t, withQuotas(0), func(t *testing.T, s *stack) {
		s.limitedQueue("slow", 64<<10)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "slow")
		s.writeBodies(topic, bodiesOf(40, 20_000)...)
		testcheck.Elapse(5 * time.Second)
		began := time.Now()
		s.call("GetQueueAttributes", object{"QueueUrl": s.urlOf("slow"), "AttributeNames": []string{"All"}})
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("the count took %s", took)
		}
	})
}

// Nothing reads a topic without subscriptions, unless it gets a Publish.
func TestNewSubscriptionSkipsAnUnreadBacklog(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t.fifo", settings{"YdbMaxActivePartitions": "1"})
		for range 60 {
			s.writeTo(topic, slices.Repeat([]codec.Message{{Body: []byte("old"), GroupID: "g"}}, 500)...)
			testcheck.Elapse(time.Second)
		}
		s.subscribeRaw(topic, "q")
		s.sns("Publish", "TopicArn", topicPrefix+topic.Name, "Message", "new", "MessageGroupId", "g", "MessageDeduplicationId", "new")
		s.wantBodies("q", "new")
	})
}

// The second message is a duplicate. The third is none, although it follows the second within five minutes.
func TestNewSubscriptionTakesNoEarlierCopyForAnOriginal(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{profile: topicd.Profile253}, func(_ *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t.fifo", nil)
		write := func(body, id string) {
			s.writeTo(topic, codec.Message{Body: []byte(body), GroupID: "g", DeduplicationID: id})
		}
		write("first", "x")
		testcheck.Elapse(20 * time.Second)
		write("second", "x")
		testcheck.Elapse(285 * time.Second)
		write("last before the subscription", "y")
		s.subscribeRaw(topic, "q")
		testcheck.Elapse(2 * time.Second)
		write("third", "x")
		s.wantBodies("q", "third")
	})
}
