package cluster_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/clock"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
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

// restartAhead replaces a gateway with one whose clock is ahead. The new gateway needs a second to measure that.
func restartAhead(t *testing.T, ahead time.Duration, before, after func(s *teststack.Stack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		first := teststack.New(t, teststack.Options{SharedServer: server})
		before(first)
		testcheck.Must(t, first.Consumer.Close(t.Context()))
		first.StopCatalog()

		var wall testfault.Clock
		wall.Set(ahead)
		server.Control.Intercept(func(p topicd.Passing) (fault topicd.Fault) {
			if p.Method == "StreamWrite" && p.Direction == topicd.FromClient && p.Path == "/local/sqsgate/catalog" {
				fault.Delay = 500 * time.Millisecond
			}
			return fault
		})

		after(teststack.New(t, teststack.Options{
			SharedServer: server,
			Log:          new(testcheck.Log),
			Consumer:     func(o *consumer.Options) { o.Clock = &clock.Clock{Wall: wall.Now, Remote: true} },
		}))
	})
}

// By the gateway's own clock, the message is visible in one case and has expired in the other. The admin port is given no
// AwaitClock, so the queue's owner must wait for the clock itself, as it must for a forwarded request.
func TestGatewayThatIsAheadReleasesRightAfterItsStart(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{time.Hour, 5 * 24 * time.Hour} {
		t.Run(ahead.String(), func(t *testing.T) {
			restartAhead(t, ahead, func(s *teststack.Stack) {
				u := s.CreateQueue("q", object{"DelaySeconds": "900"})
				s.Send(u, "parent")
				testcheck.Must(s.T, s.Control.Split("/local/q", 0))
				s.Send(u, "child")
			}, func(s *teststack.Stack) {
				s.WantEdit("q", "release?all=true", admin.EditResult{Matched: 2, Changed: 2})
				s.WantVisible(s.QueueURL("q"), 2)
			})
		})
	}
}

func TestGatewayThatIsAheadResolvesTimesRightAfterItsStart(t *testing.T) {
	t.Parallel()
	wantResponse := func(s *teststack.Stack, method, path, text string) {
		w := s.AdminDo(admin.Options{Now: s.Catalog.ServerTime, AwaitClock: s.Catalog.AwaitClock}, method, path)
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), text) {
			s.T.Errorf("got %d %s, want %s", w.Code, w.Body, text)
		}
	}

	for name, request := range map[string]func(s *teststack.Stack){
		"search": func(s *teststack.Stack) {
			wantResponse(s, http.MethodGet, "q/messages?since=10m", "just sent")
		},
		"delete": func(s *teststack.Stack) {
			wantResponse(s, http.MethodPost, "q/messages/delete?until=30m", `"matched": 0`)
		},
		"console": func(s *teststack.Stack) {
			s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q/messages?since=10m", "just sent")
		},
	} {
		t.Run(name, func(t *testing.T) {
			restartAhead(t, time.Hour, func(s *teststack.Stack) { s.Send(s.CreateQueue("q", nil), "just sent") }, request)
		})
	}
}

// The database accepts writes again while the client is retrying. By the gateway's own clock, the message is an hour old.
func TestGatewayThatStartsOnAFullDatabaseChangesNoMessagesByItsOwnClock(t *testing.T) {
	t.Parallel()
	restartAhead(t, time.Hour, func(s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "just sent")
		time.AfterFunc(16*time.Second, s.Control.FillDatabase())
	}, func(s *teststack.Stack) {
		const path = "q/messages/delete?until=30m"
		options := admin.Options{Now: s.Catalog.ServerTime, AwaitClock: s.Catalog.AwaitClock}
		testcheck.Elapse(14 * time.Second)

		w := s.AdminDo(options, http.MethodPost, path)
		if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "clock") {
			s.T.Errorf("got %d %s, want status 503 with the clock as its cause", w.Code, w.Body)
		}

		testcheck.Elapse(10 * time.Second)
		if w := s.AdminDo(options, http.MethodPost, path); w.Code != http.StatusOK {
			s.T.Errorf("the retry got %d %s, want status 200", w.Code, w.Body)
		}
		s.WantDrained("q", "just sent")
	})
}

// declareShortRetention declares a retention period of a minute for a queue. It may retry, as a starting gateway does.
func declareShortRetention(s *teststack.Stack, queue string, maxRetries int) {
	s.T.Helper()
	declarations := teststack.DeclaredQueue(queue, teststack.Attributes{"MessageRetentionPeriod": "60"})

	for range maxRetries {
		if s.TryDeclare(declarations) == nil {
			return
		}
		testcheck.Elapse(time.Second)
	}
	s.Declare(declarations)
}

func TestGatewayThatStartsOnAFullDatabaseShortensTheRetentionLater(t *testing.T) {
	t.Parallel()
	restartAhead(t, 0, func(s *teststack.Stack) {
		s.CreateQueue("q", nil)
		time.AfterFunc(14*time.Second, s.Control.FillDatabase())
	}, func(s *teststack.Stack) {
		declareShortRetention(s, "q", 10)
		s.WantStoredAttribute("q", "MessageRetentionPeriod", "60")
	})
}

func TestGatewayThatIsAheadKeepsTheRetentionOfABacklog(t *testing.T) {
	t.Parallel()
	for fullFor, maxRetries := range map[time.Duration]int{0: 0, 14 * time.Second: 10} {
		t.Run(fmt.Sprint("the database is full for ", fullFor), func(t *testing.T) {
			restartAhead(t, 5*24*time.Hour, func(s *teststack.Stack) {
				s.Send(s.CreateQueue("q", nil), "m")
				testcheck.Elapse(2 * time.Minute)
				time.AfterFunc(fullFor, s.Control.FillDatabase())
			}, func(s *teststack.Stack) {
				declareShortRetention(s, "q", maxRetries)
				testcheck.Elapse(time.Minute)
				s.WantDrained("q", "m")
			})
		})
	}
}

// A full database holds the write that measures its clock. The first search times out before the catalog notices that.
func TestGatewayThatStartsOnAFullDatabaseShowsMessages(t *testing.T) {
	t.Parallel()
	restartAhead(t, 0, func(s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "m")
		s.T.Cleanup(s.Control.FillDatabase())
	}, func(s *teststack.Stack) {
		if body := s.AdminGet("q/messages", http.StatusServiceUnavailable, nil); !strings.Contains(body, "clock") {
			s.T.Errorf("the error does not name its cause: %s", body)
		}
		s.WantFound("q", "", "m")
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
