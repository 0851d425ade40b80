package gateway_test

import (
	"testing"

	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
)

func (s *stack) wantNoTopic(path string) {
	s.t.Helper()
	if _, err := ydb.DescribeSettings(s.t.Context(), s.conn.Topics(), path); !ydb.Missing(err) {
		s.t.Errorf("describing %s returns %v, want that it is missing", path, err)
	}
}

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
			inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
				if c.foreign {
					s.makeTopic("/local/t", 1)
				}
				for _, name := range c.queues {
					attributes := object{}
					if isFIFO(name) {
						attributes["FifoQueue"] = "true"
					}
					s.create(name, attributes)
				}
				if c.sns {
					s.fanOut("feed", settings{"YdbTopic": "t"})
				}

				for _, name := range c.queues {
					s.call("DeleteQueue", object{"QueueUrl": name})
				}
				s.sns("DeleteTopic", "TopicArn", topicPrefix+"feed")
				got := log.Lines("stays without a queue", "'ydb topic drop /local/t', or create and delete the queue t")
				if len(got) != c.warnings {
					t.Errorf("the log has the warnings %q, want %d", got, c.warnings)
				}

				s.call("DeleteQueue", object{"QueueUrl": s.create("t", nil)})
				s.wantNoTopic("/local/t")
			})
		})
	}
}
