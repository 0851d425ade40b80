package gateway_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

// topicOwner returns the gateway that delivers the subscription of a queue, and another one.
func (f *fleet) topicOwner(topic, queue string) (owner, other *fleetMember) {
	if f.all[0].subscriptionStatus(topic, queue).Home == f.all[0].name {
		return f.all[0], f.all[1]
	}
	return f.all[1], f.all[0]
}

// controlledFleet is two gateways in virtual time whose server can inject faults.
func controlledFleet(t *testing.T) *fleet {
	t.Helper()
	return (&fleet{t: t, net: newNetwork(), before: func() {}, log: new(testcheck.Log)}).open([]string{"a", "b"})
}

// blindToTheCatalog keeps a gateway from reading the catalog.
func (m *fleetMember) blindToTheCatalog() (mend func()) {
	return m.topics.intercept(func(_ context.Context, path string, _ any) error {
		if path == "/local/sqsgate/catalog" {
			return errGateCut
		}
		return nil
	})
}

func (s *stack) changeSubscription(sub topics.Subscription, attributes settings) {
	s.t.Helper()
	_, err := s.fanOuts().UpdateSubscription(s.t.Context(), sub.Topic, sub.ID, func(topics.Subscription) (settings, error) { return attributes, nil })
	testcheck.Must(s.t, err)
}

func TestExpiredPublicationsHaveAnOutcome(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		for _, name := range []string{"kept", "lost", "dead"} {
			s.create(name, nil)
		}
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "kept", "MessageRetentionPeriod", "60", "RedrivePolicy", deadLettersTo("dead"))
		s.subscribeRaw(topic, "lost", "MessageRetentionPeriod", "60")
		restoreKept, restoreLost := s.rejectSessions("kept"), s.rejectSessions("lost")
		s.writeBodies(topic, "1", "2")
		testcheck.Elapse(4 * time.Minute)
		s.writeBodies(topic, "3")
		testcheck.Elapse(20 * time.Second)
		restoreLost()
		restoreKept()
		testcheck.Elapse(30 * time.Second)
		s.wantBodies("dead", "1", "2")
		s.wantBodies("kept", "3")
		s.wantBodies("lost", "3")
		s.wantOutcomes("t", "kept", 1, 0, 2, 0)
		if got := s.subscriptionStatus("t", "lost"); got.Outcomes["expired"] != 2 || !strings.Contains(got.LastRejection, "expired") {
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
		f := controlledFleet(t)
		for _, name := range []string{"all", "filtered", "late"} {
			f.all[0].create(name, nil)
		}
		topic := f.all[0].fanOut("t", nil)
		f.all[0].subscribeRaw(topic, "all")
		sub := f.all[0].subscribeRaw(topic, "filtered", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"n":[1]}`)
		testcheck.Elapse(5 * time.Second)
		owner, other := f.topicOwner("t", "all")
		mend := owner.blindToTheCatalog()
		other.changeSubscription(sub, settings{"FilterPolicy": `{"n":[1,2]}`})
		other.subscribeRaw(topic, "late")
		other.writeBodies(topic, `{"n":2}`)
		testcheck.Elapse(10 * time.Second)
		other.writeBodies(topic, `{"n":3}`, `{"n":1}`)
		testcheck.Elapse(time.Minute)
		if stored := other.read("/local/all", 0); len(stored) != 3 {
			t.Errorf("the subscription without a filter has %d of 3 publications", len(stored))
		}
		mend()
		testcheck.Elapse(time.Minute)
		other.wantBodies("filtered", `{"n":2}`, `{"n":1}`)
		other.wantBodies("late", `{"n":2}`, `{"n":3}`, `{"n":1}`)
		other.wantOutcomes("t", "filtered", 2, 1, 0, 0)
	})
}

// The next owner reads an hour-old backlog again, long after the originals of its duplicates have left the
// deduplication window.
func TestLaggingSubscriptionGetsNoDuplicates(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := controlledFleet(t)
		topic := f.all[0].fanOut("t.fifo", nil)
		for _, name := range []string{"fast.fifo", "slow.fifo"} {
			f.all[0].create(name, object{"FifoQueue": "true"})
			f.all[0].subscribeRaw(topic, name)
		}
		owner, other := f.topicOwner("t.fifo", "slow.fifo")
		write := func(ids ...string) {
			for _, id := range ids {
				other.writeTo(topic, codec.Message{Body: []byte(id), GroupID: "g", DeduplicationID: id, PrivateDeduplication: true})
			}
		}
		release := f.control.ThrottleWrites("/local/slow.fifo", time.Minute)
		write("1", "2", "1", "3", "2")
		testcheck.Elapse(time.Hour)
		write("1", "4")
		testcheck.Elapse(10 * time.Second)
		f.lose(owner)
		testcheck.Elapse(time.Minute)
		release()
		testcheck.Elapse(2 * time.Minute)
		other.wantBodies("slow.fifo", "1", "2", "3", "1", "4")
		other.wantBodies("fast.fifo", "1", "2", "3", "1", "4")
	})
}

// The first owner has stored a dead letter without learning of it. By the retry, the queue exists.
func TestRetryDoesNotDeliverADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := controlledFleet(t)
		f.all[0].create("dead", nil)
		topic := f.all[0].fanOut("t", nil)
		f.all[0].subscribeRaw(topic, "q", "RedrivePolicy", deadLettersTo("dead"))
		owner, other := f.topicOwner("t", "q")
		release := f.control.HoldAcks("/local/dead")
		other.writeBodies(topic, "1")
		testcheck.Elapse(2 * time.Second)
		owner.topics.cut()
		release()
		other.create("q", nil)
		f.lose(owner)
		other.writeBodies(topic, "2")
		testcheck.Elapse(time.Minute)
		other.wantBodies("dead", "1")
		other.wantBodies("q", "2")
	})
}

func TestShortPollFindsAPublication(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}, latency: 2 * time.Millisecond}).open([]string{"a", "b", "c"})
		for name, attributes := range map[string]object{"standard": nil, "ordered.fifo": {"FifoQueue": "true"}} {
			fifo, u := attributes != nil, f.all[0].create(name, attributes)
			f.all[0].subscribeRaw(f.all[0].fanOut(name, nil), name)
			for n, m := range slices.Repeat(f.all, 3) {
				params := []string{"TopicArn", topicPrefix + name, "Message", fmt.Sprint(n)}
				if fifo {
					params = append(params, "MessageGroupId", fmt.Sprint(n), "MessageDeduplicationId", fmt.Sprint(n))
				}
				m.sns("Publish", params...)
				got, _ := m.call("ReceiveMessage", object{"QueueUrl": u})["Messages"].([]any)
				if len(got) != 1 {
					t.Fatalf("%s through %s: a short poll after publication %d returned %v", name, m.name, n, got)
				}
			}
		}
	})
}
