package cluster_test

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

// aheadOfTheServer returns the options of a gateway whose clock is the system's, five days ahead of the server's.
func aheadOfTheServer() teststack.Options {
	var wall testfault.Clock
	wall.Set(-5 * 24 * time.Hour)
	return teststack.Options{
		Server:   func(o *topicd.Options) { o.Clock = &wall },
		Consumer: func(o *consumer.Options) { o.CheckClock = true },
	}
}

// onOneMachine returns the options of a gateway that shares a clock with its server.
func onOneMachine(wall *testfault.Clock) teststack.Options {
	return teststack.Options{
		Server:   func(o *topicd.Options) { o.Clock = wall },
		Consumer: func(o *consumer.Options) { o.Clock = &clock.Clock{Wall: wall.Now} },
	}
}

// The queue is never opened, so only the catalog can have measured the server's clock.
func TestGatewayThatIsAheadShowsAClosedQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, aheadOfTheServer(), func(t *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "m")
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
	teststack.Run(t, aheadOfTheServer(), func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")

		restore := s.RejectWriteSessions("q")
		s.Publish(topic, "m")
		testcheck.Elapse(30 * time.Second)
		if lag := s.SubscriptionStatus("t", "q").Lag; lag.Messages != 1 || lag.Seconds != 30 {
			t.Errorf("the lag is %+v", lag)
		}

		restore()
		testcheck.Elapse(time.Minute)
		s.WantDrained("q", "m")
	})
}

func TestServerClockThatIsSetBackExpiresNoPublication(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	p := teststack.Options{
		Server:   func(o *topicd.Options) { o.Clock = &wall },
		Consumer: func(o *consumer.Options) { o.CheckClock = true },
	}
	teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q", "MessageRetentionPeriod", "300")
		s.Publish(topic, "before")
		s.WantDrained("q", "before")

		wall.Set(-time.Hour)
		s.Publish(topic, "after")
		testcheck.Elapse(5 * time.Second)
		s.WantDrained("q", "after")
	})
}

func TestRaisedRetentionAfterTheClockWasAhead(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	wall.Set(5 * 24 * time.Hour)
	teststack.Run(t, onOneMachine(&wall), func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("other", nil)
		wall.Set(0)

		u := s.CreateQueue("q", nil)
		s.Send(u, "before")
		s.Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"MessageRetentionPeriod": "1209600"}})
		s.Send(u, "after")
		s.WantDrained("q", "before", "after")
	})
}

func TestRetentionThatWasRaisedWhileTheClockWasAhead(t *testing.T) {
	t.Parallel()
	var wall testfault.Clock
	wall.Set(10 * time.Minute)
	teststack.Run(t, onOneMachine(&wall), func(_ *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("q", object{"MessageRetentionPeriod": "60"})
		s.Call("SetQueueAttributes", object{"QueueUrl": u, "Attributes": object{"MessageRetentionPeriod": "3600"}})
		s.CreateQueue("open", object{"MessageRetentionPeriod": "60"})
		s.Call("SetQueueAttributes", object{"QueueUrl": s.QueueURL("open"), "Attributes": object{"MessageRetentionPeriod": "3600"}})
		wall.Set(0)

		s.Send(s.QueueURL("open"), "m")
		s.WantDrained("open", "m")

		s.Send(u, "m")
		testcheck.Elapse(11 * time.Minute) // The time of the raise is no longer in the future.
		s.WantDrained("q", "m")
	})
}
