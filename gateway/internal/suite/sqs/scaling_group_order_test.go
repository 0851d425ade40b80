package sqs_test

import (
	"net/http"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const wouldReorder = "would reorder FIFO message groups"

func wantPartitions(s *teststack.Stack, topic string, want int64) {
	s.T.Helper()
	if got := s.DescribeYDBTopic(topic).GetPartitioningSettings().GetMinActivePartitions(); got != want {
		s.T.Errorf("%s has %d partitions, want %d", topic, got, want)
	}
}

func TestNoRequestAddsPartitionsThatReorderGroups(t *testing.T) {
	t.Parallel()
	four := object{"YdbMinActivePartitions": "4"}
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		rejected := func(action string, params object) {
			t.Helper()
			s.WantError(action, params, http.StatusBadRequest, wouldReorder)
		}

		s.CreateYDBTopic("/local/q.fifo", 2)
		rejected("CreateQueue", object{"QueueName": "q.fifo", "Attributes": object{"FifoQueue": "true", "YdbMinActivePartitions": "4"}})
		s.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMinActivePartitions": "2"})
		rejected("SetQueueAttributes", teststack.SetAttributesParams("q.fifo", four))
		s.Declare(teststack.DeclaredQueue("q.fifo", teststack.Attributes{"YdbMinActivePartitions": "4"}))
		if len(log.Lines(wouldReorder)) != 1 {
			t.Errorf("want one warning of the declaration, got %q", log.Lines())
		}
		s.WantStoredAttribute("q.fifo", "YdbMinActivePartitions", "2")
		wantPartitions(s, "/local/q.fifo", 2)

		s.CreateYDBTopic("/local/shared", 1)
		s.CreateQueue("shared", nil)
		s.CreateQueue("shared@ordered.fifo", object{"FifoQueue": "true"})
		rejected("SetQueueAttributes", teststack.SetAttributesParams("shared", four))
		rejected("CreateQueue", object{"QueueName": "shared@new", "Attributes": four})
		wantPartitions(s, "/local/shared", 1)

		s.CreateYDBTopic("/local/events", 1)
		topic := s.CreateSNSTopic("events.fifo", teststack.Attributes{"YdbTopic": "events"})
		got := s.DoSNS(s.SNSRequest("SetTopicAttributes",
			"TopicArn", teststack.TopicARNPrefix+topic.Name, "AttributeName", "YdbMinActivePartitions", "AttributeValue", "4"))
		if got.Status != http.StatusBadRequest || !strings.Contains(got.Outcome(), wouldReorder) {
			t.Errorf("SetTopicAttributes: %s, want a rejection", got.Outcome())
		}
		wantPartitions(s, "/local/events", 1)
	})
}

func TestOtherTopicsGainPartitions(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/standard", 1)
		s.CreateQueue("standard", nil)
		s.CreateQueue("splits.fifo", object{"FifoQueue": "true"})
		for _, name := range []string{"standard", "splits.fifo"} {
			s.Call("SetQueueAttributes", teststack.SetAttributesParams(name, object{"YdbMinActivePartitions": "4"}))
			wantPartitions(s, "/local/"+name, 4)
		}
	})
}
