package catalog

import (
	"maps"
	"slices"
	"strings"
	"testing"

	snsentry "sqsgate/internal/sns/entry"
)

const (
	testSNSTopic     = "sns:topic:t"
	testSubscription = "sns:subscription:t:dir/q@c"
)

func snsTopicRecord(incarnation uint64) record {
	return record{Op: opCreate, Name: testSNSTopic, Incarnation: incarnation, SNS: &snsFacts{Topic: "sqsgate/sns/t", Consumer: "sqsgate-sns-1", Owner: true}}
}

func subscriptionRecord(parent uint64) record {
	return record{Op: opCreate, Name: testSubscription, Incarnation: 9, SNS: &snsFacts{
		Topic: "sqsgate/sns/t", Consumer: "sqsgate-sns-2", Parent: parent, Start: map[int64]int64{3: 7},
	}}
}

func TestSubscriptionNeverOutlivesItsTopic(t *testing.T) {
	remove := func(kind op) record { return record{Op: kind, Name: testSNSTopic, Incarnation: 1} }
	deleted := record{Op: opDeleted, Name: testSNSTopic, Incarnation: 1}
	for name, c := range map[string]struct {
		records           []record
		entries, deleting []string
	}{
		"subscribed":           {[]record{snsTopicRecord(1), subscriptionRecord(1)}, []string{testSubscription, testSNSTopic}, nil},
		"topic deleted":        {[]record{snsTopicRecord(1), subscriptionRecord(1), remove(opDelete)}, nil, []string{testSubscription, testSNSTopic}},
		"topic dropped":        {[]record{snsTopicRecord(1), subscriptionRecord(1), remove(opForget)}, nil, []string{testSubscription}},
		"subscribed too late":  {[]record{snsTopicRecord(1), remove(opDelete), subscriptionRecord(1)}, nil, []string{testSNSTopic}},
		"topic made once more": {[]record{snsTopicRecord(1), remove(opDelete), deleted, snsTopicRecord(3), subscriptionRecord(1)}, []string{testSNSTopic}, nil},
	} {
		s := folded(t, c.records...)
		if deleting := slices.Sorted(maps.Keys(s.deleting)); !slices.Equal(s.sns, c.entries) || !slices.Equal(deleting, c.deleting) {
			t.Errorf("%s: entries %q, deleting %q", name, s.sns, deleting)
		}
		if len(s.sorted)+len(s.targets) > 0 {
			t.Errorf("%s: queues %q, targets %v", name, s.sorted, s.targets)
		}
	}
}

func TestSNSEntriesSurviveChangedSettings(t *testing.T) {
	before := testNames().deployment()
	s := folded(t, record{Op: opSettings, Deployment: &before}, snsTopicRecord(1), subscriptionRecord(1),
		record{Op: opSettings, Deployment: &Deployment{QueueRoot: "other", Consumer: "c2"}, Replaces: &before})
	e := s.queues[testSubscription]
	if s.deployment.Consumer != "c2" || !strings.HasSuffix(e.Topic, "sqsgate/sns/t") || e.Consumer != "sqsgate-sns-2" || e.sns.Start[3] != 7 {
		t.Errorf("settings %v, subscription %+v", s.deployment, e)
	}
}

func TestStagesOfASubscription(t *testing.T) {
	of := func(kind op, stage snsentry.Stage, cut int64) record {
		return record{Op: kind, Name: testSubscription, Incarnation: 9, Stage: stage, Cut: map[int64]int64{3: cut}}
	}
	s := folded(t, snsTopicRecord(1), subscriptionRecord(1), of(opBind, 0, 0),
		of(opStage, snsentry.Cut, 8), // no stage can be skipped
		of(opStage, snsentry.Frozen, 0), of(opStage, snsentry.Cut, 10),
		of(opStage, snsentry.Cut, 11), of(opStage, snsentry.Frozen, 0), // the first record wins
		of(opStage, snsentry.Cursor, 0),
		of(opForget, 0, 0)) // a gateway with a stale catalog has missed the consumer
	if e := s.queues[testSubscription]; e.stage() != snsentry.Cursor || e.sns.Cut[3] != 10 || !e.retiring() {
		t.Fatalf("subscription %+v", e.sns)
	}
	deletion := of(opDelete, 0, 0)
	s.apply(100, &deletion)
	if len(s.deleting) != 1 {
		t.Error("the deletion does not drop the consumer that the conversion has left")
	}
}
