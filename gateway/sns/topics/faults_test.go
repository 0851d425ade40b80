package topics_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// Another gateway may have changed a filter, a policy or a retention period, so none applies until the catalog is readable.
func TestSettingsOfSubscriptionsWaitForTheCatalog(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Gateway: teststack.EnforcePolicies, Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("granted", teststack.GrantToTopic("t"))
		s.StoreQueue("denied")
		topic := s.CreateSNSTopic("t", nil)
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

		mend := s.Control.Intercept(teststack.FailCalls("", teststack.CatalogTopic))
		s.Publish(topic, `{"n":2}`)
		testcheck.Elapse(time.Minute)
		wantEach(0)
		mend()
		wantEach(1)
	})
}

func TestQueueThatCannotBeLookedUpIsNotMissing(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		s.Publish(topic, "dropped")
		testcheck.Elapse(100 * time.Millisecond)
		s.WantDeliveries("t", "q", 0, 0, 0, 1)

		mend := s.Control.Intercept(teststack.FailCalls("Describe", "/local/q"))
		s.CreateYDBTopic("/local/q", 1, teststack.DefaultConsumer)
		s.Publish(topic, "kept")
		testcheck.Elapse(30 * time.Second)
		mend()
		testcheck.Elapse(15 * time.Second)
		s.WantDrained("q", "kept")
	})
}

// The next owner reads the backlog again, after the first publication has left the deduplication window.
func TestLaggingSubscriptionCatchesUpInOrderAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		topic := s.CreateSNSTopic("t.fifo", nil)
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.SubscribeRaw(topic, "q.fifo")
		publish := func(ids ...string) {
			for _, id := range ids {
				s.PublishMessages(topic, codec.Message{Body: []byte(id), GroupID: "g", DeduplicationID: id, PrivateDeduplication: true})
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
		s = s.Restart(t, server)
		restore()
		testcheck.Elapse(time.Minute)
		s.WantDrained("q.fifo", "1", "2", "3", "4")
	})
}

// The queue exists by the retry, and at first the dead-letter queue cannot tell what it has stored.
func TestFIFODeadLetterInDoubtIsNotDeliveredToo(t *testing.T) {
	t.Parallel()
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const dead = "/local/dead.fifo"
			server := testserver.Start(t, topicd.Options{})
			s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
			s.CreateQueue("dead.fifo", object{"FifoQueue": "true"})
			topic := s.CreateSNSTopic("t.fifo", nil)
			s.SubscribeRaw(topic, "q.fifo", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead.fifo"))
			testcheck.Elapse(time.Second) // A publication that precedes the dispatcher would be in doubt anyway.
			acknowledge := s.Control.Intercept(teststack.DropAcks(dead))
			s.PublishMessages(topic, codec.Message{Body: []byte("1"), GroupID: "g", DeduplicationID: "1"})
			testcheck.Elapse(time.Second)

			mend := s.Control.Intercept(teststack.FailCalls("StreamWrite", dead))
			acknowledge()
			s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
			if restarts {
				s = s.Restart(t, server)
			}
			testcheck.Elapse(40 * time.Second)
			mend()
			testcheck.Elapse(15 * time.Second)

			s.WantDrained("dead.fifo", "1")
			s.WantDrained("q.fifo")
		})
	}
}

func TestFIFODeliveriesOfAChildWaitForThoseOfItsParent(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t.fifo", nil)
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.SubscribeRaw(topic, "q.fifo")
		s.PublishMessages(topic, codec.Message{Body: []byte("0"), GroupID: "g", DeduplicationID: "0"})
		s.WantDrained("q.fifo", "0")

		defer s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
			for _, m := range request.GetWriteRequest().GetMessages() {
				if p.Path == "/local/q.fifo" && string(m.GetData()) == "1" {
					f.Delay = 3 * time.Second
				}
			}
			return f
		})()
		s.PublishMessages(topic, codec.Message{Body: []byte("1"), GroupID: "g", DeduplicationID: "1"})
		testcheck.Must(t, s.Control.Split(topic.Entry.Topic, 0))
		s.PublishMessages(topic, codec.Message{Body: []byte("2"), GroupID: "g", DeduplicationID: "2"})

		testcheck.Elapse(10 * time.Second)
		s.WantDrained("q.fifo", "1", "2")
	})
}

func TestPublicationsThatTheTopicHasRemovedAreCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		restore := s.RejectWriteSessions("q")
		s.Publish(topic, "1", "2")
		testcheck.Elapse(2 * time.Second)

		testcheck.Must(t, s.Control.Expire(topic.Entry.Topic))
		s = s.Restart(t, server)
		restore()
		s.Publish(topic, "3")
		testcheck.Elapse(10 * time.Second)

		s.WantDrained("q", "3")
		if got := s.SubscriptionStatus("t", "q").Outcomes; got["expired"] != 2 {
			t.Errorf("the outcomes are %v, want 2 expired", got)
		}
	})
}

func TestScopeOfAFIFOTopicAppliesToABatch(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for scope, want := range map[string]int{"Topic": 1, "MessageGroup": 2} {
			name := scope + ".fifo"
			s.CreateQueue(name, object{"FifoQueue": "true"})
			s.SubscribeRaw(s.CreateSNSTopic(name, teststack.Attributes{"FifoThroughputScope": scope}), name)

			params := []string{"TopicArn", teststack.TopicARNPrefix + name}
			for _, n := range []string{"1", "2"} {
				entry := "PublishBatchRequestEntries.member." + n
				params = append(params, entry+".Id", n, entry+".Message", n, entry+".MessageGroupId", n, entry+".MessageDeduplicationId", "d")
			}
			s.CallSNS("PublishBatch", params...)
			s.CallSNS("PublishBatch", params...)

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
			s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
			s.CreateQueue("dead.fifo", object{"FifoQueue": "true"})
			topic := s.CreateSNSTopic("t.fifo", nil)
			s.SubscribeRaw(topic, "q.fifo", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead.fifo"))

			acknowledge := s.Control.Intercept(teststack.DropAcks(dead))
			for _, id := range []string{"1", "2"} {
				s.PublishMessages(topic, codec.Message{Body: []byte(id), GroupID: teststack.GroupInShard(lane, 2), DeduplicationID: id})
				testcheck.Elapse(2 * time.Second)
			}
			s.CreateQueue("q.fifo", object{"FifoQueue": "true"})

			mend := s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				read, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
				readsPublications := p.Path == topic.Entry.Topic && read.GetReadResponse() != nil
				if readsPublications || (deadLettersFail && p.Path == dead && p.Method == "StreamWrite") {
					f.Status = Ydb.StatusIds_UNAVAILABLE
				}
				return f
			})
			acknowledge()
			s = s.Restart(t, server)
			testcheck.Elapse(20 * time.Second)

			mend()
			testcheck.Elapse(15 * time.Second)
			s.WantDrained("dead.fifo", "1")
			s.WantDrained("q.fifo", "2")
		})
	}
}
