package faults_test

import (
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/clock"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testfault"
	"sqsgate/topicd"
)

// aheadOfTheServer returns the parts of a gateway whose clock is the system's, five days ahead of the server's.
func aheadOfTheServer() teststack.Parts {
	var wall testfault.Clock
	wall.Set(-teststack.FiveDays)
	return teststack.Parts{
		Server:   func(o *topicd.Options) { o.Clock = &wall },
		Consumer: func(o *consumer.Options) { o.CheckClock = true },
	}
}

// onOneMachine returns the parts of a gateway that shares a clock with its server.
func onOneMachine(wall *testfault.Clock) teststack.Parts {
	return teststack.Parts{
		Server:   func(o *topicd.Options) { o.Clock = wall },
		Consumer: func(o *consumer.Options) { o.Clock = &clock.Clock{Wall: wall.Now} },
	}
}

// The queue is never opened, so only the catalog can have measured the server's clock.
func TestGatewayThatIsAheadShowsAClosedQueue(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, aheadOfTheServer(), func(t *testing.T, s *teststack.Stack) {
		s.SendBodies(s.Create("q", nil), "m")
		testcheck.Elapse(30 * time.Second)

		s.WantFound("q", "", "m")
		list := []admin.QueueEntry{{Name: "q"}}
		s.Server.Overview().AddDepths(t.Context(), list)
		if d := list[0].Depth; d.Waiting != 1 || d.OldestAgeSeconds != 30 {
			t.Errorf("the queue is shown as %+v", d)
		}
	})
}

func TestGatewayThatIsAheadDeliversPublications(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, aheadOfTheServer(), func(t *testing.T, s *teststack.Stack) {
		s.Create("q", nil)
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "q")

		restore := s.RejectSessions("q")
		s.WriteBodies(topic, "m")
		testcheck.Elapse(30 * time.Second)
		if lag := s.SubscriptionStatus("t", "q").Lag; lag.Messages != 1 || lag.Seconds != 30 {
			t.Errorf("the lag is %+v", lag)
		}

		restore()
		testcheck.Elapse(time.Minute)
		s.WantBodies("q", "m")
	})
}

func TestServerClockThatIsSetBackExpiresNoPublication(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	p := teststack.Parts{
		Server:   func(o *topicd.Options) { o.Clock = &wall },
		Consumer: func(o *consumer.Options) { o.CheckClock = true },
	}
	teststack.InBubble(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.Create("q", nil)
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "q", "MessageRetentionPeriod", "300")
		s.WriteBodies(topic, "before")
		s.WantBodies("q", "before")

		wall.Set(-time.Hour)
		s.WriteBodies(topic, "after")
		testcheck.Elapse(5 * time.Second)
		s.WantBodies("q", "after")
	})
}

func TestRaisedRetentionAfterTheClockWasAhead(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	wall.Set(teststack.FiveDays)
	teststack.InBubble(t, onOneMachine(&wall), func(_ *testing.T, s *teststack.Stack) {
		s.Create("other", nil)
		wall.Set(0)

		u := s.Create("q", nil)
		s.SendBodies(u, "before")
		s.Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"MessageRetentionPeriod": "1209600"}})
		s.SendBodies(u, "after")
		s.WantBodies("q", "before", "after")
	})
}

func TestRetentionThatWasRaisedWhileTheClockWasAhead(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	wall.Set(10 * time.Minute)
	teststack.InBubble(t, onOneMachine(&wall), func(_ *testing.T, s *teststack.Stack) {
		u := s.Create("q", object{"MessageRetentionPeriod": "60"})
		s.Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"MessageRetentionPeriod": "3600"}})
		s.Create("open", object{"MessageRetentionPeriod": "60"})
		s.Call("SetQueueAttributes", object{"QueueUrl": s.URLOf("open"), "Attributes": object{"MessageRetentionPeriod": "3600"}})
		wall.Set(0)

		s.SendBodies(s.URLOf("open"), "m")
		s.WantBodies("open", "m")

		s.SendBodies(u, "m")
		testcheck.Elapse(11 * time.Minute) // The time of the raise is no longer in the future.
		s.WantBodies("q", "m")
	})
}
