package replica

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"sqsgate/gateway/api"
	snsentry "sqsgate/internal/sns/entry"
)

// subscriptionCopy is a reader's copy of the subscriptions of the topic t.
type subscriptionCopy struct {
	revision Revision
	byName   map[string]string
}

func describeSubscription(q *Queue, d snsentry.Delivery) string {
	return fmt.Sprint(q.Incarnation, q.Attributes, d.Stage)
}

// update returns how many changes it has applied.
func (c *subscriptionCopy) update(v *View) int {
	changes := v.SubscriptionChanges(snsentry.SubscriptionsOf("t"), c.revision, maps.Keys(c.byName))
	c.revision = changes.Revision
	for _, name := range changes.Absent {
		delete(c.byName, name)
	}
	for i := range changes.Present {
		sub := &changes.Present[i]
		c.byName[sub.Name] = describeSubscription(&sub.Queue, sub.Delivery)
	}
	return len(changes.Absent) + len(changes.Present)
}

// randomSubscriptionRecord returns a record for one of a few subscriptions of the topics t and u.
func randomSubscriptionRecord(random *rand.Rand, s *state, incarnation uint64) Record {
	topic := []string{"t", "u"}[random.IntN(2)]
	name := snsentry.Subscription(topic, fmt.Sprint("q", random.IntN(8)))
	e := s.queues[name]
	r := Record{Op: []Op{OpCreate, OpBind, OpSet, OpStage, OpRetired, OpDelete}[random.IntN(6)], Name: name, Incarnation: e.Incarnation}
	r.Stage = e.Stage() + 1
	r.Set = map[string]string{api.AttrRetention: fmt.Sprint(60 + random.IntN(3))}
	if r.Op == OpCreate {
		stage := []snsentry.Stage{snsentry.OwnConsumer, snsentry.Cursor}[random.IntN(2)]
		r.Incarnation = incarnation
		r.SNS = &SNSFacts{Topic: topic, Parent: s.queues[snsentry.Topic(topic)].Incarnation, Stage: stage}
	}
	if r.Stage > snsentry.Cursor {
		r.Stage = snsentry.OwnConsumer
	}
	if deleted, ok := s.deleting[name]; ok {
		r = Record{Op: OpDeleted, Name: name, Incarnation: deleted.Incarnation}
	}
	return r
}

func TestIndexesOfSubscriptionsAgreeWithTheEntries(t *testing.T) {
	other := snsTopicRecord(2)
	other.Name = snsentry.Topic("u")
	s := folded(t, snsTopicRecord(1), other)
	v := &View{state: s}
	random := rand.New(rand.NewPCG(1, 2))

	const steps, restoredAt = 12 * keptChanges, 1000
	readers := make(map[int]*subscriptionCopy) // by the steps between their updates
	for _, every := range []int{1, 7, keptChanges / 2, steps / 2} {
		readers[every] = &subscriptionCopy{byName: make(map[string]string)}
		readers[every].update(v)
	}

	for step := 1; step <= steps; step++ {
		r := randomSubscriptionRecord(random, s, uint64(step+2))
		s.apply(int64(step+2), &r)
		if step == restoredAt { // The snapshot lacks some subscriptions.
			snapshot := s.snapshot(int64(step + 3))
			snapshot.Queues = snapshot.Queues[2:]
			s.restore(&snapshot)
		}

		want := make(map[string]string)
		periods := make(map[CursorPeriod]bool)
		names := listSorted(s.sns, snsentry.SubscriptionsOf("t"), "", math.MaxInt)
		for _, name := range names {
			e := s.queues[name]
			if e.Bound {
				want[name] = describeSubscription(&e.Queue, e.SNS.Delivery())
			}
			if e.Stage() >= snsentry.Frozen {
				periods[CursorPeriod{retention: e.Attributes[api.AttrRetention], bound: e.Bound}] = true
			}
		}
		got := v.CursorPeriods("t")
		if len(got) != len(periods) || slices.ContainsFunc(got, func(p CursorPeriod) bool { return !periods[p] }) {
			t.Fatalf("step %d: the periods are %v, want %v", step, got, periods)
		}
		if count := v.CountSubscriptions("t"); count != len(names) {
			t.Fatalf("step %d: %d subscriptions are counted, want %d", step, count, len(names))
		}

		for every, reader := range readers {
			if step%every != 0 {
				continue
			}
			applied := reader.update(v)
			if !maps.Equal(reader.byName, want) {
				t.Fatalf("step %d: after %d steps, a reader has %v, want %v", step, every, reader.byName, want)
			}
			if every == 1 && step != restoredAt && applied > 1 {
				t.Fatalf("step %d: one record yields %d changes", step, applied)
			}
		}
	}

	if s.changes.forgotten < 2*keptChanges || len(s.changes.names) > 2*keptChanges {
		t.Errorf("%d changes are forgotten and %d are kept", s.changes.forgotten, len(s.changes.names))
	}
}
