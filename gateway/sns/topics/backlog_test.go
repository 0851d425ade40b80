package topics_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// The publications are more than five minutes apart, or in different topics, but they reach the queue together.
func TestFIFOQueueKeepsDistinctPublicationsWithOneID(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		s.SubscribeRaw(s.CreateSNSTopic("a.fifo", nil), "q.fifo")
		s.SubscribeRaw(s.CreateSNSTopic("b.fifo", nil), "q.fifo")
		publish := func(topic, body string) {
			s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+topic, "Message", body, "MessageGroupId", "g", "MessageDeduplicationId", "id")
		}
		release := s.Control.ThrottleWrites("/local/q.fifo", time.Minute)
		publish("a.fifo", "1")
		publish("a.fifo", "duplicate")
		testcheck.Elapse(6 * time.Minute)
		publish("a.fifo", "2")
		release()
		testcheck.Elapse(2 * time.Minute)
		s.WantDrained("q.fifo", "1", "2")

		publish("b.fifo", "3")
		got := s.Receive(q, object{"AttributeNames": []string{"All"}, "WaitTimeSeconds": 1})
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
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		release := s.Control.ThrottleWrites("/local/q", time.Hour)
		s.Publish(topic, teststack.Numbers(0, 7)...)
		testcheck.Elapse(40 * time.Second)
		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/topics/t", "delivering from SNS topic t to queue q", " 7 40 s 0 0 0 0 0 ")
		release()
		testcheck.Elapse(time.Minute)
		v.WantPage(http.StatusOK, "/ui/topics/t", " 7 0 0 0 0 ")
	})
}
