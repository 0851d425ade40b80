package operations_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const keptWarning = "keeping the stored MessageRetentionPeriod"

func TestDeclarationShortensRetentionOnlyWithoutABacklog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		age               time.Duration
		received, deleted bool
		want              string
	}{
		"young":     {age: 59 * time.Second, want: "600"},
		"old":       {age: 61 * time.Second, want: "3600"},
		"in flight": {age: 61 * time.Second, received: true, want: "3600"},
		"deleted":   {age: 61 * time.Second, deleted: true, want: "600"},
	} {
		log := new(testcheck.Log)
		teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
			u := s.CreateQueue("q", object{"MessageRetentionPeriod": "3600", "YdbTopicRetentionSeconds": "7200"})
			s.Send(u, "m")
			testcheck.Elapse(c.age)
			if c.received {
				s.Receive(u, nil)
			}
			if c.deleted {
				s.DrainNow(u)
			}

			s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": "600", "YdbTopicRetentionSeconds": "3600"}))
			s.WantStoredAttribute("q", "MessageRetentionPeriod", c.want)
			s.WantStoredAttribute("q", "YdbTopicRetentionSeconds", "3600")
			warned := len(log.Lines(keptWarning, "stored=3600 declared=600", "1m1s old", "SetQueueAttributes")) == 1
			if warned != (c.want == "3600") {
				t.Errorf("%s: log: %q", name, log.Lines())
			}
		})
	}
}

func TestDeclarationKeepsRetentionIfTheAgeIsUnknown(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "m")
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamRead" && p.Path == "/local/q" {
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE, Delay: 2 * time.Second}
			}
			return topicd.Fault{}
		})
		d := teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": "3600"})

		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if s.Server.Declarer().Declare(hurried, d.Queues) == nil {
			t.Error("a search that was cut short is not repeated")
		}

		began := time.Now()
		s.Declare(d)
		s.WantStoredAttribute("q", "MessageRetentionPeriod", "")
		if took := time.Since(began); took > 16*time.Second || len(log.Lines(keptWarning, "unknown")) != 1 {
			t.Errorf("after %s, the log has %q", took, log.Lines())
		}
	})
}

// A dead letter keeps its send time, so an old one can follow any amount of young ones.
func TestDeclarationFindsAnOldDeadLetterBehindYoungMessages(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		dead := s.CreateQueue("dead", nil)
		jobs := s.CreateQueue("jobs", object{"RedrivePolicy": teststack.RedrivePolicy("dead", 1), "VisibilityTimeout": "0"})
		s.Send(jobs, "old")
		testcheck.Elapse(2 * time.Minute)
		large := fmt.Sprintf("%600000s", "young")
		s.Send(dead, large)
		s.Send(dead, large)
		s.Receive(jobs, nil)
		s.Receive(jobs, nil)

		s.Call("DeleteQueue", object{"QueueUrl": jobs}) // Nothing names the dead-letter queue now.
		s.Declare(teststack.DeclaredQueue("dead", teststack.Attributes{"MessageRetentionPeriod": "600"}))
		s.WantStoredAttribute("dead", "MessageRetentionPeriod", "")
	})
}

func TestJoiningGatewayKeepsTheBacklogOfOneShard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log), Latency: 150 * time.Millisecond, Profile: topicd.ProfileCloud}, "a")
		first := f.All[0]
		u := first.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2, "MessageRetentionPeriod", "3600"))
		first.SendToShard(u, 1, 2, "saved")
		testcheck.Elapse(40 * time.Second)
		first.SendToShard(u, 0, 2, "young")

		f.Add("b")
		second := f.All[1]
		d := teststack.DeclaredQueue("q.fifo", teststack.Attributes{"MessageRetentionPeriod": "300"})
		second.Declare(d)
		second.WantStoredAttribute("q.fifo", "MessageRetentionPeriod", "3600")

		f.AwaitMembers()
		if got := first.Drain(u); len(got) != 2 {
			t.Fatalf("received %q", got)
		}
		first.SendToShard(u, 1, 2, "healthy")
		second.Declare(d)
		second.WantStoredAttribute("q.fifo", "MessageRetentionPeriod", "300")
	})
}

