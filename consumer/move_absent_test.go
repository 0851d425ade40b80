package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// If the dead-letter queue is deleted before a move is acknowledged, a message that reached its topic
// does not return to the source queue. A message that did not reach it does.
func TestDeadLetterQueueGoneInBetween(t *testing.T) {
	for name, tt := range map[string]struct{ arrived, inLane bool }{
		"written": {true, true}, "not written": {false, true},
		"written by release 0.3": {true, false}, "not written by release 0.3": {false, false},
	} {
		arrived := tt.arrived
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				const dead = "/local/dead"
				s.createTopic(dead, 1)
				pool, err := partition.New(partition.Options{Topics: s.conn.Topics()})
				testcheck.Must(s.t, err)
				defer func() { testcheck.Must(s.t, pool.Close(context.Background())) }()
				s.closeConsumer(s.c)
				s.options.Writers = pool
				s.c = s.another("moving")
				withPolicy := spec(false)
				withPolicy.Settings.MaxReceiveCount = 1
				withPolicy.Settings.DeadLetterTopic, withPolicy.Settings.DeadLetterConsumer = dead, shared
				q := s.c.Queue(withPolicy)
				s.write(0, plain("m")...)
				s.hide(q, s.want(q, "m")["m"], 0)
				if !tt.inLane {
					s.beginOldDeadLetter()
				}
				release := s.control.HoldAcks(dead)
				if !arrived {
					time.AfterFunc(5*time.Minute, s.failCalls("StreamWrite", dead))
				}
				q = s.c.Queue(withPolicy)
				s.wantNone(q, time.Second) // the move begins
				resp, err := s.conn.Topics().AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{Path: dead, DropConsumers: []string{shared}})
				testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
				s.control.KillSessions(dead)
				release()
				testcheck.Elapse(15 * time.Minute)
				got := s.receive(q, time.Minute)
				if arrived && len(got) > 0 {
					t.Errorf("%v is in the dead-letter topic and here", bodies(got))
				}
				if !arrived && len(got) != 1 {
					t.Errorf("received %v, want the message that was not moved", bodies(got))
				}
			})
		})
	}
}
