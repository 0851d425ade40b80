package topics_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// Each drop needs a check of the queue that follows the publication. Many subscriptions share a bounded rate of those.
func TestDeliveriesToDeletedQueuesDescribeThemAtABoundedRate(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		const (
			subscriptions = 10
			publications  = 40
			interval      = 25 * time.Millisecond
			checkRate     = 50 // per second, and as many at once
		)
		topic := s.CreateSNSTopic("t", nil)
		for _, n := range teststack.Numbers(0, subscriptions) {
			s.SubscribeRaw(topic, "q"+n)
		}
		var described atomic.Int64
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeTopic" && p.Direction == topicd.FromClient && strings.HasPrefix(p.Path, "/local/q") {
				described.Add(1)
			}
			return topicd.Fault{}
		})

		for _, body := range teststack.Numbers(0, publications) {
			s.Publish(topic, body)
			testcheck.Elapse(interval)
		}
		if got := described.Load(); got > subscriptions+2*checkRate {
			t.Errorf("%d drops in a second made %d calls", subscriptions*publications, got)
		}

		testcheck.Elapse(time.Second)
		s.WantDeliveries("t", "q0", 0, 0, 0, publications)
		s.CreateQueue("q0", nil)
		s.Publish(topic, "created")
		s.WantDrained("q0", "created")
	})
}

func TestPublicationsReachAQueueThatAnotherApplicationHasJustCreated(t *testing.T) {
	t.Parallel()
	for _, created := range []string{"q", "dead"} {
		teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
			topic := s.CreateSNSTopic("t", nil)
			s.SubscribeRaw(topic, "q", "RedrivePolicy", `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead"}`)
			s.Publish(topic, "before")
			testcheck.Elapse(100 * time.Millisecond)
			s.WantDeliveries("t", "q", 0, 0, 0, 1)

			s.CreateYDBTopic("/local/"+created, 1, "ydb-sqs-consumer")
			s.Publish(topic, "after")
			testcheck.Elapse(100 * time.Millisecond)
			s.WantDrained(created, "after")
		})
	}
}

func TestDeadLettersOfAMissingQueueNeedFewChecksAndDoNotWaitBehindDrops(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		const (
			others       = 20 // Together they want more turns than there are.
			publications = 60
			interval     = 50 * time.Millisecond
			checks       = 4 + 4*3 + 2 // the burst, three seconds, the first lookup and the last check
		)
		topic := s.CreateSNSTopic("t", nil)
		s.CreateQueue("dead", nil)
		s.SubscribeRaw(topic, "gone", "RedrivePolicy", `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead"}`)
		for _, n := range teststack.Numbers(0, others) {
			s.SubscribeRaw(topic, "q"+n)
		}
		var described atomic.Int64
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeTopic" && p.Direction == topicd.FromClient && p.Path == "/local/gone" {
				described.Add(1)
			}
			return topicd.Fault{}
		})

		for _, body := range teststack.Numbers(0, publications) {
			s.Publish(topic, body)
			testcheck.Elapse(interval)
		}
		testcheck.Elapse(250 * time.Millisecond)
		if got := len(s.ReadRecords("/local/dead", 0)); got != publications {
			t.Errorf("%d dead letters have arrived, want %d", got, publications)
		}
		if got := described.Load(); got > checks {
			t.Errorf("the queue was described %d times, want at most %d", got, checks)
		}

		testcheck.Elapse(400 * time.Millisecond) // one turn for each of the others
		for _, n := range teststack.Numbers(0, others) {
			s.WantDeliveries("t", "q"+n, 0, 0, 0, publications)
		}
	})
}