// The start precedes the first delivery, and must tell a stalled subscription from a healthy one of the same topic.
func TestRestartKeepsTheBacklogOfASubscription(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"t", "t.fifo"} {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
			topic := s.CreateSNSTopic(name, nil)
			d := declared.Topic{Name: name}
			for _, queue := range []string{"stalled", "healthy"} {
				s.CreateQueue(queue, nil)
				s.SubscribeRaw(topic, queue, "MessageRetentionPeriod", "3600")
				d.Subscriptions = append(d.Subscriptions, declared.Subscription{Queue: queue, Attributes: teststack.Attributes{"MessageRetentionPeriod": "60"}})
			}
			restore := s.RejectWriteSessions("stalled")
			publication := []string{"TopicArn", teststack.TopicARNPrefix + name, "Message", "saved"}
			if topic.FIFO {
				publication = append(publication, "MessageGroupId", "g", "MessageDeduplicationId", "d")
			}
			s.CallSNS("Publish", publication...)
			testcheck.Elapse(70 * time.Second)

			s = s.Restart(t, server)
			testcheck.Must(t, s.Server.Declarer().DeclareAll(t.Context(), nil, []declared.Topic{d}))
			s.WantStoredAttribute(entry.Subscription(name, "stalled"), "MessageRetentionPeriod", "3600")
			s.WantStoredAttribute(entry.Subscription(name, "healthy"), "MessageRetentionPeriod", "60")

			restore()
			testcheck.Elapse(time.Minute)
			s.WantDrained("stalled", "saved")
		})
	}
}

func TestDeclarationKeepsRetentionIfMessagesAreHidden(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		u := s.CreateQueue("q", object{"MessageRetentionPeriod": "3600"})
		s.Send(u, "old")
		testcheck.Elapse(2 * time.Minute)
		s.Send(u, "young")
		testserver.HideBelow(s.Control, "/local/q", 1)

		s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": "60"}))
		s.WantStoredAttribute("q", "MessageRetentionPeriod", "3600")
	})
}

func TestKeptDefaultPeriodReachesAnExistingTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log), Profile: topicd.Profile251}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q", 1, "c")
		s.Receive(s.CreateQueue("q@c", nil), nil) // The queue is now in use.
		s.Send(s.QueueURL("q@c"), "old")
		testcheck.Elapse(2 * time.Minute)

		s.Declare(teststack.DeclaredQueue("q@c", teststack.Attributes{"MessageRetentionPeriod": "600"}))
		if got := s.DescribeYDBTopic("/local/q").GetRetentionPeriod().AsDuration(); got != 97*time.Hour {
			t.Errorf("the topic keeps messages for %v, want four days and an hour", got)
		}
	})
}

func TestDeclarationKeepsRetentionForTheBacklogOfASource(t *testing.T) {
	t.Parallel()
	for suffix, want := range map[string]string{"": "3600", ".fifo": "600"} { // A FIFO dead letter gets a new send time.
		log := new(testcheck.Log)
		teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
			dead := "dead" + suffix
			s.Declare(teststack.DeclaredQueue(dead, teststack.Attributes{"MessageRetentionPeriod": "3600"}))
			s.Declare(teststack.DeclaredQueue("retry"+suffix, teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy(dead, 1)}))
			s.Declare(teststack.DeclaredQueue("jobs"+suffix, teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("retry"+suffix, 1)}))
			s.WriteRecords("/local/jobs"+suffix, 0, "shop", teststack.TextRecord("old"))
			testcheck.Elapse(2 * time.Minute)

			shorter := teststack.DeclaredQueue(dead, teststack.Attributes{"MessageRetentionPeriod": "600"})
			s.Declare(shorter)
			s.WantStoredAttribute(dead, "MessageRetentionPeriod", want)
			if warned := len(log.Lines(keptWarning, "in the source queue jobs: a message is 2m0s old")) == 1; warned != (want == "3600") {
				t.Errorf("log: %q", log.Lines())
			}

			s.Drain(s.QueueURL("jobs" + suffix))
			s.Declare(shorter)
			s.WantStoredAttribute(dead, "MessageRetentionPeriod", "600")
		})
	}
}

func TestSearchForABacklogDelaysNoSubscription(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "m")
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamRead" && p.Path == "/local/q" {
				return topicd.Fault{Delay: 2 * time.Second}
			}
			return topicd.Fault{}
		})
		d := teststack.DeclaredSubscription("t", teststack.Attributes{"RawMessageDelivery": "true"})
		d.Queues[0].Attributes = teststack.Attributes{"MessageRetentionPeriod": "3600"}

		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if s.Server.Declarer().DeclareAll(hurried, d.Queues, d.Topics) == nil {
			t.Error("the search has ended in time")
		}
		s.WantStoredAttribute(entry.Subscription("t", "q"), "RawMessageDelivery", "true")
	})
}
