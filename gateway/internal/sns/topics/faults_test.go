package topics_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

// Another gateway may have changed a filter, a policy or a retention period, so none applies until the catalog is readable.
func TestSettingsOfSubscriptionsWaitForTheCatalog(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Gateway: teststack.EnforcePolicies, Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.Store("granted", teststack.GrantToTopic("t"))
		s.Store("denied")
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "granted")
		s.SubscribeRaw(topic, "denied")
		s.SubscribeRaw(topic, "expired", "MessageRetentionPeriod", "60")
		s.SubscribeRaw(topic, "filtered", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"n":[1]}`)
		testcheck.Elapse(2 * time.Second)
		wantEach := func(n int64) {
			t.Helper()
			testcheck.Elapse(15 * time.Second)
			for queue, outcome := range map[string]string{"granted": "delivered", "denied": "dropped", "filtered": "filtered", "expired": "expired"} {
				if got := s.SubscriptionStatus("t", queue).Outcomes; got[outcome] != n {
					t.Errorf("%s has the outcomes %v, want %d %s", queue, got, n, outcome)
				}
			}
		}

		mend := s.Control.Intercept(teststack.Failing("", teststack.CatalogLog))
		s.WriteBodies(topic, `{"n":2}`)
		testcheck.Elapse(time.Minute)
		wantEach(0)
		mend()
		wantEach(1)
	})
}

func TestQueueThatCannotBeLookedUpIsNotMissing(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "q")
		s.WriteBodies(topic, "dropped")
		testcheck.Elapse(100 * time.Millisecond)
		s.WantOutcomes("t", "q", 0, 0, 0, 1)

		mend := s.Control.Intercept(teststack.Failing("Describe", "/local/q"))
		s.MakeTopic("/local/q", 1, teststack.DefaultConsumer)
		s.WriteBodies(topic, "kept")
		testcheck.Elapse(30 * time.Second)
		mend()
		testcheck.Elapse(15 * time.Second)
		s.WantBodies("q", "kept")
	})
}

// The next owner reads the backlog again, after the first publication has left the deduplication window.
func TestLaggingSubscriptionCatchesUpInOrderAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := teststack.StartOn(t, server)
		topic := s.FanOut("t.fifo", nil)
		s.Create("q.fifo", object{"FifoQueue": "true"})
		s.SubscribeRaw(topic, "q.fifo")
		publish := func(ids ...string) {
			for _, id := range ids {
				s.WriteTo(topic, codec.Message{Body: []byte(id), GroupID: "g", DeduplicationID: id, PrivateDeduplication: true})
			}
		}

		restore := s.Control.ThrottleWrites("/local/q.fifo", time.Minute)
		publish("1", "2", "1")
		testcheck.Elapse(6 * time.Minute)
		publish("3")
		testcheck.Must(t, s.Control.Split(topic.Entry.Topic, 0))
		publish("4")
		testcheck.Elapse(5 * time.Second)

		defer s.Control.Intercept(teststack.FailEachReadInTurn(topic.Entry.Topic))()
		s = s.RestartOn(t, server)
		restore()
		testcheck.Elapse(time.Minute)
		s.WantBodies("q.fifo", "1", "2", "3", "4")
	})
}

// The queue exists by the retry, and at first the dead-letter queue cannot tell what it has stored.
func TestFIFODeadLetterInDoubtIsNotDeliveredToo(t *testing.T) {
	t.Parallel()
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const dead = "/local/dead.fifo"
			server := testserver.Start(t, topicd.Options{})
			s := teststack.StartOn(t, server)
			s.Create("dead.fifo", object{"FifoQueue": "true"})
			topic := s.FanOut("t.fifo", nil)
			s.SubscribeRaw(topic, "q.fifo", "RedrivePolicy", teststack.DeadLettersTo("dead.fifo"))
			testcheck.Elapse(time.Second) // A publication that precedes the dispatcher would be in doubt anyway.
			acknowledge := s.Control.Intercept(teststack.DropAcks(dead))
			s.WriteTo(topic, codec.Message{Body: []byte("1"), GroupID: "g", DeduplicationID: "1"})
			testcheck.Elapse(time.Second)

			mend := s.Control.Intercept(teststack.Failing("StreamWrite", dead))
			acknowledge()
			s.Create("q.fifo", object{"FifoQueue": "true"})
			if restarts {
				s = s.RestartOn(t, server)
			}
			testcheck.Elapse(40 * time.Second)
			mend()
			testcheck.Elapse(15 * time.Second)

			s.WantBodies("dead.fifo", "1")
			s.WantBodies("q.fifo")
		})
	}
}

func TestFIFODeliveriesOfAChildWaitForThoseOfItsParent(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		topic := s.FanOut("t.fifo", nil)
		s.Create("q.fifo", object{"FifoQueue": "true"})
		s.SubscribeRaw(topic, "q.fifo")
		s.WriteTo(topic, codec.Message{Body: []byte("0"), GroupID: "g", DeduplicationID: "0"})
		s.WantBodies("q.fifo", "0")

		defer s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
			for _, m := range request.GetWriteRequest().GetMessages() {
				if p.Path == "/local/q.fifo" && string(m.GetData()) == "1" {
					f.Delay = 3 * time.Second
				}
			}
			return f
		})()
		s.WriteTo(topic, codec.Message{Body: []byte("1"), GroupID: "g", DeduplicationID: "1"})
		testcheck.Must(t, s.Control.Split(topic.Entry.Topic, 0))
		s.WriteTo(topic, codec.Message{Body: []byte("2"), GroupID: "g", DeduplicationID: "2"})

		testcheck.Elapse(10 * time.Second)
		s.WantBodies("q.fifo", "1", "2")
	})
}

func TestPublicationsThatTheTopicHasRemovedAreCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := teststack.StartOn(t, server)
		s.Create("q", nil)
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "q")
		restore := s.RejectSessions("q")
		s.WriteBodies(topic, "1", "2")
		testcheck.Elapse(2 * time.Second)

		testcheck.Must(t, s.Control.Expire(topic.Entry.Topic))
		s = s.RestartOn(t, server)
		restore()
		s.WriteBodies(topic, "3")
		testcheck.Elapse(10 * time.Second)

		s.WantBodies("q", "3")
		if got := s.SubscriptionStatus("t", "q").Outcomes; got["expired"] != 2 {
			t.Errorf("the outcomes are %v, want 2 expired", got)
		}
	})
}

func TestScopeOfAFIFOTopicAppliesToABatch(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		for scope, want := range map[string]int{"Topic": 1, "MessageGroup": 2} {
			name := scope + ".fifo"
			s.Create(name, object{"FifoQueue": "true"})
			s.SubscribeRaw(s.FanOut(name, teststack.Settings{"FifoThroughputScope": scope}), name)

			params := []string{"TopicArn", teststack.TopicPrefix + name}
			for _, n := range []string{"1", "2"} {
				entry := "PublishBatchRequestEntries.member." + n
				params = append(params, entry+".Id", n, entry+".Message", n, entry+".MessageGroupId", n, entry+".MessageDeduplicationId", "d")
			}
			s.SNS("PublishBatch", params...)
			s.SNS("PublishBatch", params...)

			if got := s.Drain(name); len(got) != want {
				t.Errorf("with the scope %s, the queue has %q", scope, got)
			}
		}
	})
}

// The next owner cannot read the publications at first, so it asks the queues how far they have been written.
func TestDeadLettersStayInDoubtWhileTheirTopicCannotBeRead(t *testing.T) {
	t.Parallel()
	const dead = "/local/dead.fifo"
	for lane, deadLettersFail := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			s := teststack.StartOn(t, server)
			s.Create("dead.fifo", object{"FifoQueue": "true"})
			topic := s.FanOut("t.fifo", nil)
			s.SubscribeRaw(topic, "q.fifo", "RedrivePolicy", teststack.DeadLettersTo("dead.fifo"))

			acknowledge := s.Control.Intercept(teststack.DropAcks(dead))
			for _, id := range []string{"1", "2"} {
				s.WriteTo(topic, codec.Message{Body: []byte(id), GroupID: teststack.GroupIn(lane, 2), DeduplicationID: id})
				testcheck.Elapse(2 * time.Second)
			}
			s.Create("q.fifo", object{"FifoQueue": "true"})

			mend := s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				read, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
				readsPublications := p.Path == topic.Entry.Topic && read.GetReadResponse() != nil
				if readsPublications || (deadLettersFail && p.Path == dead && p.Method == "StreamWrite") {
					f.Status = Ydb.StatusIds_UNAVAILABLE
				}
				return f
			})
			acknowledge()
			s = s.RestartOn(t, server)
			testcheck.Elapse(20 * time.Second)

			mend()
			testcheck.Elapse(15 * time.Second)
			s.WantBodies("dead.fifo", "1")
			s.WantBodies("q.fifo", "2")
		})
	}
}
