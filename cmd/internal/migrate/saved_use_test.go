package migrate

import (
	"slices"
	"testing"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns/declared"
)

// Without its target, a saved redrive policy or subscription could not be declared.
func TestEachKindOfReferenceKeepsAQueue(t *testing.T) {
	policy := map[string]string{"RedrivePolicy": `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:feed@undelivered"}`}
	p := &Plan{
		Queues: []*Queue{{Name: "jobs", DeadLetter: "feed@dead"}, {Name: "feed@dead"}, {Name: "feed@subscribed"}, {Name: "feed@undelivered"}, {Name: "feed@other"}},
		Topics: []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "feed@subscribed", Attributes: policy}}}},
	}

	dropped := p.DropUnreferenced(func(q *Queue) bool { return q.Name != "jobs" })
	if !slices.Equal(dropped, []string{"feed@other"}) {
		t.Errorf("dropped %q, want only feed@other", dropped)
	}
}

// A move receives only from a consumer that is Used.
func TestUseOfASavedQueue(t *testing.T) {
	tags := map[string]string{"team": "shop"}
	delayed := map[string]string{"DelaySeconds": "5"}
	for name, tt := range map[string]struct {
		saved SavedQueue
		want  api.ConsumerUse
	}{
		"used":                       {SavedQueue{Definition: &api.Definition{Use: api.ConsumerUsed}}, api.ConsumerUsed},
		"used, but not yet altered":  {SavedQueue{Definition: &api.Definition{Use: api.ConsumerUsed, UnusedConsumer: true}}, api.ConsumerUnknown},
		"looked up and tagged":       {SavedQueue{Definition: &api.Definition{Use: api.ConsumerLookedUp}, Tags: tags}, api.ConsumerLookedUp},
		"in doubt":                   {SavedQueue{Definition: &api.Definition{Use: api.ConsumerUnknown}}, api.ConsumerUnknown},
		"unreported, with a tag":     {SavedQueue{Definition: new(api.Definition), Tags: tags}, api.ConsumerUsed},
		"unreported, with a setting": {SavedQueue{Definition: &api.Definition{Attributes: delayed}}, api.ConsumerUsed},
		"undefined, with a tag":      {SavedQueue{Tags: tags}, api.ConsumerUsed},
		"undefined, with a setting":  {SavedQueue{Effective: delayed}, api.ConsumerUsed},
		"undefined, with defaults":   {SavedQueue{Effective: map[string]string{"DelaySeconds": "0", "YdbTopicRetentionSeconds": "7200"}}, api.ConsumerUnknown},
	} {
		tt.saved.Name = "feed@shop"
		if got := tt.saved.Use(); got != tt.want {
			t.Errorf("%s: the use is %q, want %q", name, got, tt.want)
		}
	}
}

// Release 0.18 reports a changed DeduplicationScope, but uses that of the queue's creation.
func TestSavedScopeIsTheNarrowerOne(t *testing.T) {
	for _, tt := range []struct{ reported, used, want string }{
		{"queue", "messageGroup", "messageGroup"},
		{"messageGroup", "queue", "messageGroup"},
		{"queue", "queue", "queue"},
		{"queue", "", "queue"},
	} {
		attributes := map[string]string{"FifoQueue": "true", "DeduplicationScope": tt.reported}
		p := new(Plan)
		p.AddSaved(SavedQueue{Name: "q.fifo", Effective: attributes, Definition: &api.Definition{Attributes: attributes, DeduplicationScope: tt.used}})
		if got := p.Queues[0].Attributes["DeduplicationScope"]; got != tt.want {
			t.Errorf("%+v: saved %q", tt, got)
		}
	}
}
