package topics_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// countPublicationReads counts the messages with this prefix that the server sends to readers.
func countPublicationReads(s *teststack.Stack, prefix string) *atomic.Int64 {
	read := new(atomic.Int64)
	s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		for _, d := range m.GetReadResponse().GetPartitionData() {
			for _, b := range d.GetBatches() {
				for _, data := range b.GetMessageData() {
					if strings.HasPrefix(string(data.GetData()), prefix) {
						read.Add(1)
					}
				}
			}
		}
		return topicd.Fault{}
	})
	return read
}

func TestCostOfAPublicationIgnoresSubscriptionsThatFilterIt(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	type cost struct{ reads, appends, streams int }
	costs := map[int]cost{}
	for _, subscriptions := range []int{2, 200} {
		registry := prometheus.NewRegistry()
		teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.Registerer = registry }}, func(_ *testing.T, s *teststack.Stack) {
			s.Metrics = registry
			s.CreateQueue("0", nil)
			topic, read := s.CreateSNSTopic("t", nil), countPublicationReads(s, `{"k"`)
			for _, n := range teststack.Numbers(0, subscriptions) {
				s.SubscribeRaw(topic, n, "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"k":[`+n+`]}`)
			}
			for range 20 {
				s.Publish(topic, `{"k":0}`)
				testcheck.Elapse(210 * time.Millisecond)
			}
			testcheck.Elapse(2 * time.Second)
			costs[subscriptions] = cost{
				int(read.Load()), s.Metric("sqsgate_journal_appends_total"), s.Control.Calls("StreamRead") + s.Control.Calls("StreamWrite"),
			}
			s.WantDeliveries("t", "0", 20, 0, 0, 0)
			s.WantDeliveries("t", "1", 0, 20, 0, 0)
		})
	}
	if few, many := costs[2], costs[200]; many.reads != 20 || many.appends > few.appends+1 || many.streams > few.streams+2 {
		t.Errorf("20 publications cost %+v with 2 subscriptions and %+v with 200", few, many)
	}
}

// Thirty queues accept nothing, and what they wait for is twenty times the budget.
func TestStalledQueuesStayWithinTheDeliveryBudget(t *testing.T) {
	testsize.Large(t)
	const budget, queues, publications = 16 << 20, 30, 48
	registry := prometheus.NewRegistry()
	p := teststack.Options{Log: new(testcheck.Log), Gateway: func(o *gateway.Options) { o.Registerer, o.DeliveryBytes = registry, budget }}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", nil)
		for _, n := range append(teststack.Numbers(0, queues), "fast") {
			name := strings.Replace("slow/"+n, "slow/fast", "fast", 1)
			s.CreateQueue(name, nil)
			s.SubscribeRaw(topic, name)
		}
		release := s.Control.ThrottleWrites("/local/slow", time.Hour)
		watch := func(d time.Duration) {
			for range d / (250 * time.Millisecond) {
				testcheck.Elapse(250 * time.Millisecond)
				if used := s.Metric("sqsgate_subscription_delivery_bytes"); used > budget {
					t.Fatalf("deliveries use %d bytes", used)
				}
			}
		}
		publish := func(n int) { s.Publish(topic, fmt.Sprintf("%0250000d", n)) }
		publish(0)
		watch(2 * time.Minute) // each queue fails once, and is then known to be slow
		for n := 1; n < publications; n++ {
			publish(n)
			watch(250 * time.Millisecond)
			if got := s.SubscriptionStatus("t", "fast").Outcomes["delivered"]; got != int64(n)+1 {
				t.Fatalf("the fast queue has %d of %d publications", got, n+1)
			}
		}
		release()
		watch(2 * time.Minute)
		for _, n := range teststack.Numbers(0, queues) {
			s.WantDeliveries("t", "slow/"+n, publications, 0, 0, 0)
		}
		if used := s.Metric("sqsgate_subscription_delivery_bytes"); used > 0 {
			t.Errorf("%d bytes are in use after all deliveries", used)
		}
	})
}

// A cloud allows all readers without a consumer 2 MiB/s of a partition together.
func TestSubscriptionsShareOneRead(t *testing.T) {
	testsize.Large(t)
	p := teststack.Options{Profile: topicd.ProfileCloud, Server: func(o *topicd.Options) { o.EnforceQuota = true }}
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", nil)
		for _, n := range teststack.Numbers(0, 10) {
			s.CreateQueue(n, nil)
			s.SubscribeRaw(topic, n)
		}
		for range 100 { // 0.5 MiB/s
			s.Publish(topic, strings.Repeat("x", 100<<10))
			testcheck.Elapse(200 * time.Millisecond)
		}
		for _, n := range teststack.Numbers(0, 10) {
			s.WantDeliveries("t", n, 100, 0, 0, 0)
		}
	})
}

// The envelopes exceed the queue's write speed, although the topic is far from busy.
func TestQueueOfASubscriptionSplits(t *testing.T) {
	testsize.Large(t)
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log), Server: func(o *topicd.Options) { o.EnforceQuota = true }}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", object{"YdbPartitionWriteSpeedBytes": "131072"})
		topic := s.CreateSNSTopic("t", nil)
		_, _, err := s.SNS().Subscribe(t.Context(), "t", "q", nil)
		testcheck.Must(t, err)
		// The queue splits about every 25 s. It has caught up after 80 to 130 s, depending on which partitions split.
		for range 2000 {
			s.Publish(topic, teststack.Numbers(0, 40)...)
			testcheck.Elapse(100 * time.Millisecond)
		}
		m, err := s.Pool.Map(t.Context(), "/local/q")
		testcheck.Must(t, err)
		if lag := s.SubscriptionStatus("t", "q").Lag; len(m.Active()) < 2 || lag.Messages > 400 {
			t.Errorf("the queue has the partitions %v, and the lag is %+v", m.Active(), lag)
		}
	})
}
