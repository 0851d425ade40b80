package mixed_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func TestWarningOfATopicThatStaysWithoutAQueue(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		queues   []string // in the order of creation and deletion
		foreign  bool     // another application has created the topic
		sns      bool     // an SNS topic uses it, and is deleted last
		warnings int
	}{
		{name: "receive-only alone", queues: []string{"t@a.fifo"}, warnings: 1},
		{name: "receive-only last", queues: []string{"t", "t@a.fifo"}, warnings: 1},
		{name: "receive-only first", queues: []string{"t@a.fifo", "t"}},
		{name: "SNS topic last", queues: []string{"t"}, sns: true, warnings: 1},
		{name: "foreign topic", queues: []string{"t@a.fifo"}, foreign: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := new(testcheck.Log)
			teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
				if c.foreign {
					s.CreateYDBTopic("/local/t", 1)
				}
				for _, name := range c.queues {
					attributes := object{}
					if strings.HasSuffix(name, ".fifo") {
						attributes["FifoQueue"] = "true"
					}
					s.CreateQueue(name, attributes)
				}
				if c.sns {
					s.CreateSNSTopic("feed", teststack.Attributes{"YdbTopic": "t"})
				}

				for _, name := range c.queues {
					s.Call("DeleteQueue", object{"QueueUrl": name})
				}
				s.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+"feed")
				got := log.Lines("stays without a queue", "'ydb topic drop /local/t'")
				if len(got) != c.warnings {
					t.Errorf("the log has the warnings %q, want %d", got, c.warnings)
				}
				if stays := s.DescribeYDBTopic("/local/t") != nil; stays != (c.foreign || c.warnings > 0) {
					t.Errorf("the topic stays: %v", stays)
				}
			})
		})
	}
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
