package replica

import (
	"maps"
	"testing"
)

// replayAs019 returns the snapshot that release 0.19 writes after the records.
func replayAs019(log []Record) Record {
	s := newState(testNames())
	for offset, r := range log {
		r.If = nil
		s.apply(int64(offset), &r)
	}
	snapshot := s.snapshot(int64(len(log)))
	for i := range snapshot.Queues {
		snapshot.Queues[i].SetAt = nil
	}
	return snapshot
}

func TestConditionsAfterAnySnapshot(t *testing.T) {
	set := func(name, value string) Record {
		return Record{Op: OpSet, Name: "t", Incarnation: 1, Set: map[string]string{name: value}}
	}
	replace := func(from, to string, readAt int64, repeated bool) Record {
		r := set("Policy", to)
		r.If = NewCondition(map[string]string{"Policy": from}, []string{"Policy"}, readAt)
		r.If.Repeated = repeated
		return r
	}
	steps := []struct {
		record Record
		void   bool
		policy string
	}{
		0:  {Record{Op: OpCreate, Name: "t", Incarnation: 1}, false, ""},
		1:  {set("Policy", "deny"), false, "deny"},
		2:  {replace("", "a", 1, false), true, "deny"},
		3:  {set("DelaySeconds", "1"), false, "deny"},
		4:  {replace("deny", "deny a", 3, true), false, "deny a"},
		5:  {set("Policy", "deny a"), false, "deny a"},
		6:  {replace("deny a", "deny a b", 5, false), false, "deny a b"},
		7:  {replace("deny a", "deny a c", 5, false), true, "deny a b"}, // Its writer crashes.
		8:  {replace("deny a b", "deny a b d", 8, false), false, "deny a b d"},
		9:  {Record{Op: OpSet, Name: "t", Incarnation: 1, Remove: []string{"Policy"}}, false, ""},
		10: {replace("deny a b d", "deny", 9, false), true, ""},
	}

	var log []Record
	whole := newState(testNames())
	for offset, step := range steps {
		log = append(log, step.record)
		whole.apply(int64(offset), &step.record)

		for writer, snapshot := range map[string]Record{"this release": whole.snapshot(int64(len(log))), "0.19": replayAs019(log)} {
			s := newState(testNames())
			s.restore(&snapshot)
			for at := len(log); at < len(steps); at++ {
				o, _ := s.apply(int64(at), &steps[at].record)
				holdsVoidValue := writer == "0.19" && at == 3 && offset == 2
				if (o.Verdict == Outdated) != steps[at].void || (o.Entry.Attributes["Policy"] != steps[at].policy && !holdsVoidValue) {
					t.Errorf("after a snapshot of %s up to %d, record %d has the verdict %d and leaves %v", writer, len(log), at, o.Verdict, o.Entry.Attributes)
				}
			}
		}
	}
	if got := whole.queues["t"].Attributes; !maps.Equal(got, map[string]string{"DelaySeconds": "1"}) {
		t.Errorf("the whole log leaves %v", got)
	}
}
