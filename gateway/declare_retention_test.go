package gateway_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

const (
	retentionPeriod = "MessageRetentionPeriod"
	keptWarning     = "keeping the stored MessageRetentionPeriod"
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
		inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
			u := s.create("q", object{retentionPeriod: "3600", "YdbTopicRetentionSeconds": "7200"})
			s.sendBodies(u, "m")
			testcheck.Elapse(c.age)
			if c.received {
				s.messages(u, nil)
			}
			if c.deleted {
				s.takeAll(u)
			}

			s.mustDeclare(declaredQueue("q", settings{retentionPeriod: "600", "YdbTopicRetentionSeconds": "3600"}))
			s.wantAttribute("q", retentionPeriod, c.want)
			s.wantAttribute("q", "YdbTopicRetentionSeconds", "3600")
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
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		s.sendBodies(s.create("q", nil), "m")
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamRead" && p.Path == "/local/q" {
				return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE, Delay: 2 * time.Second}
			}
			return topicd.Fault{}
		})
		d := declaredQueue("q", settings{retentionPeriod: "3600"})

		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if s.server.Declare(hurried, d.queues) == nil {
			t.Error("a search that was cut short is not repeated")
		}

		began := time.Now()
		s.mustDeclare(d)
		s.wantAttribute("q", retentionPeriod, "")
		if took := time.Since(began); took > 16*time.Second || len(log.Lines(keptWarning, "unknown")) != 1 {
			t.Errorf("after %s, the log has %q", took, log.Lines())
		}
	})
}

// A dead letter keeps its send time, so an old one can follow any amount of young ones.
func TestDeclarationFindsAnOldDeadLetterBehindYoungMessages(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		dead := s.create("dead", nil)
		jobs := s.create("jobs", object{"RedrivePolicy": declaredRedrive("dead"), "VisibilityTimeout": "0"})
		s.sendBodies(jobs, "old")
		testcheck.Elapse(2 * time.Minute)
		large := fmt.Sprintf("%600000s", "young")
		s.sendBodies(dead, large)
		s.sendBodies(dead, large)
		s.messages(jobs, nil)
		s.messages(jobs, nil)

		s.call("DeleteQueue", object{"QueueUrl": jobs}) // Nothing names the dead-letter queue now.
		s.mustDeclare(declaredQueue("dead", settings{retentionPeriod: "600"}))
		s.wantAttribute("dead", retentionPeriod, "")
	})
}

func TestJoiningGatewayKeepsTheBacklogOfOneShard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, net: newNetwork(), before: func() {}, log: new(testcheck.Log), latency: 150 * time.Millisecond, profile: topicd.ProfileCloud}
		first := f.open([]string{"a"}).all[0]
		u := first.create("q.fifo", sharded("q.fifo", 2, retentionPeriod, "3600"))
		first.sendTo(u, 1, 2, "saved")
		testcheck.Elapse(40 * time.Second)
		first.sendTo(u, 0, 2, "young")

		f.add("b")
		second := f.all[1]
		d := declaredQueue("q.fifo", settings{retentionPeriod: "300"})
		second.mustDeclare(d)
		second.wantAttribute("q.fifo", retentionPeriod, "3600")

		f.agree()
		if got := first.drain(u); len(got) != 2 {
			t.Fatalf("received %q", got)
		}
		first.sendTo(u, 1, 2, "healthy")
		second.mustDeclare(d)
		second.wantAttribute("q.fifo", retentionPeriod, "300")
	})
}

