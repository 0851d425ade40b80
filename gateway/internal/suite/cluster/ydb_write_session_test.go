package cluster_test

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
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

// A session that is still being opened when a write times out is kept for the retry, which may never come.
func TestDeletedSubscriptionLeavesNoWriteSession(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		testcheck.Must(t, s.Control.Split("/local/q", 0))
		topic := s.CreateSNSTopic("t", nil)
		subscription := s.SubscribeRaw(topic, "q")
		s.Control.Intercept(func(p topicd.Passing) (fault topicd.Fault) {
			if m, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient); m.GetInitRequest().GetPath() == "/local/q" {
				fault.Delay = 7 * time.Second
			}
			return fault
		})

		s.Publish(topic, "m")
		testcheck.Elapse(11*time.Second + time.Millisecond) // The write has just timed out.
		testcheck.Must(t, s.SNS().Unsubscribe(t.Context(), "t", subscription.ID))
		testcheck.Elapse(5 * time.Second)

		if n := s.Control.KillSessions("/local/q"); n != 0 {
			t.Errorf("%d sessions are still open", n)
		}
	})
}
