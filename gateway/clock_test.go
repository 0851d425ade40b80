package gateway_test

import (
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/internal/clock"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testfault"
	"sqsgate/topicd"
)

const fiveDays = 5 * 24 * time.Hour

// aheadOfTheServer returns the parts of a gateway whose clock is the system's, five days ahead of the server's.
func aheadOfTheServer() parts {
	var wall testfault.Clock
	wall.Set(-fiveDays)
	return parts{
		server:   func(o *topicd.Options) { o.Clock = &wall },
		consumer: func(o *consumer.Options) { o.CheckClock = true },
	}
}

// onOneMachine returns the parts of a gateway that shares a clock with its server.
func onOneMachine(wall *testfault.Clock) parts {
	return parts{
		server:   func(o *topicd.Options) { o.Clock = wall },
		consumer: func(o *consumer.Options) { o.Clock = &clock.Clock{Wall: wall.Now} },
	}
}

// The queue is never opened, so only the catalog can have measured the server's clock.
func TestGatewayThatIsAheadShowsAClosedQueue(t *testing.T) {
	t.Parallel()
	inBubble(t, aheadOfTheServer(), func(t *testing.T, s *stack) {
		s.sendBodies(s.create("q", nil), "m")
		testcheck.Elapse(30 * time.Second)

		s.wantFound("q", "", "m")
		list := []admin.QueueEntry{{Name: "q"}}
		s.server.Overview().AddDepths(t.Context(), list)
		if d := list[0].Depth; d.Waiting != 1 || d.OldestAgeSeconds != 30 {
			t.Errorf("the queue is shown as %+v", d)
		}
	})
}

func TestGatewayThatIsAheadDeliversPublications(t *testing.T) {
	t.Parallel()
	inBubble(t, aheadOfTheServer(), func(t *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q")

		restore := s.rejectSessions("q")
		s.writeBodies(topic, "m")
		testcheck.Elapse(30 * time.Second)
		if lag := s.subscriptionStatus("t", "q").Lag; lag.Messages != 1 || lag.Seconds != 30 {
			t.Errorf("the lag is %+v", lag)
		}

		restore()
		testcheck.Elapse(time.Minute)
		s.wantBodies("q", "m")
	})
}

func TestServerClockThatIsSetBackExpiresNoPublication(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	p := parts{
		server:   func(o *topicd.Options) { o.Clock = &wall },
		consumer: func(o *consumer.Options) { o.CheckClock = true },
	}
	inBubble(t, p, func(_ *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q", "MessageRetentionPeriod", "300")
		s.writeBodies(topic, "before")
		s.wantBodies("q", "before")

		wall.Set(-time.Hour)
		s.writeBodies(topic, "after")
		testcheck.Elapse(5 * time.Second)
		s.wantBodies("q", "after")
	})
}

func TestRaisedRetentionAfterTheClockWasAhead(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	wall.Set(fiveDays)
	inBubble(t, onOneMachine(&wall), func(_ *testing.T, s *stack) {
		s.create("other", nil)
		wall.Set(0)

		u := s.create("q", nil)
		s.sendBodies(u, "before")
		s.call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"MessageRetentionPeriod": "1209600"}})
		s.sendBodies(u, "after")
		s.wantBodies("q", "before", "after")
	})
}

func TestRetentionThatWasRaisedWhileTheClockWasAhead(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	wall.Set(10 * time.Minute)
	inBubble(t, onOneMachine(&wall), func(_ *testing.T, s *stack) {
		u := s.create("q", object{"MessageRetentionPeriod": "60"})
		s.call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"MessageRetentionPeriod": "3600"}})
		s.create("open", object{"MessageRetentionPeriod": "60"})
		s.call("SetQueueAttributes", object{"QueueUrl": s.urlOf("open"), "Attributes": object{"MessageRetentionPeriod": "3600"}})
		wall.Set(0)

		s.sendBodies(s.urlOf("open"), "m")
		s.wantBodies("open", "m")

		s.sendBodies(u, "m")
		testcheck.Elapse(11 * time.Minute) // The time of the raise is no longer in the future.
		s.wantBodies("q", "m")
	})
}
