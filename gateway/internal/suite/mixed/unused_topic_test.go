package mixed_test

import (
	"testing"

	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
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
			teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
				if c.foreign {
					s.MakeTopic("/local/t", 1)
				}
				for _, name := range c.queues {
					attributes := object{}
					if teststack.IsFIFO(name) {
						attributes["FifoQueue"] = "true"
					}
					s.Create(name, attributes)
				}
				if c.sns {
					s.FanOut("feed", teststack.Settings{"YdbTopic": "t"})
				}

				for _, name := range c.queues {
					s.Call("DeleteQueue", object{"QueueUrl": name})
				}
				s.SNS("DeleteTopic", "TopicArn", teststack.TopicPrefix+"feed")
				got := log.Lines("stays without a queue", "'ydb topic drop /local/t', or create and delete the queue t")
				if len(got) != c.warnings {
					t.Errorf("the log has the warnings %q, want %d", got, c.warnings)
				}

				s.Call("DeleteQueue", object{"QueueUrl": s.Create("t", nil)})
				s.WantNoTopic("/local/t")
			})
		})
	}
}
