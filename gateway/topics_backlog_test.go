package gateway_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
)

// The publications are more than five minutes apart, or in different topics, but they reach the queue together.
func TestFIFOQueueKeepsDistinctPublicationsWithOneID(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		q := s.create("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		s.subscribeRaw(s.fanOut("a.fifo", nil), "q.fifo")
		s.subscribeRaw(s.fanOut("b.fifo", nil), "q.fifo")
		publish := func(topic, body string) {
			s.sns("Publish", "TopicArn", topicPrefix+topic, "Message", body, "MessageGroupId", "g", "MessageDeduplicationId", "id")
		}
		release := s.control.ThrottleWrites("/local/q.fifo", time.Minute)
		publish("a.fifo", "1")
		publish("a.fifo", "duplicate")
		testcheck.Elapse(6 * time.Minute)
		publish("a.fifo", "2")
		release()
		testcheck.Elapse(2 * time.Minute)
		s.wantBodies("q.fifo", "1", "2")

		publish("b.fifo", "3")
		got := s.messages(q, object{"AttributeNames": []string{"All"}, "WaitTimeSeconds": 1})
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
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q")
		release := s.control.ThrottleWrites("/local/q", time.Hour)
		s.writeBodies(topic, numbers(0, 7)...)
		testcheck.Elapse(40 * time.Second)
		v := s.visit(console.Options{})
		v.see(http.StatusOK, "/ui/topics/t", "delivering from SNS topic t to queue q", " 7 40 s 0 0 0 0 0 ")
		release()
		testcheck.Elapse(time.Minute)
		v.see(http.StatusOK, "/ui/topics/t", " 7 0 0 0 0 ")
	})
}
