package gateway_test

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// rejectSessions makes write sessions to a queue fail while they open.
func (s *stack) rejectSessions(queue string) (restore func()) {
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "StreamWrite" && p.Path == "/local/"+queue {
			return topicd.Fault{Status: Ydb.StatusIds_BAD_REQUEST}
		}
		return topicd.Fault{}
	})
}

func TestPublicationOutlastsRejectedWriteSessions(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		s.create("q", nil)
		s.create("dead", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q", "RedrivePolicy", deadLettersTo("dead"))
		restore := s.rejectSessions("q")
		s.writeBodies(topic, "1", "2")
		testcheck.Elapse(5 * time.Minute)
		restore()
		testcheck.Elapse(time.Minute)
		s.wantBodies("q", "1", "2")
		s.wantOutcomes("t", "q", 2, 0, 0, 0)
	})
}

func TestDeadLetterOutlastsRejectedWriteSessions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		s.create("dead", nil)
		q := s.create("q", object{"VisibilityTimeout": "1", "RedrivePolicy": `{"maxReceiveCount":1,"deadLetterTargetArn":"` + queuePrefix + `dead"}`})
		s.call("SendMessage", object{"QueueUrl": q, "MessageBody": "1"})
		restore := s.rejectSessions("dead")
		for i, want := range []int{1, 0, 0} {
			if got := s.messages(q, nil); len(got) != want {
				t.Fatalf("receive %d returned %v", i, got)
			}
			testcheck.Elapse(3 * time.Second)
		}
		restore()
		testcheck.Elapse(5 * time.Second)
		s.wantBodies("dead", "1")
		if lines := log.Lines("cannot move message"); len(lines) > 0 {
			t.Errorf("the move was abandoned: %q", lines)
		}
	})
}
