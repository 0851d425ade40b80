package topics_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

func changeSubscription(s *teststack.Stack, sub topics.Subscription, attributes teststack.Settings) {
	s.T.Helper()
	_, err := s.FanOuts().UpdateSubscription(s.T.Context(), sub.Topic, sub.ID, func(topics.Subscription) (teststack.Settings, error) { return attributes, nil })
	testcheck.Must(s.T, err)
}

func TestExpiredPublicationsHaveAnOutcome(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"kept", "lost", "dead"} {
			s.Create(name, nil)
		}
		topic := s.FanOut("t", nil)
		s.SubscribeRaw(topic, "kept", "MessageRetentionPeriod", "60", "RedrivePolicy", teststack.DeadLettersTo("dead"))
		s.SubscribeRaw(topic, "lost", "MessageRetentionPeriod", "60")
		restoreKept, restoreLost := s.RejectSessions("kept"), s.RejectSessions("lost")
		s.WriteBodies(topic, "1", "2")
		testcheck.Elapse(4 * time.Minute)
		s.WriteBodies(topic, "3")
		testcheck.Elapse(20 * time.Second)
		restoreLost()
		restoreKept()
		testcheck.Elapse(30 * time.Second)
		s.WantBodies("dead", "1", "2")
		s.WantBodies("kept", "3")
		s.WantBodies("lost", "3")
		s.WantOutcomes("t", "kept", 1, 0, 2, 0)
		if got := s.SubscriptionStatus("t", "lost"); got.Outcomes["expired"] != 2 || !strings.Contains(got.LastRejection, "expired") {
			t.Errorf("outcomes %v, last rejection %q; want 2 expired", got.Outcomes, got.LastRejection)
		}
	})
	if len(log.Lines("outcome=expired")) == 0 {
		t.Error("there is no warning about the expired publications")
	}
}

// An owner that cannot read the catalog goes on delivering, but discards nothing and commits nothing.
func TestStaleOwnerDiscardsNoPublication(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.ControlledFleet(t)
		for _, name := range []string{"all", "filtered", "late"} {
			f.All[0].Create(name, nil)
		}
		topic := f.All[0].FanOut("t", nil)
		f.All[0].SubscribeRaw(topic, "all")
		sub := f.All[0].SubscribeRaw(topic, "filtered", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"n":[1]}`)
		testcheck.Elapse(5 * time.Second)
		owner, other := f.TopicOwner("t", "all")
		mend := owner.BlindToTheCatalog()
		changeSubscription(other.Stack, sub, teststack.Settings{"FilterPolicy": `{"n":[1,2]}`})
		other.SubscribeRaw(topic, "late")
		other.WriteBodies(topic, `{"n":2}`)
		testcheck.Elapse(10 * time.Second)
		other.WriteBodies(topic, `{"n":3}`, `{"n":1}`)
		testcheck.Elapse(time.Minute)
		if stored := other.Read("/local/all", 0); len(stored) != 3 {
			t.Errorf("the subscription without a filter has %d of 3 publications", len(stored))
		}
		mend()
		testcheck.Elapse(time.Minute)
		other.WantBodies("filtered", `{"n":2}`, `{"n":1}`)
		other.WantBodies("late", `{"n":2}`, `{"n":3}`, `{"n":1}`)
		other.WantOutcomes("t", "filtered", 2, 1, 0, 0)
	})
}

// The next owner reads an hour-old backlog again, long after the originals of its duplicates have left the
// deduplication window.
func TestLaggingSubscriptionGetsNoDuplicates(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.ControlledFleet(t)
		topic := f.All[0].FanOut("t.fifo", nil)
		for _, name := range []string{"fast.fifo", "slow.fifo"} {
			f.All[0].Create(name, object{"FifoQueue": "true"})
			f.All[0].SubscribeRaw(topic, name)
		}
		owner, other := f.TopicOwner("t.fifo", "slow.fifo")
		write := func(ids ...string) {
			for _, id := range ids {
				other.WriteTo(topic, codec.Message{Body: []byte(id), GroupID: "g", DeduplicationID: id, PrivateDeduplication: true})
			}
		}
		release := f.Control.ThrottleWrites("/local/slow.fifo", time.Minute)
		write("1", "2", "1", "3", "2")
		testcheck.Elapse(time.Hour)
		write("1", "4")
		testcheck.Elapse(10 * time.Second)
		f.Lose(owner)
		testcheck.Elapse(time.Minute)
		release()
		testcheck.Elapse(2 * time.Minute)
		other.WantBodies("slow.fifo", "1", "2", "3", "1", "4")
		other.WantBodies("fast.fifo", "1", "2", "3", "1", "4")
	})
}

// The first owner has stored a dead letter without learning of it. By the retry, the queue exists.
func TestRetryDoesNotDeliverADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.ControlledFleet(t)
		f.All[0].Create("dead", nil)
		topic := f.All[0].FanOut("t", nil)
		f.All[0].SubscribeRaw(topic, "q", "RedrivePolicy", teststack.DeadLettersTo("dead"))
		owner, other := f.TopicOwner("t", "q")
		release := f.Control.HoldAcks("/local/dead")
		other.WriteBodies(topic, "1")
		testcheck.Elapse(2 * time.Second)
		owner.Topics.Cut()
		release()
		other.Create("q", nil)
		f.Lose(owner)
		other.WriteBodies(topic, "2")
		testcheck.Elapse(time.Minute)
		other.WantBodies("dead", "1")
		other.WantBodies("q", "2")
	})
}

func TestShortPollFindsAPublication(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&teststack.Fleet{T: t, Net: teststack.NewNetwork(), Before: func() {}, Latency: 2 * time.Millisecond}).Open([]string{"a", "b", "c"})
		for name, attributes := range map[string]object{"standard": nil, "ordered.fifo": {"FifoQueue": "true"}} {
			fifo, u := attributes != nil, f.All[0].Create(name, attributes)
			f.All[0].SubscribeRaw(f.All[0].FanOut(name, nil), name)
			for n, m := range slices.Repeat(f.All, 3) {
				params := []string{"TopicArn", teststack.TopicPrefix + name, "Message", fmt.Sprint(n)}
				if fifo {
					params = append(params, "MessageGroupId", fmt.Sprint(n), "MessageDeduplicationId", fmt.Sprint(n))
				}
				m.SNS("Publish", params...)
				got, _ := m.Call("ReceiveMessage", object{"QueueUrl": u})["Messages"].([]any)
				if len(got) != 1 {
					t.Fatalf("%s through %s: a short poll after publication %d returned %v", name, m.Name, n, got)
				}
			}
		}
	})
}
