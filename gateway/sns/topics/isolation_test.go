package topics_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// limitedQueue creates a queue of one partition with a write speed in bytes per second.
func limitedQueue(s *teststack.Stack, name string, speed int) {
	s.T.Helper()
	s.CreateQueue(name, object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(speed), "YdbMaxActivePartitions": "1"})
}

func deliveredBy(s *teststack.Stack, topic, queue string) int64 {
	s.T.Helper()
	return s.SubscriptionStatus(topic, queue).Outcomes["delivered"]
}

func bodiesOf(count, size int) []string {
	return slices.Repeat([]string{strings.Repeat("x", size)}, count)
}

// The backlog is several times the cache, so each subscription has it read again at its own position.
func TestLaggingQueuesEachGetTheirOwnSpeed(t *testing.T) {
	testsize.Large(t)
	const size, seconds = 32 << 10, 10
	speeds := map[string]int{"a": 1536 << 10, "b": 1024 << 10, "c": 768 << 10, "d": 512 << 10}
	teststack.Run(t, teststack.WithQuotas(16<<20), func(t *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", teststack.Attributes{"YdbPartitionWriteSpeedBytes": fmt.Sprint(16 << 20), "YdbMaxActivePartitions": "1"})
		for name, speed := range speeds {
			limitedQueue(s, name, speed)
			s.SubscribeRaw(topic, name)
		}
		for range 32 {
			s.Publish(topic, bodiesOf(32, size)...)
		}
		testcheck.Elapse(5 * time.Second)
		before := map[string]int64{}
		for name := range speeds {
			before[name] = deliveredBy(s, "t", name)
		}
		testcheck.Elapse(seconds * time.Second)
		for name, speed := range speeds {
			share := float64(deliveredBy(s, "t", name)-before[name]) * size / seconds / float64(speed)
			if share < 0.8 {
				t.Errorf("queue %s received %.2f of its write speed", name, share)
			}
		}
	})
}

func TestHealthySubscriptionIgnoresSlowOnesAfterAPause(t *testing.T) {
	testsize.Large(t)
	teststack.Run(t, teststack.WithQuotas(64<<20), func(t *testing.T, s *teststack.Stack) {
		bulk := s.CreateSNSTopic("bulk", teststack.Attributes{"YdbPartitionWriteSpeedBytes": fmt.Sprint(16 << 20)})
		for _, n := range teststack.Numbers(0, 150) {
			limitedQueue(s, n, 16<<10)
			s.SubscribeRaw(bulk, n)
		}
		other := s.CreateSNSTopic("other", nil)
		s.CreateQueue("healthy", nil)
		s.SubscribeRaw(other, "healthy")
		s.Publish(bulk, bodiesOf(50, 25_000)...)
		published := int64(0)
		publish := func(when string) {
			s.Publish(other, "prompt")
			published++
			testcheck.Elapse(100 * time.Millisecond)
			if got := deliveredBy(s, "other", "healthy"); got != published {
				t.Fatalf("%s, the healthy queue has %d of %d publications", when, got, published)
			}
		}
		for range 3 {
			publish("beside slow queues")
			acknowledge := s.Control.HoldAcks("/local/healthy")
			s.Publish(other, "paused")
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
		p := teststack.WithQuotas(0)
		p.Profile = topicd.ProfileCloud // reads have a quota too
		teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
			limitedQueue(s, "slow", 128<<10)
			s.CreateQueue("new", nil)
			topic := s.CreateSNSTopic("t"+suffix, teststack.Attributes{"YdbMaxActivePartitions": "1"})
			s.SubscribeRaw(topic, "slow")
			publish := func(id, body string) {
				params := []string{"TopicArn", teststack.TopicARNPrefix + topic.Name, "Message", body}
				if topic.FIFO {
					params = append(params, "MessageGroupId", "g", "MessageDeduplicationId", id)
				}
				s.CallSNS("Publish", params...)
			}
			for _, n := range teststack.Numbers(0, 40) {
				publish(n, strings.Repeat("x", 250_000))
				testcheck.Elapse(250 * time.Millisecond)
			}
			s.SubscribeRaw(topic, "new")
			publish("first", "first")
			testcheck.Elapse(200 * time.Millisecond)
			s.WantDeliveries(topic.Name, "new", 1, 0, 0, 0)
		})
	}
}

