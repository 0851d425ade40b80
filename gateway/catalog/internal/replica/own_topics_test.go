package replica

import "testing"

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
		if got := view.KnownSalt("/local/queues/t", "5/2"); got != c.want {
			t.Errorf("%s: the salt is %d, want %d", c.name, got, c.want)
		}
	}
}
