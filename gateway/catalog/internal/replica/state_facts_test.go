package replica

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"sqsgate/gateway/api"
)

// folded returns the state after the records, restored from its encoded snapshot.
func folded(t *testing.T, records ...Record) *state {
	t.Helper()
	s := newState(testNames())
	for i := range records {
		s.apply(int64(i), &records[i])
	}
	whole := s.snapshot(int64(len(records)))
	data, err := whole.encode()
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := decodeRecord(data)
	if err != nil {
		t.Fatal(err)
	}
	restored := newState(testNames())
	restored.restore(&snapshot)
	if diff := cmp.Diff(s.queues, restored.queues, cmp.AllowUnexported(Entry{}), cmpopts.EquateEmpty()); diff != "" {
		t.Fatalf("the snapshot differs from the log:\n%s", diff)
	}
	return restored
}

func TestExpiredBefore(t *testing.T) {
	const day, now = 86_400_000, 100 * 86_400_000
	set := func(at int64, seconds string) Record {
		return Record{Op: OpSet, Name: "q", Incarnation: 1, FinalExpiry: true, Time: at / 1000, written: at, Set: map[string]string{api.AttrRetention: seconds}}
	}
	for name, c := range map[string]struct {
		records        []Record
		before, raised int64
	}{
		"lowered":                 {records: []Record{set(now, "60")}},
		"raised from the default": {[]Record{set(now, "1209600")}, now - 4*day, now},
		"lowered and raised":      {[]Record{set(now, "60"), set(now+5, "120")}, now + 5 - 60_000, now + 5},
		"never moves back":        {[]Record{set(now, "60"), set(now, "86400"), set(now+9, "1209600")}, now - 60_000, now},
		"reset to the default": {[]Record{
			set(now, "60"), {Op: OpSet, Name: "q", Incarnation: 1, FinalExpiry: true, Time: now / 1000, written: now, Remove: []string{api.AttrRetention}},
		}, now - 60_000, now},
		"written while the server's clock was ahead": {[]Record{
			{Op: OpSet, Name: "q", Incarnation: 1, FinalExpiry: true, Time: now / 1000, written: now + 5*day, Set: map[string]string{api.AttrRetention: "1209600"}},
		}, now - 4*day, now + 5*day},
		"raised by an earlier version": {records: []Record{
			{Op: OpSet, Name: "q", Incarnation: 1, written: now, Set: map[string]string{api.AttrRetention: "1209600"}},
		}},
	} {
		q := folded(t, append([]Record{{Op: OpCreate, Name: "q", Incarnation: 1, FlatJournal: true}}, c.records...)...).queues["q"]
		if got, want := [2]time.Time{q.ExpiredBefore, q.RetentionRaised}, [2]time.Time{fromEpochMillis(c.before), fromEpochMillis(c.raised)}; !cmp.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestQueuesOfATopicShareItsSalt(t *testing.T) {
	create := func(name string, salt uint64) Record {
		return Record{Op: OpCreate, Name: name, Incarnation: 1, IDSalt: salt}
	}
	bind := func(name, topic string) Record {
		return Record{Op: OpBind, Name: name, Incarnation: 1, TopicCreated: topic}
	}
	adopt := func(name, topic string) Record {
		return Record{Op: OpCreate, Name: name, Incarnation: 2, Bound: true, TopicCreated: topic}
	}
	forget := Record{Op: OpForget, Name: "q", Incarnation: 1, Left: true}
	for name, c := range map[string]struct {
		records []Record
		want    uint64 // of q@b
	}{
		"adopted later":            {[]Record{create("q", 7), bind("q", "1/1"), adopt("q@b", "1/1")}, 7},
		"adopted before bind":      {[]Record{create("q", 7), adopt("q@b", "1/1"), bind("q", "1/1")}, 7},
		"created together":         {[]Record{create("q@a", 7), create("q@b", 8), bind("q@a", "1/1"), bind("q@b", "1/1")}, 7},
		"beside an orphaned one":   {[]Record{create("q", 7), bind("q", "1/1"), forget, adopt("q@b", "1/1")}, 7},
		"on a later topic":         {[]Record{create("q", 7), bind("q", "1/1"), create("q@b", 8), bind("q@b", "2/2")}, 8},
		"on another's later topic": {[]Record{create("q", 7), bind("q", "1/1"), adopt("q@b", "2/2")}, 0},
		"on an older topic":        {[]Record{create("q", 0), bind("q", "1/1"), create("q@b", 0), bind("q@b", "1/1")}, 0},
	} {
		if got := folded(t, c.records...).queues["q@b"].IDSalt; got != c.want {
			t.Errorf("%s: salt %d, want %d", name, got, c.want)
		}
	}
}

// The log decides between restoring a queue and removing its journal.
func TestRestoreOrRelease(t *testing.T) {
	create := Record{Op: OpCreate, Name: "q", Incarnation: 1, Bound: true}
	forget := Record{Op: OpForget, Name: "q", Incarnation: 1, Left: true, Restore: true}
	restore := Record{Op: OpCreate, Name: "q", Incarnation: 1, Bound: true, Restore: true}
	releasing := Record{Op: OpFreeing, Name: "q", Incarnation: 1}
	if o, _ := folded(t, create, forget, restore).apply(3, &releasing); o.Verdict != Absent {
		t.Errorf("releasing a restored queue: verdict %d", o.Verdict)
	}
	if o, _ := folded(t, create, forget, releasing).apply(3, &restore); o.Verdict != Absent {
		t.Errorf("restoring a released queue: verdict %d", o.Verdict)
	}
}
