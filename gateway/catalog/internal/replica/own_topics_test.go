package replica

import (
	"fmt"
	"slices"
	"testing"
)

func TestSaltOfABoundQueue(t *testing.T) {
	claim := Record{Op: OpCreate, Name: "t", Incarnation: 1, IDSalt: 7}
	rolledBack := Record{Op: OpForget, Name: "t", Incarnation: 1, Left: true}
	joiner := Record{Op: OpCreate, Name: "t@b", Incarnation: 3}
	bind := func(foreign bool) Record {
		return Record{Op: OpBind, Name: "t@b", Incarnation: 3, TopicCreated: "1/2", Foreign: foreign}
	}
	adopt := Record{Op: OpCreate, Name: "t@b", Incarnation: 3, Bound: true, TopicCreated: "1/2", Foreign: true}

	for _, c := range []struct {
		name string
		log  []Record
		want uint64
	}{
		{"beside a claim", []Record{claim, joiner, bind(false)}, 7},
		{"foreign, beside a claim", []Record{claim, joiner, bind(true)}, 0},
		{"foreign, beside a rolled back claim", []Record{claim, rolledBack, joiner, bind(true)}, 0},
		{"adopted beside a claim", []Record{claim, adopt}, 0},
		{"after its topic's last queue", []Record{claim, {Op: OpBind, Name: "t", Incarnation: 1, TopicCreated: "1/2"}, {Op: OpDelete, Name: "t", Incarnation: 1}, joiner, bind(false)}, 0},
	} {
		s := newState(testNames())
		for i := range c.log {
			s.apply(int64(i), &c.log[i])
		}
		if q := s.queues["t@b"]; !q.Bound || q.IDSalt != c.want {
			t.Errorf("%s: the queue is %+v, want the salt %d", c.name, q, c.want)
		}
	}
}

func TestRememberedTopics(t *testing.T) {
	settings := Deployment{QueueRoot: "queues", Consumer: "ydb-sqs-consumer"}
	own := Record{Op: OpCreate, Name: "t", Incarnation: 1, IDSalt: 7, Bound: true, TopicCreated: "5/2"}
	deleted := Record{Op: OpDelete, Name: "t", Incarnation: 1}
	discard := func(created string, sns *SNSFacts) Record {
		return Record{Op: OpDiscard, Name: "t", Incarnation: 3, IDSalt: 9, TopicCreated: created, SNS: sns}
	}

	for _, c := range []struct {
		name string
		log  []Record
		want uint64 // the salt of the topic 5/2
	}{
		{"deleted", []Record{own, deleted}, 7},
		{"orphaned", []Record{own, {Op: OpForget, Name: "t", Incarnation: 1}}, 7},
		{"after a change of settings", []Record{{Op: OpSettings, Deployment: &settings}, own, deleted, {Op: OpSettings, Deployment: &Deployment{Consumer: "c"}, Replaces: &settings}}, 7},
		{"only claimed", []Record{{Op: OpCreate, Name: "t", Incarnation: 1, IDSalt: 7}, deleted}, 0},
		{"discarded", []Record{discard("5/2", nil)}, 9},
		{"with a discarded consumer", []Record{discard("5/2", &SNSFacts{Topic: "queues/t", Consumer: "c"})}, 0},
		{"before a late discard of an earlier topic", []Record{own, deleted, discard("4/1", nil)}, 7},
		{"replaced", []Record{own, deleted, discard("6/3", nil)}, 0},
	} {
		names := testNames()
		names.Database = "/local"
		s := newState(names)
		for i := range c.log {
			s.apply(int64(i), &c.log[i])
		}

		snapshot := s.snapshot(int64(len(c.log)))
		view := View{names: names, state: newState(names)}
		view.state.restore(&snapshot)
		if got, known := view.KnownSalt("/local/queues/t", "5/2"); got != c.want || known != (c.want != 0) {
			t.Errorf("%s: the salt is %d, want %d", c.name, got, c.want)
		}
	}
}

func TestStartOfARecreatedQueue(t *testing.T) {
	create := func(name, topicID string) Record {
		return Record{Op: OpCreate, Name: name, Incarnation: 1, IDSalt: 8, Bound: true, TopicCreated: topicID}
	}
	deleted := func(name string, end int64) []Record {
		r := Record{Op: OpDelete, Name: name, Incarnation: 1}
		if end > 0 {
			r.Ends = map[int64]int64{0: end}
		}
		return []Record{create(name, "5/2"), r, {Op: OpDeleted, Name: name, Incarnation: 1}}
	}
	others := func(n int) (log []Record) {
		for i := range n {
			log = append(log, deleted(fmt.Sprint("t@c", i), 9)...)
		}
		return log
	}
	vanished := []Record{create("t", "5/2"), {Op: OpForget, Name: "t", Incarnation: 1}}

	for _, c := range []struct {
		name    string
		log     []Record
		topicID string
		want    int64
	}{
		{"deleted", deleted("t", 3), "5/2", 3},
		{"deleted twice", slices.Concat(deleted("t", 3), deleted("t", 5)), "5/2", 5},
		{"then deleted without offsets", slices.Concat(deleted("t", 3), deleted("t", 0)), "5/2", 3},
		{"vanished", vanished, "5/2", 0},
		{"deleted, then vanished", slices.Concat(deleted("t", 3), vanished), "5/2", 3},
		{"another consumer", deleted("t@b", 3), "5/2", 0},
		{"a later topic", deleted("t", 3), "6/3", 0},
		{"a later topic that is remembered", append(deleted("t", 3), create("t@b", "6/3"), Record{Op: OpDelete, Name: "t@b", Incarnation: 1}), "6/3", 0},
		{"the oldest that fits", slices.Concat(deleted("t", 3), others(maxDeletedQueues-1)), "5/2", 3},
		{"too many deleted since", slices.Concat(deleted("t", 3), others(maxDeletedQueues)), "5/2", 0},
	} {
		s := newState(testNames())
		for i, r := range append(slices.Clip(c.log), create("t", c.topicID)) { // A snapshot follows each record.
			s.apply(int64(i), &r)
			snapshot := s.snapshot(int64(i + 1))
			s = newState(testNames())
			s.restore(&snapshot)
		}
		if q := s.queues["t"]; !q.Bound || q.Start[0] != c.want {
			t.Errorf("%s: the queue is %+v, want the start %d", c.name, q, c.want)
		}
	}
}
