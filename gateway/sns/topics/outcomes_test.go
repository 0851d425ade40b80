package topics_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func changeSubscription(s *teststack.Stack, sub topics.Subscription, attributes teststack.Attributes) {
	s.T.Helper()
	_, err := s.SNS().UpdateSubscription(s.T.Context(), sub.Topic, sub.ID, func(topics.Subscription) (teststack.Attributes, error) { return attributes, nil })
	testcheck.Must(s.T, err)
}

func TestExpiredPublicationsHaveAnOutcome(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"kept", "lost", "dead"} {
			s.CreateQueue(name, nil)
		}
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "kept", "MessageRetentionPeriod", "60", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		s.SubscribeRaw(topic, "lost", "MessageRetentionPeriod", "60")
		restoreKept, restoreLost := s.RejectWriteSessions("kept"), s.RejectWriteSessions("lost")
		s.Publish(topic, "1", "2")
		testcheck.Elapse(4 * time.Minute)
		s.Publish(topic, "3")
		testcheck.Elapse(20 * time.Second)
		restoreLost()
		restoreKept()
		testcheck.Elapse(30 * time.Second)
		s.WantDrained("dead", "1", "2")
		s.WantDrained("kept", "3")
		s.WantDrained("lost", "3")
		s.WantDeliveries("t", "kept", 1, 0, 2, 0)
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
		f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)}, "a", "b")
		for _, name := range []string{"all", "filtered", "late"} {
			f.All[0].CreateQueue(name, nil)
		}
		topic := f.All[0].CreateSNSTopic("t", nil)
		f.All[0].SubscribeRaw(topic, "all")
		sub := f.All[0].SubscribeRaw(topic, "filtered", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"n":[1]}`)
		testcheck.Elapse(5 * time.Second)
		owner, other := f.SubscriptionOwner("t", "all")
		mend := owner.CutCatalog()
		changeSubscription(other.Stack, sub, teststack.Attributes{"FilterPolicy": `{"n":[1,2]}`})
		other.SubscribeRaw(topic, "late")
		other.Publish(topic, `{"n":2}`)
		testcheck.Elapse(10 * time.Second)
		other.Publish(topic, `{"n":3}`, `{"n":1}`)
		testcheck.Elapse(time.Minute)
		if stored := other.ReadRecords("/local/all", 0); len(stored) != 3 {
			t.Errorf("the subscription without a filter has %d of 3 publications", len(stored))
		}
		mend()
		testcheck.Elapse(time.Minute)
		other.WantDrained("filtered", `{"n":2}`, `{"n":1}`)
		other.WantDrained("late", `{"n":2}`, `{"n":3}`, `{"n":1}`)
		other.WantDeliveries("t", "filtered", 2, 1, 0, 0)
	})
}

// The next owner reads an hour-old backlog again, long after the originals of its duplicates have left the
// deduplication window.
func TestLaggingSubscriptionGetsNoDuplicates(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)}, "a", "b")
		topic := f.All[0].CreateSNSTopic("t.fifo", nil)
		for _, name := range []string{"fast.fifo", "slow.fifo"} {
			f.All[0].CreateQueue(name, object{"FifoQueue": "true"})
			f.All[0].SubscribeRaw(topic, name)
		}
		owner, other := f.SubscriptionOwner("t.fifo", "slow.fifo")
		write := func(ids ...string) {
			for _, id := range ids {
				other.PublishMessages(topic, codec.Message{Body: []byte(id), GroupID: "g", DeduplicationID: id, PrivateDeduplication: true})
			}
		}
		release := f.Control.ThrottleWrites("/local/slow.fifo", time.Minute)
		write("1", "2", "1", "3", "2")
		testcheck.Elapse(time.Hour)
		write("1", "4")
		testcheck.Elapse(10 * time.Second)
		f.Kill(owner)
		testcheck.Elapse(time.Minute)
		release()
		testcheck.Elapse(2 * time.Minute)
		other.WantDrained("slow.fifo", "1", "2", "3", "1", "4")
		other.WantDrained("fast.fifo", "1", "2", "3", "1", "4")
	})
}

// The first owner has stored a dead letter without learning of it. By the retry, the queue exists.
func TestRetryDoesNotDeliverADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)}, "a", "b")
		f.All[0].CreateQueue("dead", nil)
		topic := f.All[0].CreateSNSTopic("t", nil)
		f.All[0].SubscribeRaw(topic, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		owner, other := f.SubscriptionOwner("t", "q")
		release := f.Control.HoldAcks("/local/dead")
		other.Publish(topic, "1")
		testcheck.Elapse(2 * time.Second)
		owner.YDBLink.Cut()
		release()
		other.CreateQueue("q", nil)
		f.Kill(owner)
		other.Publish(topic, "2")
		testcheck.Elapse(time.Minute)
		other.WantDrained("dead", "1")
		other.WantDrained("q", "2")
	})
}

func TestShortPollFindsAPublication(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: 2 * time.Millisecond}, "a", "b", "c")
		for name, attributes := range map[string]object{"standard": nil, "ordered.fifo": {"FifoQueue": "true"}} {
			fifo, u := attributes != nil, f.All[0].CreateQueue(name, attributes)
			f.All[0].SubscribeRaw(f.All[0].CreateSNSTopic(name, nil), name)
			for n, m := range slices.Repeat(f.All, 3) {
				params := []string{"TopicArn", teststack.TopicARNPrefix + name, "Message", fmt.Sprint(n)}
				if fifo {
					params = append(params, "MessageGroupId", fmt.Sprint(n), "MessageDeduplicationId", fmt.Sprint(n))
				}
				m.CallSNS("Publish", params...)
				got, _ := m.Call("ReceiveMessage", object{"QueueUrl": u})["Messages"].([]any)
				if len(got) != 1 {
					t.Fatalf("%s through %s: a short poll after publication %d returned %v", name, m.Name, n, got)
				}
			}
		}
	})
}
