package replica

import (
	"slices"
	"testing"

	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
)

func TestSharing(t *testing.T) {
	queue := func(name string) Record { return Record{Op: OpCreate, Name: name, Incarnation: 1} }
	guest := func(name, path string) Record {
		return Record{Op: OpCreate, Name: "sns:topic:" + name, Incarnation: 1, SNS: &SNSFacts{Topic: path, Consumer: "sqsgate-sns-" + name}}
	}
	remove := func(name string) Record { return Record{Op: OpDelete, Name: name, Incarnation: 1} }
	s := folded(t, queue("a"), queue("a@x"), queue("ab"), queue("a/b@x"), snsTopicRecord(1))
	topic := s.queues["a"].Topic
	for i, r := range []Record{guest("v", topic), guest("gone", topic), guest("u", topic), guest("w", topic+"b"), remove("sns:topic:gone"), remove("ab")} {
		s.apply(int64(10+i), &r)
	}
	restored := folded(t, guest("stale", topic))
	restored.restore(new(s.snapshot(20)))
	for _, state := range []*state{s, restored} {
		var got []string
		for _, q := range (&View{names: state.names, state: state}).Sharing("a") {
			got = append(got, q.Name)
		}
		if want := []string{"a", "a@x", "sns:topic:u", "sns:topic:v", "sns:topic:gone"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		state.apply(30, &Record{Op: OpDeleted, Name: "sns:topic:gone", Incarnation: 1})
		if list := (&View{names: state.names, state: state}).Sharing("a"); len(list) != 4 {
			t.Errorf("%d entries share the topic after a completed deletion, want 4", len(list))
		}
	}
}

// Queues and SNS topics leave their common topic one by one. Access checks and retention depend on the list of the rest.
func TestSharingListsTheEntriesThatRemain(t *testing.T) {
	testcheck.InBothOrders(t, []string{"a", "sns:topic:u", "a@x", "sns:topic:v"}, func(t *testing.T, names []string) {
		var records []Record
		for _, name := range names {
			r := Record{Op: OpCreate, Name: name, Incarnation: 1}
			if snsentry.Is(name) {
				r.SNS = &SNSFacts{Topic: testNames().Root + "/a", Consumer: snsentry.NewConsumer()}
			}
			records = append(records, r)
		}
		s := folded(t, records...)
		c := &View{names: s.names, state: s}

		// In the second cycle, each entry has been deleted and created again.
		offset := int64(len(records))
		apply := func(r Record) {
			s.apply(offset, &r)
			offset++
		}
		for incarnation := uint64(1); incarnation <= 2; incarnation++ {
			for i, name := range names {
				apply(Record{Op: OpDelete, Name: name, Incarnation: incarnation})
				apply(Record{Op: OpDeleted, Name: name, Incarnation: incarnation})

				var got []string
				for _, q := range c.Sharing("a") {
					got = append(got, q.Name)
				}
				slices.Sort(got)
				if want := slices.Sorted(slices.Values(names[i+1:])); !slices.Equal(got, want) {
					t.Errorf("after the deletion of %s, the topic is shared by %q, want %q", name, got, want)
				}
			}

			for _, r := range records {
				r.Incarnation = incarnation + 1
				apply(r)
			}
		}
	})
}
