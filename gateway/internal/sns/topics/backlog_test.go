package topics_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

// The publications are more than five minutes apart, or in different topics, but they reach the queue together.
func TestFIFOQueueKeepsDistinctPublicationsWithOneID(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		s.SubscribeRaw(s.FanOut("a.fifo", nil), "q.fifo")
		s.SubscribeRaw(s.FanOut("b.fifo", nil), "q.fifo")
		publish := func(topic, body string) {
			s.SNS("Publish", "TopicArn", teststack.TopicPrefix+topic, "Message", body, "MessageGroupId", "g", "MessageDeduplicationId", "id")
		}
		release := s.Control.ThrottleWrites("/local/q.fifo", time.Minute)
		publish("a.fifo", "1")
		publish("a.fifo", "duplicate")
		testcheck.Elapse(6 * time.Minute)
		publish("a.fifo", "2")
		release()
		testcheck.Elapse(2 * time.Minute)
		s.WantBodies("q.fifo", "1", "2")

		publish("b.fifo", "3")
		got := s.Messages(q, object{"AttributeNames": []string{"All"}, "WaitTimeSeconds": 1})
		if len(got) != 1 {
			t.Fatalf("received %v from the second topic", got)
		}
		if attributes, _ := got[0]["Attributes"].(object); attributes["MessageDeduplicationId"] != "id" {
			t.Errorf("the attributes are %v, want the publisher's deduplication ID", attributes)
		}
	})
}

func TestConsoleShowsTheLagOfASubscription(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.Create("q", nil)
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "q")
		release := s.Control.ThrottleWrites("/local/q", time.Hour)
		s.WriteBodies(topic, teststack.Numbers(0, 7)...)
		testcheck.Elapse(40 * time.Second)
		v := s.Visit(console.Options{})
		v.See(http.StatusOK, "/ui/topics/t", "delivering from SNS topic t to queue q", " 7 40 s 0 0 0 0 0 ")
		release()
		testcheck.Elapse(time.Minute)
		v.See(http.StatusOK, "/ui/topics/t", " 7 0 0 0 0 ")
	})
}
