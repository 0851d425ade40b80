package gateway_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

// Another gateway may have changed a filter, a policy or a retention period, so none applies until the catalog is readable.
func TestSettingsOfSubscriptionsWaitForTheCatalog(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{gateway: enforcePolicies, log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.store("granted", grantToTopic("t"))
		s.store("denied")
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "granted")
		s.subscribeRaw(topic, "denied")
		s.subscribeRaw(topic, "expired", "MessageRetentionPeriod", "60")
		s.subscribeRaw(topic, "filtered", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"n":[1]}`)
		testcheck.Elapse(2 * time.Second)
		wantEach := func(n int64) {
			t.Helper()
			testcheck.Elapse(15 * time.Second)
			for queue, outcome := range map[string]string{"granted": "delivered", "denied": "dropped", "filtered": "filtered", "expired": "expired"} {
				if got := s.subscriptionStatus("t", queue).Outcomes; got[outcome] != n {
					t.Errorf("%s has the outcomes %v, want %d %s", queue, got, n, outcome)
				}
			}
		}

		mend := s.control.Intercept(failing("", catalogLog))
		s.writeBodies(topic, `{"n":2}`)
		testcheck.Elapse(time.Minute)
		wantEach(0)
		mend()
		wantEach(1)
	})
}

func TestQueueThatCannotBeLookedUpIsNotMissing(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q")
		s.writeBodies(topic, "dropped")
		testcheck.Elapse(100 * time.Millisecond)
		s.wantOutcomes("t", "q", 0, 0, 0, 1)

		mend := s.control.Intercept(failing("Describe", "/local/q"))
		s.makeTopic("/local/q", 1, defaultConsumer)
		s.writeBodies(topic, "kept")
		testcheck.Elapse(30 * time.Second)
		mend()
		testcheck.Elapse(15 * time.Second)
		s.wantBodies("q", "kept")
	})
}

// The next owner reads the backlog again, after the first publication has left the deduplication window.
func TestLaggingSubscriptionCatchesUpInOrderAfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := startOn(t, server)
		topic := s.fanOut("t.fifo", nil)
		s.create("q.fifo", object{"FifoQueue": "true"})
		s.subscribeRaw(topic, "q.fifo")
		publish := func(ids ...string) {
			for _, id := range ids {
				s.writeTo(topic, codec.Message{Body: []byte(id), GroupID: "g", DeduplicationID: id, PrivateDeduplication: true})
			}
		}

		restore := s.control.ThrottleWrites("/local/q.fifo", time.Minute)
		publish("1", "2", "1")
		testcheck.Elapse(6 * time.Minute)
		publish("3")
		testcheck.Must(t, s.control.Split(topic.Entry.Topic, 0))
		publish("4")
		testcheck.Elapse(5 * time.Second)

		defer s.control.Intercept(failEachReadInTurn(topic.Entry.Topic))()
		s = s.restartOn(t, server)
		restore()
		testcheck.Elapse(time.Minute)
		s.wantBodies("q.fifo", "1", "2", "3", "4")
	})
}

// The queue exists by the retry, and at first the dead-letter queue cannot tell what it has stored.
func TestFIFODeadLetterInDoubtIsNotDeliveredToo(t *testing.T) {
	t.Parallel()
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const dead = "/local/dead.fifo"
			server := testserver.Start(t, topicd.Options{})
			s := startOn(t, server)
			s.create("dead.fifo", object{"FifoQueue": "true"})
			topic := s.fanOut("t.fifo", nil)
			s.subscribeRaw(topic, "q.fifo", "RedrivePolicy", deadLettersTo("dead.fifo"))
			testcheck.Elapse(time.Second) // A publication that precedes the dispatcher would be in doubt anyway.
			acknowledge := s.control.Intercept(dropAcks(dead))
			s.writeTo(topic, codec.Message{Body: []byte("1"), GroupID: "g", DeduplicationID: "1"})
			testcheck.Elapse(time.Second)

			mend := s.control.Intercept(failing("StreamWrite", dead))
			acknowledge()
			s.create("q.fifo", object{"FifoQueue": "true"})
			if restarts {
				s = s.restartOn(t, server)
			}
			testcheck.Elapse(40 * time.Second)
			mend()
			testcheck.Elapse(15 * time.Second)

			s.wantBodies("dead.fifo", "1")
			s.wantBodies("q.fifo")
		})
	}
}

func TestFIFODeliveriesOfAChildWaitForThoseOfItsParent(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		topic := s.fanOut("t.fifo", nil)
		s.create("q.fifo", object{"FifoQueue": "true"})
		s.subscribeRaw(topic, "q.fifo")
		s.writeTo(topic, codec.Message{Body: []byte("0"), GroupID: "g", DeduplicationID: "0"})
		s.wantBodies("q.fifo", "0")

		defer s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
			for _, m := range request.GetWriteRequest().GetMessages() {
				if p.Path == "/local/q.fifo" && string(m.GetData()) == "1" {
					f.Delay = 3 * time.Second
				}
			}
			return f
		})()
		s.writeTo(topic, codec.Message{Body: []byte("1"), GroupID: "g", DeduplicationID: "1"})
		testcheck.Must(t, s.control.Split(topic.Entry.Topic, 0))
		s.writeTo(topic, codec.Message{Body: []byte("2"), GroupID: "g", DeduplicationID: "2"})

		testcheck.Elapse(10 * time.Second)
		s.wantBodies("q.fifo", "1", "2")
	})
}

func TestPublicationsThatTheTopicHasRemovedAreCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := startOn(t, server)
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q")
		restore := s.rejectSessions("q")
		s.writeBodies(topic, "1", "2")
		testcheck.Elapse(2 * time.Second)

		testcheck.Must(t, s.control.Expire(topic.Entry.Topic))
		s = s.restartOn(t, server)
		restore()
		s.writeBodies(topic, "3")
		testcheck.Elapse(10 * time.Second)

		s.wantBodies("q", "3")
		if got := s.subscriptionStatus("t", "q").Outcomes; got["expired"] != 2 {
			t.Errorf("the outcomes are %v, want 2 expired", got)
		}
	})
}

func TestScopeOfAFIFOTopicAppliesToABatch(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		for scope, want := range map[string]int{"Topic": 1, "MessageGroup": 2} {
			name := scope + ".fifo"
			s.create(name, object{"FifoQueue": "true"})
			s.subscribeRaw(s.fanOut(name, settings{"FifoThroughputScope": scope}), name)

			params := []string{"TopicArn", topicPrefix + name}
			for _, n := range []string{"1", "2"} {
				entry := "PublishBatchRequestEntries.member." + n
				params = append(params, entry+".Id", n, entry+".Message", n, entry+".MessageGroupId", n, entry+".MessageDeduplicationId", "d")
			}
			s.sns("PublishBatch", params...)
			s.sns("PublishBatch", params...)

			if got := s.drain(name); len(got) != want {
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
			s := startOn(t, server)
			s.create("dead.fifo", object{"FifoQueue": "true"})
			topic := s.fanOut("t.fifo", nil)
			s.subscribeRaw(topic, "q.fifo", "RedrivePolicy", deadLettersTo("dead.fifo"))

			acknowledge := s.control.Intercept(dropAcks(dead))
			for _, id := range []string{"1", "2"} {
				s.writeTo(topic, codec.Message{Body: []byte(id), GroupID: groupIn(lane, 2), DeduplicationID: id})
				testcheck.Elapse(2 * time.Second)
			}
			s.create("q.fifo", object{"FifoQueue": "true"})

			mend := s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				read, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
				readsPublications := p.Path == topic.Entry.Topic && read.GetReadResponse() != nil
				if readsPublications || (deadLettersFail && p.Path == dead && p.Method == "StreamWrite") {
					f.Status = Ydb.StatusIds_UNAVAILABLE
				}
				return f
			})
			acknowledge()
			s = s.restartOn(t, server)
			testcheck.Elapse(20 * time.Second)

			mend()
			testcheck.Elapse(15 * time.Second)
			s.wantBodies("dead.fifo", "1")
			s.wantBodies("q.fifo", "2")
		})
	}
}
