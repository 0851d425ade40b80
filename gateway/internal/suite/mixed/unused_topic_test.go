package mixed_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestOwnTopicGoesWithItsLastUser(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		queues  []string // in the order of creation and deletion
		feeds   []string // the SNS topics that use the topic, and are deleted last
		foreign bool     // another application has created the topic
	}{
		{name: "receive-only alone", queues: []string{"t@a.fifo"}},
		{name: "receive-only last", queues: []string{"t", "t@a.fifo"}},
		{name: "receive-only first", queues: []string{"t@a.fifo", "t"}},
		{name: "SNS topics last", queues: []string{"t"}, feeds: []string{"one", "two"}},
		{name: "foreign topic", queues: []string{"t@a.fifo"}, foreign: true},
		{name: "foreign topic with an SNS topic", queues: []string{"t"}, feeds: []string{"one"}, foreign: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				if c.foreign {
					s.CreateYDBTopic("/local/t", 1)
				}
				for range 2 { // The second round finds what the first one has left.
					for _, name := range c.queues {
						attributes := object{}
						if strings.HasSuffix(name, ".fifo") {
							attributes["FifoQueue"] = "true"
						}
						s.CreateQueue(name, attributes)
					}
					for _, feed := range c.feeds {
						s.CreateSNSTopic(feed, teststack.Attributes{"YdbTopic": "t"})
					}

					for _, name := range c.queues {
						s.Call("DeleteQueue", object{"QueueUrl": name})
					}
					for _, feed := range c.feeds {
						s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+feed, "Message", "the topic still exists")
						s.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+feed)
					}
					if stays := s.DescribeYDBTopic("/local/t") != nil; stays != c.foreign {
						t.Errorf("the topic stays: %v", stays)
					}
				}
			})
		})
	}
}

func TestOwnTopicGoesWithAQueueThatHasLostItsConsumer(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("t", nil)
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/t", DropConsumers: []string{api.DefaultConsumer}})

		s.Call("DeleteQueue", object{"QueueUrl": "t"})
		s.WantNoYDBTopic("/local/t")
	})
}

func TestConcurrentDeletionsDropOnlyOurTopic(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{Server: func(o *topicd.Options) { o.Latency = 10 * time.Millisecond }}
	teststack.Run(t, opts, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/theirs", 1)
		queues := []string{"ours", "ours@audit", "ours@billing", "theirs", "theirs@audit"}
		for _, name := range queues {
			s.CreateQueue(name, nil)
		}

		var deleting sync.WaitGroup
		for _, name := range queues {
			deleting.Go(func() { s.Call("DeleteQueue", object{"QueueUrl": name}) })
		}
		deleting.Wait()
		s.WantNoYDBTopic("/local/ours")
		s.WantConsumers("/local/theirs")
	})
}

func TestTopicGoesAfterAFailedDropOnceItsOtherConsumerHasLeft(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("t", nil)
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/t", AddConsumers: []*Ydb_Topic.Consumer{{Name: "app"}}})

		// The other consumer leaves after the gateway has seen it.
		var delayed, failed atomic.Bool
		failDrop := teststack.FailCalls("DropTopic", "/local/t")
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			switch {
			case p.Method == "AlterTopic" && p.Path == "/local/t" && !delayed.Swap(true):
				return topicd.Fault{Delay: time.Second}
			case p.Method == "DropTopic" && p.Path == "/local/t" && !failed.Swap(true):
				return failDrop(p)
			}
			return topicd.Fault{}
		})
		time.AfterFunc(500*time.Millisecond, func() {
			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/t", DropConsumers: []string{"app"}})
		})

		s.Call("DeleteQueue", object{"QueueUrl": "t"})
		testcheck.Elapse(time.Minute)
		s.WantNoYDBTopic("/local/t")
	})
}