// Each of the large publications takes its queue 16 s, and together they exceed the memory for writes.
func TestHealthySubscriptionIgnoresQueuesThatTurnSlow(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithQuotas(8<<20), func(t *testing.T, s *teststack.Stack) {
		bulk := s.CreateSNSTopic("bulk", teststack.Attributes{"YdbPartitionWriteSpeedBytes": fmt.Sprint(16 << 20)})
		for _, n := range teststack.Numbers(0, 16) {
			limitedQueue(s, n, 16<<10)
			s.SubscribeRaw(bulk, n)
		}
		other := s.CreateSNSTopic("other", nil)
		s.CreateQueue("healthy", nil)
		s.SubscribeRaw(other, "healthy")
		s.Publish(bulk, bodiesOf(3, 250_000)...)
		for n := range int64(3) {
			testcheck.Elapse(time.Second)
			s.Publish(other, "prompt")
			testcheck.Elapse(100 * time.Millisecond)
			if got := deliveredBy(s, "other", "healthy"); got != n+1 {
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
	teststack.Run(t, teststack.WithQuotas(64<<20), func(_ *testing.T, s *teststack.Stack) {
		bulk := s.CreateSNSTopic("bulk", teststack.Attributes{"YdbPartitionWriteSpeedBytes": fmt.Sprint(16 << 20)})
		for _, n := range teststack.Numbers(0, 80) {
			limitedQueue(s, n, 16<<10)
			s.SubscribeRaw(bulk, n)
		}
		other := s.CreateSNSTopic("other", nil)
		s.CreateQueue("healthy", nil)
		s.SubscribeRaw(other, "healthy")
		s.Publish(bulk, bodiesOf(2, 250_000)...)
		testcheck.Elapse(time.Second)
		acknowledge := s.Control.HoldAcks("/local/healthy")
		s.Publish(other, "paused")
		testcheck.Elapse(1300 * time.Millisecond)
		s.Publish(other, bodiesOf(800, 10)...)
		testcheck.Elapse(100 * time.Millisecond)
		acknowledge()
		testcheck.Elapse(200 * time.Millisecond)
		s.WantDeliveries("other", "healthy", 801, 0, 0, 0)
	})
}

// The first writes of the new subscriptions exceed the memory for writes, and each of their lanes waits up to 36 s for
// its producer ID. After four small publications, a large one needs the second lane.
func TestSubscriptionsWaitForProducerIDsWithoutMemory(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, small := range []int{0, 4} {
		p := teststack.WithQuotas(8 << 20)
		p.Pool = func(o *partition.Options) { o.NewIDs = 1 }
		teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
			const crowd = 40
			s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				m, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
				if strings.HasPrefix(m.GetInitRequest().GetProducerId(), "sns/") {
					return topicd.Fault{Delay: 900 * time.Millisecond}
				}
				return topicd.Fault{}
			})
			other := s.CreateSNSTopic("other", nil)
			s.CreateQueue("healthy", nil)
			s.SubscribeRaw(other, "healthy")
			s.Publish(other, "first")
			bulk := s.CreateSNSTopic("bulk", nil)
			for _, n := range teststack.Numbers(0, crowd) {
				s.CreateQueue(n, nil)
				s.SubscribeRaw(bulk, n)
			}
			testcheck.Elapse(5 * time.Second)
			for range small {
				s.Publish(bulk, "small")
			}
			testcheck.Elapse(100 * time.Millisecond)
			s.Publish(bulk, bodiesOf(1, 100_000)...)
			for n := range int64(crowd + 2) {
				testcheck.Elapse(2 * time.Second)
				s.Publish(other, "prompt")
				testcheck.Elapse(100 * time.Millisecond)
				if got := deliveredBy(s, "other", "healthy"); got != n+2 {
					t.Fatalf("after %d small publications, the healthy queue has %d of %d", small, got, n+2)
				}
			}
			for _, n := range teststack.Numbers(0, crowd) {
				s.WantDeliveries("bulk", n, int64(small+1), 0, 0, 0)
			}
		})
	}
}

func TestCountsDoNotWaitForALaggingSubscription(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithQuotas(0), func(t *testing.T, s *teststack.Stack) {
		limitedQueue(s, "slow", 64<<10)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "slow")
		s.Publish(topic, bodiesOf(40, 20_000)...)
		testcheck.Elapse(5 * time.Second)
		began := time.Now()
		s.Call("GetQueueAttributes", object{"QueueUrl": s.QueueURL("slow"), "AttributeNames": []string{"All"}})
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("the count took %s", took)
		}
	})
}

// Nothing reads a topic without subscriptions, unless it gets a Publish.
func TestNewSubscriptionSkipsAnUnreadBacklog(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t.fifo", teststack.Attributes{"YdbMaxActivePartitions": "1"})
		for range 60 {
			s.PublishMessages(topic, slices.Repeat([]codec.Message{{Body: []byte("old"), GroupID: "g"}}, 500)...)
			testcheck.Elapse(time.Second)
		}
		s.SubscribeRaw(topic, "q")
		s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+topic.Name, "Message", "new", "MessageGroupId", "g", "MessageDeduplicationId", "new")
		s.WantDrained("q", "new")
	})
}

// The second message is a duplicate. The third is none, although it follows the second within five minutes.
func TestNewSubscriptionTakesNoEarlierCopyForAnOriginal(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Profile: topicd.Profile253}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t.fifo", nil)
		write := func(body, id string) {
			s.PublishMessages(topic, codec.Message{Body: []byte(body), GroupID: "g", DeduplicationID: id})
		}
		write("first", "x")
		testcheck.Elapse(20 * time.Second)
		write("second", "x")
		testcheck.Elapse(285 * time.Second)
		write("last before the subscription", "y")
		s.SubscribeRaw(topic, "q")
		testcheck.Elapse(2 * time.Second)
		write("third", "x")
		s.WantDrained("q", "third")
	})
}