// The start precedes the first delivery, and must tell a stalled subscription from a healthy one of the same topic.
func TestRestartKeepsTheBacklogOfASubscription(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"t", "t.fifo"} {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			s := startOn(t, server)
			topic := s.fanOut(name, nil)
			d := declared.Topic{Name: name}
			for _, queue := range []string{"stalled", "healthy"} {
				s.create(queue, nil)
				s.subscribeRaw(topic, queue, retentionPeriod, "3600")
				d.Subscriptions = append(d.Subscriptions, declared.Subscription{Queue: queue, Attributes: settings{retentionPeriod: "60"}})
			}
			restore := s.rejectSessions("stalled")
			publication := []string{"TopicArn", topicPrefix + name, "Message", "saved"}
			if topic.FIFO {
				publication = append(publication, "MessageGroupId", "g", "MessageDeduplicationId", "d")
			}
			s.sns("Publish", publication...)
			testcheck.Elapse(70 * time.Second)

			s = s.restartOn(t, server)
			testcheck.Must(t, s.server.DeclareTopics(t.Context(), []declared.Topic{d}))
			s.wantAttribute(entry.Subscription(name, "stalled"), retentionPeriod, "3600")
			s.wantAttribute(entry.Subscription(name, "healthy"), retentionPeriod, "60")

			restore()
			testcheck.Elapse(time.Minute)
			s.wantBodies("stalled", "saved")
		})
	}
}

func TestDeclarationKeepsRetentionIfMessagesAreHidden(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		u := s.create("q", object{retentionPeriod: "3600"})
		s.sendBodies(u, "old")
		testcheck.Elapse(2 * time.Minute)
		s.sendBodies(u, "young")
		testserver.HideBelow(s.control, "/local/q", 1)

		s.mustDeclare(declaredQueue("q", settings{retentionPeriod: "60"}))
		s.wantAttribute("q", retentionPeriod, "3600")
	})
}

func TestKeptDefaultPeriodReachesAnExistingTopic(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log), profile: topicd.Profile251}, func(t *testing.T, s *stack) {
		s.makeTopic("/local/q", 1, "c")
		s.messages(s.urlOf("q@c"), nil) // The queue is now in use.
		s.sendBodies(s.urlOf("q@c"), "old")
		testcheck.Elapse(2 * time.Minute)

		s.mustDeclare(declaredQueue("q@c", settings{retentionPeriod: "600"}))
		if got := s.describe("/local/q").GetRetentionPeriod().AsDuration(); got != 97*time.Hour {
			t.Errorf("the topic keeps messages for %v, want four days and an hour", got)
		}
	})
}

func TestDeclarationKeepsRetentionForTheBacklogOfASource(t *testing.T) {
	t.Parallel()
	for suffix, want := range map[string]string{"": "3600", ".fifo": "600"} { // A FIFO dead letter gets a new send time.
		log := new(testcheck.Log)
		inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
			dead := "dead" + suffix
			s.mustDeclare(declaredQueue(dead, settings{retentionPeriod: "3600"}))
			s.mustDeclare(declaredQueue("retry"+suffix, settings{"RedrivePolicy": declaredRedrive(dead)}))
			s.mustDeclare(declaredQueue("jobs"+suffix, settings{"RedrivePolicy": declaredRedrive("retry" + suffix)}))
			s.write("/local/jobs"+suffix, 0, "shop", rawRecord("old"))
			testcheck.Elapse(2 * time.Minute)

			shorter := declaredQueue(dead, settings{retentionPeriod: "600"})
			s.mustDeclare(shorter)
			s.wantAttribute(dead, retentionPeriod, want)
			if warned := len(log.Lines(keptWarning, "in the source queue jobs: a message is 2m0s old")) == 1; warned != (want == "3600") {
				t.Errorf("log: %q", log.Lines())
			}

			s.drain(s.urlOf("jobs" + suffix))
			s.mustDeclare(shorter)
			s.wantAttribute(dead, retentionPeriod, "600")
		})
	}
}

func TestSearchForABacklogDelaysNoSubscription(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.sendBodies(s.create("q", nil), "m")
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "StreamRead" && p.Path == "/local/q" {
				return topicd.Fault{Delay: 2 * time.Second}
			}
			return topicd.Fault{}
		})
		d := declaredSubscription("t", settings{"RawMessageDelivery": "true"})
		d.queues[0].Attributes = settings{retentionPeriod: "3600"}

		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if s.server.DeclareAll(hurried, d.queues, d.topics) == nil {
			t.Error("the search has ended in time")
		}
		s.wantAttribute(entry.Subscription("t", "q"), "RawMessageDelivery", "true")
	})
}
