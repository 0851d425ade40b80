package declarations_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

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
		teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
			u := s.Create("q", object{teststack.RetentionPeriod: "3600", "YdbTopicRetentionSeconds": "7200"})
			s.SendBodies(u, "m")
			testcheck.Elapse(c.age)
			if c.received {
				s.Messages(u, nil)
			}
			if c.deleted {
				s.TakeAll(u)
			}

			s.MustDeclare(teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: "600", "YdbTopicRetentionSeconds": "3600"}))
			s.WantAttribute("q", teststack.RetentionPeriod, c.want)
			s.WantAttribute("q", "YdbTopicRetentionSeconds", "3600")
			warned := len(log.Lines(teststack.KeptWarning, "stored=3600 declared=600", "1m1s old", "SetQueueAttributes")) == 1
			if warned != (c.want == "3600") {
				t.Errorf("%s: log: %q", name, log.Lines())
			}
		})
	}
}

func TestDeclarationKeepsRetentionIfTheAgeIsUnknown(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.SendBodies(s.Create("q", nil), "m")
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamRead" && p.Path == "/local/q" {
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE, Delay: 2 * time.Second}
			}
			return topicd.Fault{}
		})
		d := teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: "3600"})

		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if s.Server.Declare(hurried, d.Queues) == nil {
			t.Error("a search that was cut short is not repeated")
		}

		began := time.Now()
		s.MustDeclare(d)
		s.WantAttribute("q", teststack.RetentionPeriod, "")
		if took := time.Since(began); took > 16*time.Second || len(log.Lines(teststack.KeptWarning, "unknown")) != 1 {
			t.Errorf("after %s, the log has %q", took, log.Lines())
		}
	})
}

// A dead letter keeps its send time, so an old one can follow any amount of young ones.
func TestDeclarationFindsAnOldDeadLetterBehindYoungMessages(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		dead := s.Create("dead", nil)
		jobs := s.Create("jobs", object{"RedrivePolicy": teststack.DeclaredRedrive("dead"), "VisibilityTimeout": "0"})
		s.SendBodies(jobs, "old")
		testcheck.Elapse(2 * time.Minute)
		large := fmt.Sprintf("%600000s", "young")
		s.SendBodies(dead, large)
		s.SendBodies(dead, large)
		s.Messages(jobs, nil)
		s.Messages(jobs, nil)

		s.Call("DeleteQueue", object{"QueueUrl": jobs}) // Nothing names the dead-letter queue now.
		s.MustDeclare(teststack.DeclaredQueue("dead", teststack.Settings{teststack.RetentionPeriod: "600"}))
		s.WantAttribute("dead", teststack.RetentionPeriod, "")
	})
}

func TestJoiningGatewayKeepsTheBacklogOfOneShard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &teststack.Fleet{T: t, Net: teststack.NewNetwork(), Before: func() {}, Log: new(testcheck.Log), Latency: 150 * time.Millisecond, Profile: topicd.ProfileCloud}
		first := f.Open([]string{"a"}).All[0]
		u := first.Create("q.fifo", teststack.Sharded("q.fifo", 2, teststack.RetentionPeriod, "3600"))
		first.SendTo(u, 1, 2, "saved")
		testcheck.Elapse(40 * time.Second)
		first.SendTo(u, 0, 2, "young")

		f.Add("b")
		second := f.All[1]
		d := teststack.DeclaredQueue("q.fifo", teststack.Settings{teststack.RetentionPeriod: "300"})
		second.MustDeclare(d)
		second.WantAttribute("q.fifo", teststack.RetentionPeriod, "3600")

		f.Agree()
		if got := first.Drain(u); len(got) != 2 {
			t.Fatalf("received %q", got)
		}
		first.SendTo(u, 1, 2, "healthy")
		second.MustDeclare(d)
		second.WantAttribute("q.fifo", teststack.RetentionPeriod, "300")
	})
}

