package faults_test

import (
	"testing"
	"time"

	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

func TestPublicationOutlastsRejectedWriteSessions(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.Create("q", nil)
		s.Create("dead", nil)
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "q", "RedrivePolicy", teststack.DeadLettersTo("dead"))
		restore := s.RejectSessions("q")
		s.WriteBodies(topic, "1", "2")
		testcheck.Elapse(5 * time.Minute)
		restore()
		testcheck.Elapse(time.Minute)
		s.WantBodies("q", "1", "2")
		s.WantOutcomes("t", "q", 2, 0, 0, 0)
	})
}

func TestDeadLetterOutlastsRejectedWriteSessions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.Create("dead", nil)
		q := s.Create("q", object{"VisibilityTimeout": "1", "RedrivePolicy": `{"maxReceiveCount":1,"deadLetterTargetArn":"` + teststack.QueuePrefix + `dead"}`})
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "1"})
		restore := s.RejectSessions("dead")
		for i, want := range []int{1, 0, 0} {
			if got := s.Messages(q, nil); len(got) != want {
				t.Fatalf("receive %d returned %v", i, got)
			}
			testcheck.Elapse(3 * time.Second)
		}
		restore()
		testcheck.Elapse(5 * time.Second)
		s.WantBodies("dead", "1")
		if lines := log.Lines("cannot move message"); len(lines) > 0 {
			t.Errorf("the move was abandoned: %q", lines)
		}
	})
}
