package catalog

import (
	"slices"
	"testing"
)

func TestSharing(t *testing.T) {
	queue := func(name string) record { return record{Op: opCreate, Name: name, Incarnation: 1} }
	guest := func(name, path string) record {
		return record{Op: opCreate, Name: "sns:topic:" + name, Incarnation: 1, SNS: &snsFacts{Topic: path, Consumer: "sqsgate-sns-" + name}}
	}
	s := folded(t, queue("a"), queue("a@x"), queue("ab"), queue("a/b@x"), snsTopicRecord(1))
	topic := s.queues["a"].Topic
	for i, r := range []record{guest("v", topic), guest("gone", topic), guest("u", topic), guest("w", topic+"b"), {Op: opDelete, Name: "sns:topic:gone", Incarnation: 1}} {
		s.apply(int64(10+i), &r)
	}
	restored := folded(t, guest("stale", topic))
	restored.restore(new(s.snapshot(20)))
	for _, state := range []*state{s, restored} {
		var got []string
		for _, q := range (&Catalog{names: state.names, state: state}).SNS().Sharing("a") {
			got = append(got, q.Name)
		}
		if want := []string{"a", "a@x", "sns:topic:u", "sns:topic:v", "sns:topic:gone"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		state.apply(30, &record{Op: opDeleted, Name: "sns:topic:gone", Incarnation: 1})
		if list := (&Catalog{names: state.names, state: state}).SNS().Sharing("a"); len(list) != 4 {
			t.Errorf("%d entries share the topic after a completed deletion, want 4", len(list))
		}
	}
}
