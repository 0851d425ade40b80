package cluster_test

import (
	"testing"
	"time"

	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

func TestPublicationOutlastsRejectedWriteSessions(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.CreateQueue("dead", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		restore := s.RejectWriteSessions("q")
		s.Publish(topic, "1", "2")
		testcheck.Elapse(5 * time.Minute)
		restore()
		testcheck.Elapse(time.Minute)
		s.WantDrained("q", "1", "2")
		s.WantDeliveries("t", "q", 2, 0, 0, 0)
	})
}

func TestDeadLetterOutlastsRejectedWriteSessions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("dead", nil)
		q := s.CreateQueue("q", object{"VisibilityTimeout": "1", "RedrivePolicy": `{"maxReceiveCount":1,"deadLetterTargetArn":"` + teststack.QueueARNPrefix + `dead"}`})
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "1"})
		restore := s.RejectWriteSessions("dead")
		for i, want := range []int{1, 0, 0} {
			if got := s.Receive(q, nil); len(got) != want {
				t.Fatalf("receive %d returned %v", i, got)
			}
			testcheck.Elapse(3 * time.Second)
		}
		restore()
		testcheck.Elapse(5 * time.Second)
		s.WantDrained("dead", "1")
		if lines := log.Lines("cannot move message"); len(lines) > 0 {
			t.Errorf("the move was abandoned: %q", lines)
		}
	})
}
