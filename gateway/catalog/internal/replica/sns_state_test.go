package replica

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

func snsTopicRecord(incarnation uint64) Record {
	return Record{Op: OpCreate, Name: testSNSTopic, Incarnation: incarnation, SNS: &SNSFacts{Topic: "sqsgate/sns/t", Consumer: "sqsgate-sns-1", Owner: true}}
}

func subscriptionRecord(parent uint64) Record {
	return Record{Op: OpCreate, Name: testSubscription, Incarnation: 9, SNS: &SNSFacts{
		Topic: "sqsgate/sns/t", Consumer: "sqsgate-sns-2", Parent: parent, Start: map[int64]int64{3: 7},
	}}
}

func TestSubscriptionNeverOutlivesItsTopic(t *testing.T) {
	remove := func(kind Op) Record { return Record{Op: kind, Name: testSNSTopic, Incarnation: 1} }
	deleted := Record{Op: OpDeleted, Name: testSNSTopic, Incarnation: 1}
	for name, c := range map[string]struct {
		records           []Record
		entries, deleting []string
	}{
		"subscribed":           {[]Record{snsTopicRecord(1), subscriptionRecord(1)}, []string{testSubscription, testSNSTopic}, nil},
		"topic deleted":        {[]Record{snsTopicRecord(1), subscriptionRecord(1), remove(OpDelete)}, nil, []string{testSubscription, testSNSTopic}},
		"topic dropped":        {[]Record{snsTopicRecord(1), subscriptionRecord(1), remove(OpForget)}, nil, []string{testSubscription}},
		"subscribed too late":  {[]Record{snsTopicRecord(1), remove(OpDelete), subscriptionRecord(1)}, nil, []string{testSNSTopic}},
		"topic made once more": {[]Record{snsTopicRecord(1), remove(OpDelete), deleted, snsTopicRecord(3), subscriptionRecord(1)}, []string{testSNSTopic}, nil},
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
	before := testNames().Deployment()
	s := folded(t, Record{Op: OpSettings, Deployment: &before}, snsTopicRecord(1), subscriptionRecord(1),
		Record{Op: OpSettings, Deployment: &Deployment{QueueRoot: "other", Consumer: "c2"}, Replaces: &before})
	e := s.queues[testSubscription]
	if s.deployment.Consumer != "c2" || !strings.HasSuffix(e.Topic, "sqsgate/sns/t") || e.Consumer != "sqsgate-sns-2" || e.SNS.Start[3] != 7 {
		t.Errorf("settings %v, subscription %+v", s.deployment, e)
	}
}

func TestStagesOfASubscription(t *testing.T) {
	of := func(kind Op, stage snsentry.Stage, cut int64) Record {
		return Record{Op: kind, Name: testSubscription, Incarnation: 9, Stage: stage, Cut: map[int64]int64{3: cut}}
	}
	s := folded(t, snsTopicRecord(1), subscriptionRecord(1), of(OpBind, 0, 0),
		of(OpStage, snsentry.Cut, 8), // no stage can be skipped
		of(OpStage, snsentry.Frozen, 0), of(OpStage, snsentry.Cut, 10),
		of(OpStage, snsentry.Cut, 11), of(OpStage, snsentry.Frozen, 0), // the first record wins
		of(OpStage, snsentry.Cursor, 0),
		of(OpForget, 0, 0)) // a gateway with a stale catalog has missed the consumer
	if e := s.queues[testSubscription]; e.Stage() != snsentry.Cursor || e.SNS.Cut[3] != 10 || !e.Retiring() {
		t.Fatalf("subscription %+v", e.SNS)
	}
	deletion := of(OpDelete, 0, 0)
	s.apply(100, &deletion)
	if len(s.deleting) != 1 {
		t.Error("the deletion does not drop the consumer that the conversion has left")
	}
}