// The start precedes the first delivery, and must tell a stalled subscription from a healthy one of the same topic.
func TestRestartKeepsTheBacklogOfASubscription(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"t", "t.fifo"} {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			s := teststack.StartOn(t, server)
			topic := s.FanOut(name, nil)
			d := declared.Topic{Name: name}
			for _, queue := range []string{"stalled", "healthy"} {
				s.Create(queue, nil)
				s.SubscribeRaw(topic, queue, teststack.RetentionPeriod, "3600")
				d.Subscriptions = append(d.Subscriptions, declared.Subscription{Queue: queue, Attributes: teststack.Settings{teststack.RetentionPeriod: "60"}})
			}
			restore := s.RejectSessions("stalled")
			publication := []string{"TopicArn", teststack.TopicPrefix + name, "Message", "saved"}
			if topic.FIFO {
				publication = append(publication, "MessageGroupId", "g", "MessageDeduplicationId", "d")
			}
			s.SNS("Publish", publication...)
			testcheck.Elapse(70 * time.Second)

			s = s.RestartOn(t, server)
			testcheck.Must(t, s.Server.DeclareTopics(t.Context(), []declared.Topic{d}))
			s.WantAttribute(entry.Subscription(name, "stalled"), teststack.RetentionPeriod, "3600")
			s.WantAttribute(entry.Subscription(name, "healthy"), teststack.RetentionPeriod, "60")

			restore()
			testcheck.Elapse(time.Minute)
			s.WantBodies("stalled", "saved")
		})
	}
}

func TestDeclarationKeepsRetentionIfMessagesAreHidden(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		u := s.Create("q", object{teststack.RetentionPeriod: "3600"})
		s.SendBodies(u, "old")
		testcheck.Elapse(2 * time.Minute)
		s.SendBodies(u, "young")
		testserver.HideBelow(s.Control, "/local/q", 1)

		s.MustDeclare(teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: "60"}))
		s.WantAttribute("q", teststack.RetentionPeriod, "3600")
	})
}

func TestKeptDefaultPeriodReachesAnExistingTopic(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log), Profile: topicd.Profile251}, func(t *testing.T, s *teststack.Stack) {
		s.MakeTopic("/local/q", 1, "c")
		s.Messages(s.URLOf("q@c"), nil) // The queue is now in use.
		s.SendBodies(s.URLOf("q@c"), "old")
		testcheck.Elapse(2 * time.Minute)

		s.MustDeclare(teststack.DeclaredQueue("q@c", teststack.Settings{teststack.RetentionPeriod: "600"}))
		if got := s.Describe("/local/q").GetRetentionPeriod().AsDuration(); got != 97*time.Hour {
			t.Errorf("the topic keeps messages for %v, want four days and an hour", got)
		}
	})
}

func TestDeclarationKeepsRetentionForTheBacklogOfASource(t *testing.T) {
	t.Parallel()
	for suffix, want := range map[string]string{"": "3600", ".fifo": "600"} { // A FIFO dead letter gets a new send time.
		log := new(testcheck.Log)
		teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
			dead := "dead" + suffix
			s.MustDeclare(teststack.DeclaredQueue(dead, teststack.Settings{teststack.RetentionPeriod: "3600"}))
			s.MustDeclare(teststack.DeclaredQueue("retry"+suffix, teststack.Settings{"RedrivePolicy": teststack.DeclaredRedrive(dead)}))
			s.MustDeclare(teststack.DeclaredQueue("jobs"+suffix, teststack.Settings{"RedrivePolicy": teststack.DeclaredRedrive("retry" + suffix)}))
			s.Write("/local/jobs"+suffix, 0, "shop", teststack.RawRecord("old"))
			testcheck.Elapse(2 * time.Minute)

			shorter := teststack.DeclaredQueue(dead, teststack.Settings{teststack.RetentionPeriod: "600"})
			s.MustDeclare(shorter)
			s.WantAttribute(dead, teststack.RetentionPeriod, want)
			if warned := len(log.Lines(teststack.KeptWarning, "in the source queue jobs: a message is 2m0s old")) == 1; warned != (want == "3600") {
				t.Errorf("log: %q", log.Lines())
			}

			s.Drain(s.URLOf("jobs" + suffix))
			s.MustDeclare(shorter)
			s.WantAttribute(dead, teststack.RetentionPeriod, "600")
		})
	}
}

func TestSearchForABacklogDelaysNoSubscription(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.SendBodies(s.Create("q", nil), "m")
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamRead" && p.Path == "/local/q" {
				return topicd.Fault{Delay: 2 * time.Second}
			}
			return topicd.Fault{}
		})
		d := teststack.DeclaredSubscription("t", teststack.Settings{"RawMessageDelivery": "true"})
		d.Queues[0].Attributes = teststack.Settings{teststack.RetentionPeriod: "3600"}

		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if s.Server.DeclareAll(hurried, d.Queues, d.Topics) == nil {
			t.Error("the search has ended in time")
		}
		s.WantAttribute(entry.Subscription("t", "q"), "RawMessageDelivery", "true")
	})
}
