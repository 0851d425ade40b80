package replica

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
)

func testNames() Names {
	return Names{Root: "/local/queues", State: "/local/sqsgate", Consumer: "ydb-sqs-consumer"}
}

func TestState(t *testing.T) {
	create := func(name string, incarnation uint64) Record {
		return Record{Op: OpCreate, Name: name, Incarnation: incarnation, Time: 100, Set: map[string]string{"VisibilityTimeout": "5"}, Tags: map[string]string{"k": "v"}}
	}
	about := func(o Op, name string, incarnation uint64) Record {
		return Record{Op: o, Name: name, Incarnation: incarnation}
	}
	tests := []struct {
		name     string
		log      []Record
		verdicts []Verdict
		queues   []string // name/incarnation
		deleting []string
	}{
		{"the first of two creates wins", []Record{create("a", 1), create("a", 2)}, []Verdict{Applied, Exists}, []string{"a/1"}, nil},
		{"the default consumer may be named", []Record{create("a@ydb-sqs-consumer", 1), create("a", 2)}, []Verdict{Applied, Exists}, []string{"a/1"}, nil},
		{"another consumer is another queue", []Record{create("a", 1), create("a@c", 2)}, []Verdict{Applied, Applied}, []string{"a/1", "a@c/2"}, nil},
		{"a delete leaves the name taken", []Record{create("a", 1), about(OpDelete, "a", 1), create("a", 2)}, []Verdict{Applied, Applied, Busy}, nil, []string{"a/1"}},
		{"until the topic is dropped", []Record{create("a", 1), about(OpDelete, "a", 1), about(OpDeleted, "a", 1), create("a", 2)}, []Verdict{Applied, Applied, Applied, Applied}, []string{"a/2"}, nil},
		{"the second of two deletes finds nothing", []Record{create("a", 1), about(OpDelete, "a", 1), about(OpDelete, "a", 1)}, []Verdict{Applied, Applied, Absent}, nil, []string{"a/1"}},
		{"a late delete spares the new queue", []Record{create("a", 1), about(OpForget, "a", 1), create("a", 2), about(OpDelete, "a", 1)}, []Verdict{Applied, Applied, Applied, Absent}, []string{"a/2"}, nil},
		{"a late end of a delete spares a newer one", []Record{create("a", 1), about(OpDelete, "a", 1), about(OpDeleted, "a", 9)}, []Verdict{Applied, Applied, Absent}, nil, []string{"a/1"}},
		{"a second drop is announced over the first", []Record{create("a", 1), about(OpDelete, "a", 1), {Op: OpDropping, Name: "a", Incarnation: 1, Announced: 1}}, []Verdict{Applied, Applied, Applied}, nil, []string{"a/1"}},
		{"but by one gateway alone", []Record{create("a", 1), about(OpDelete, "a", 1), {Op: OpDropping, Name: "a", Incarnation: 1, Announced: 1}, {Op: OpDropping, Name: "a", Incarnation: 1, Announced: 1}}, []Verdict{Applied, Applied, Applied, Outdated}, nil, []string{"a/1"}},
		{"no drop is announced once all is over", []Record{create("a", 1), about(OpDelete, "a", 1), about(OpDeleted, "a", 1), {Op: OpDropping, Name: "a", Incarnation: 1, Announced: 1}}, []Verdict{Applied, Applied, Applied, Absent}, nil, nil},
		{"a topic that came late is discarded", []Record{{Op: OpDiscard, Name: "a", Incarnation: 1, TopicCreated: "1/2"}, create("a", 2), about(OpDeleted, "a", 1), create("a", 2)}, []Verdict{Applied, Busy, Applied, Applied}, []string{"a/2"}, nil},
		{"unless a queue has it by now", []Record{create("a", 2), {Op: OpDiscard, Name: "a", Incarnation: 1, TopicCreated: "1/2"}}, []Verdict{Applied, Exists}, []string{"a/2"}, nil},
		{"set of no queue", []Record{about(OpSet, "a", 1)}, []Verdict{Absent}, nil, nil},
		{"forget frees the name at once", []Record{create("a", 1), about(OpForget, "a", 1), create("a", 3)}, []Verdict{Applied, Applied, Applied}, []string{"a/3"}, nil},
		{"a name that cannot be one", []Record{create("../a", 1), create("a//b", 1), create("a@", 1)}, []Verdict{Absent, Absent, Absent}, nil, nil},
		{"a snapshot changes nothing", []Record{create("a", 1), {Op: OpSnapshot, Upto: 1, Parts: 1, Queues: []storedQueue{{Name: "b", Incarnation: 7}}}}, []Verdict{Applied, Applied}, []string{"a/1"}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := newState(testNames())
			var verdicts []Verdict
			for i := range tt.log {
				o, _ := s.apply(int64(i), &tt.log[i])
				verdicts = append(verdicts, o.Verdict)
			}
			if diff := cmp.Diff(tt.verdicts, verdicts); diff != "" {
				t.Errorf("verdicts:\n%s", diff)
			}
			var queues, deleting []string
			for _, name := range s.sorted {
				queues = append(queues, fmt.Sprintf("%s/%d", name, s.queues[name].Incarnation))
			}
			for name, e := range s.deleting {
				deleting = append(deleting, fmt.Sprintf("%s/%d", name, e.Incarnation))
			}
			if diff := cmp.Diff(tt.queues, queues); diff != "" {
				t.Errorf("queues:\n%s", diff)
			}
			if diff := cmp.Diff(tt.deleting, deleting); diff != "" {
				t.Errorf("deleting:\n%s", diff)
			}
		})
	}
}

func TestStateFields(t *testing.T) {
	s := newState(testNames())
	apply := func(offset int64, r Record) Outcome {
		t.Helper()
		o, changes := s.apply(offset, &r)
		if o.Verdict != Applied || len(changes) != 1 || changes[0].Deleted {
			t.Fatalf("%s: verdict %d, changes %v", r.Op, o.Verdict, changes)
		}
		return o
	}
	made := apply(0, Record{Op: OpCreate, Name: "dir/a.fifo@c", Incarnation: 5, Time: 100, FIFO: true, Set: map[string]string{"DelaySeconds": "1", "VisibilityTimeout": "2"}})
	want := Queue{
		Name: "dir/a.fifo@c", Topic: "/local/queues/dir/a.fifo", Consumer: "c", FIFO: true, Incarnation: 5, Created: 100, Modified: 100,
		ConfirmedScope: "queue",
		Attributes:     map[string]string{"DelaySeconds": "1", "VisibilityTimeout": "2"},
	}
	if diff := cmp.Diff(want, made.Entry.Queue); diff != "" {
		t.Error(diff)
	}
	bound := apply(1, Record{Op: OpBind, Name: "dir/a.fifo@c", Incarnation: 5, TopicCreated: "1/2"})
	if !bound.Entry.Bound || bound.Entry.TopicCreated != "1/2" {
		t.Errorf("bind: %+v", bound.Entry)
	}
	want.TopicCreated = "1/2"
	second := Record{Op: OpBind, Name: "dir/a.fifo@c", Incarnation: 5, TopicCreated: "3/4"}
	if o, changes := s.apply(2, &second); o.Entry.TopicCreated != "1/2" || changes != nil {
		t.Error("a second bind changes the topic")
	}
	set := apply(3, Record{Op: OpSet, Name: "dir/a.fifo@c", Incarnation: 5, Time: 90, Set: map[string]string{"DelaySeconds": "9"}, Remove: []string{"VisibilityTimeout"}})
	want.Attributes = map[string]string{"DelaySeconds": "9"} // and Modified never goes back
	if diff := cmp.Diff(want, set.Entry.Queue); diff != "" {
		t.Error(diff)
	}
	tagged := apply(4, Record{Op: OpTag, Name: "dir/a.fifo@c", Incarnation: 5, Set: map[string]string{"x": "y"}})
	want.Tags = map[string]string{"x": "y"}
	if diff := cmp.Diff(want, tagged.Entry.Queue); diff != "" {
		t.Error(diff)
	}
	if made.Entry.Attributes["VisibilityTimeout"] != "2" {
		t.Error("a map that was handed out has changed")
	}
}

// Only a set record that confirms it can widen the deduplication scope. The result is the same after a snapshot.
func TestDeduplicationScopeOfRecords(t *testing.T) {
	group, queue := map[string]string{api.AttrDeduplicationScope: "messageGroup"}, map[string]string{api.AttrDeduplicationScope: "queue"}
	for name, tt := range map[string]struct {
		created map[string]string
		changes []Record
		want    string
	}{
		"narrowed":                   {queue, []Record{{Set: group, Scope: "messageGroup"}}, "messageGroup"},
		"widened":                    {group, []Record{{Set: queue, Scope: "queue"}}, "queue"},
		"widened, and then changed":  {group, []Record{{Set: queue, Scope: "queue"}, {Set: map[string]string{"DelaySeconds": "1"}}}, "queue"},
		"narrowed by 0.18":           {nil, []Record{{Set: group}}, "messageGroup"},
		"widened by 0.18":            {group, []Record{{Set: queue}}, "messageGroup"},
		"narrowed and back by 0.18":  {nil, []Record{{Set: group}, {Set: queue}}, "queue"},
		"narrowed, and back by 0.18": {nil, []Record{{Set: group, Scope: "messageGroup"}, {Set: queue}}, "messageGroup"},
	} {
		s := newState(testNames())
		s.apply(0, &Record{Op: OpCreate, Name: "q.fifo", Incarnation: 1, FIFO: true, Set: tt.created})
		for i, r := range tt.changes {
			s.apply(int64(i+1), &Record{Op: OpSet, Name: "q.fifo", Incarnation: 1, Set: r.Set, Scope: r.Scope})
			snapshot := s.snapshot(int64(i + 2))
			s.restore(&snapshot)
		}
		if got := s.queues["q.fifo"].Attributes[api.AttrDeduplicationScope]; got != tt.want {
			t.Errorf("%s: scope %q, want %q", name, got, tt.want)
		}
	}
}

func TestDeduplicationScopeOfEarlierSnapshots(t *testing.T) {
	s := newState(testNames())
	snapshot := s.snapshot(0)
	snapshot.Queues = []storedQueue{
		{Name: "absent.fifo", Incarnation: 1, FIFO: true, Attributes: map[string]string{api.AttrDeduplicationScope: "messageGroup"}},
		{Name: "ignored.fifo", Incarnation: 2, FIFO: true, Scope: "messageGroup", Attributes: map[string]string{api.AttrDeduplicationScope: "queue"}},
	}
	s.restore(&snapshot)
	for _, q := range snapshot.Queues {
		if got := s.queues[q.Name]; got.Attributes[api.AttrDeduplicationScope] != "messageGroup" || got.ConfirmedScope != "messageGroup" {
			t.Errorf("%s: %+v, want the scope messageGroup", q.Name, got.Queue)
		}
	}
}

func TestStateSelected(t *testing.T) {
	s := newState(testNames())
	for i, name := range []string{"b", "a", "d", "c"} {
		r := Record{Op: OpCreate, Name: name, Incarnation: uint64(i + 1), Set: map[string]string{"odd": name}}
		s.apply(int64(i), &r)
	}
	notC := func(q Queue) bool { return q.Attributes["odd"] != "c" }
	for _, tt := range []struct {
		after string
		limit int
		want  []string
	}{{"", 9, []string{"a", "b", "d"}}, {"a", 1, []string{"b"}}, {"bb", 9, []string{"d"}}, {"d", 9, nil}} {
		if got := s.selected(tt.after, tt.limit, notC); !slices.Equal(got, tt.want) {
			t.Errorf("selected(%q, %d) = %v, want %v", tt.after, tt.limit, got, tt.want)
		}
	}
}

// A gateway that starts at the offset of any complete snapshot reaches the same state as one that
// read the whole log. The logs have multipart snapshots from several writers, some of them
// incomplete, interleaved with other records.
func TestSnapshotEqualsLog(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 300 {
		log, starts := randomLog(t, rng)
		whole := newState(testNames())
		for i := range log {
			whole.apply(log[i].offset, &log[i].record)
		}
		for _, from := range starts {
			cut, found := newState(testNames()), newAssembly(from)
			for i, l := range log[from:] {
				snapshot, rest := found.add(l)
				if snapshot == nil {
					continue
				}
				if snapshot.Upto < from || len(found.records) > i+1 {
					t.Fatalf("snapshot of %d, %d records kept", snapshot.Upto, len(found.records))
				}
				cut.restore(snapshot)
				for _, l := range append(rest, log[from:][i+1:]...) {
					cut.apply(l.offset, &l.record)
				}
				found = nil
				break
			}
			if found != nil {
				t.Fatalf("round %d: no state to start from at %d", round, from)
			}
			equalStates(t, whole, cut)
		}
	}
}

// randomLog returns a log and the offsets that writers of snapshots may have committed.
func randomLog(t *testing.T, rng *rand.Rand) (log []logged, starts []int64) {
	ops := []Op{OpCreate, OpCreate, OpCreate, OpBind, OpSet, OpTag, OpDelete, OpDiscard, OpDropping, OpDeleted, OpForget, OpForget, OpFreed, OpTask, OpTask, OpProgress, OpCancel}
	status := []TaskStatus{TaskRunning, TaskRunning, TaskCompleted, TaskCancelled, TaskFailed}
	s := newState(testNames())
	var unwritten [][]Record
	for offset := range int64(120) {
		var r Record
		switch n := rng.IntN(8); {
		case n == 0 && offset > 10: // a writer begins
			snapshot := s.snapshot(offset)
			parts := split(&snapshot, fmt.Sprint("s", offset))
			if rng.IntN(2) == 0 { // as if the parts were full
				parts = append(parts, Record{Op: OpSnapshot, Upto: offset, Snapshot: parts[0].Snapshot})
				for i := range parts {
					parts[i].Part, parts[i].Parts = i, len(parts)
				}
			}
			unwritten = append(unwritten, parts)
			fallthrough
		case n <= 2 && len(unwritten) > 0:
			at := rng.IntN(len(unwritten))
			r, unwritten[at] = unwritten[at][0], unwritten[at][1:]
			if len(unwritten[at]) == 0 {
				unwritten = slices.Delete(unwritten, at, at+1)
				starts = append(starts, r.Upto)
			}
		default:
			r = Record{
				Op: ops[rng.IntN(len(ops))], Name: string(rune('a' + rng.IntN(3))), Incarnation: 1 + rng.Uint64N(2), Time: offset,
				Left: rng.IntN(4) > 0, Restore: rng.IntN(2) == 0,
				Set: map[string]string{string(rune('k' + rng.IntN(3))): "v"}, Remove: []string{string(rune('k' + rng.IntN(3)))}, TopicCreated: "1/1",
				Task: &TaskRecord{ID: string(rune('t' + rng.IntN(2))), Status: status[rng.IntN(len(status))], Owner: string(rune('o' + rng.IntN(2))), Moved: offset},
			}
		}
		data, err := r.encode()
		if err != nil {
			t.Fatal(err)
		}
		if r, err = decodeRecord(data); err != nil {
			t.Fatal(err)
		}
		s.apply(offset, &r)
		log = append(log, logged{offset: offset, record: r})
	}
	return log, starts
}

// wantEqual ends the test if the values differ. It uses cmp.Diff only if it must, because that is slow.
func wantEqual(t *testing.T, want, got any, options ...cmp.Option) {
	t.Helper()
	if reflect.DeepEqual(want, got) {
		return
	}
	if diff := cmp.Diff(want, got, options...); diff != "" {
		t.Fatal(diff)
	}
}

func equalStates(t *testing.T, whole, cut *state) {
	t.Helper()
	wantEqual(t, whole.queues, cut.queues, cmp.AllowUnexported(Entry{}), emptyMaps())
	wantEqual(t, whole.deleting, cut.deleting, cmp.AllowUnexported(Entry{}), emptyMaps())
	wantEqual(t, whole.orphaned, cut.orphaned, cmp.AllowUnexported(Entry{}, Orphan{}), emptyMaps())
	wantEqual(t, whole.tasks, cut.tasks)
	if !slices.Equal(whole.sorted, cut.sorted) {
		t.Fatalf("names %v and %v", whole.sorted, cut.sorted)
	}
	for _, name := range cut.sorted {
		if got := cut.targets[consumer.TargetOf(name)]; got != name {
			t.Errorf("the target with the number of %s is %q", name, got)
		}
	}
	if len(cut.targets) != len(cut.sorted) {
		t.Errorf("%d targets, %d queues", len(cut.targets), len(cut.sorted))
	}
}

// The parts of a snapshot have a bounded size and together hold the whole state.
func TestSnapshotParts(t *testing.T) {
	s := newState(testNames())
	long := map[string]string{"Policy": strings.Repeat("x", 8192)}
	for i := range 500 {
		r := Record{Op: OpCreate, Name: fmt.Sprint("q", i), Incarnation: uint64(i + 1), Set: long}
		s.apply(int64(i), &r)
	}
	snapshot := s.snapshot(500)
	parts := split(&snapshot, "id")
	if len(parts) < 4 || len(parts) > 8 {
		t.Errorf("%d parts of 4 MB", len(parts))
	}
	a := newAssembly(500)
	for i := range parts {
		data, err := parts[i].encode()
		if err != nil || len(data) > partBytes+100 {
			t.Errorf("part %d has %d bytes, %v", i, len(data), err)
		}
		whole, _ := a.add(logged{offset: int64(500 + i), record: parts[i]})
		if (whole != nil) != (i == len(parts)-1) {
			t.Fatalf("complete after part %d of %d: %v", i, len(parts), whole != nil)
		}
		if whole != nil {
			again := newState(testNames())
			again.restore(whole)
			equalStates(t, s, again)
		}
	}
}

// emptyMaps treats a nil map as equal to an empty one, as JSON does.
func emptyMaps() cmp.Option {
	return cmp.FilterValues(func(a, b map[string]string) bool { return len(a) == 0 && len(b) == 0 }, cmp.Ignore())
}

func TestStateList(t *testing.T) {
	s := newState(testNames())
	for i, name := range []string{"b", "a2", "a1", "a10", "c", "a"} {
		r := Record{Op: OpCreate, Name: name, Incarnation: uint64(i + 1)}
		s.apply(int64(i), &r)
	}
	tests := []struct {
		prefix, after string
		limit         int
		want          []string
	}{
		{"", "", 10, []string{"a", "a1", "a10", "a2", "b", "c"}},
		{"", "", 2, []string{"a", "a1"}},
		{"", "a1", 2, []string{"a10", "a2"}},
		{"a1", "", 10, []string{"a1", "a10"}},
		{"a1", "a1", 10, []string{"a10"}},
		{"", "a11", 1, []string{"a2"}}, // a page may end at a queue that is gone by now
		{"a", "b", 10, nil},
		{"z", "", 10, nil},
		{"", "", 0, nil},
	}
	for _, tt := range tests {
		if got := s.list(tt.prefix, tt.after, tt.limit); !slices.Equal(got, tt.want) {
			t.Errorf("list(%q, %q, %d) = %v, want %v", tt.prefix, tt.after, tt.limit, got, tt.want)
		}
	}
}

func TestNames(t *testing.T) {
	n := Names{Root: "/local", State: "/local/sqsgate", Consumer: "def"}
	tests := []struct{ in, name, topic, consumer string }{
		{"orders", "orders", "/local/orders", "def"},
		{"orders@def", "orders", "/local/orders", "def"},
		{"orders@c", "orders@c", "/local/orders", "c"},
		{"dir/sub/a.fifo@c", "dir/sub/a.fifo@c", "/local/dir/sub/a.fifo", "c"},
		{"sqsgate2", "sqsgate2", "/local/sqsgate2", "def"},
	}
	for _, tt := range tests {
		name, topic, consumer, err := n.Parse(tt.in)
		if err != nil || name != tt.name || topic != tt.topic || consumer != tt.consumer {
			t.Errorf("parse(%q) = %q, %q, %q, %v", tt.in, name, topic, consumer, err)
		}
	}
	for _, bad := range []string{"", "/a", "a/", "a//b", ".", "..", "a/../b", ".sys", "a b", "a@", "@c", "a@b/c", "sqsgate", "sqsgate/catalog", "a\x00", "é"} {
		if _, _, _, err := n.Parse(bad); err == nil {
			t.Errorf("parse(%q) succeeded", bad)
		}
	}
}

// FuzzRecord checks that no record breaks the state machine or its snapshot.
func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"v":1,"op":"create","name":"a","incarnation":"1","set":{"k":"v"}}`))
	f.Add([]byte(`{"v":1,"op":"snapshot","upto":1,"queues":[{"name":"a","incarnation":"1"},{"name":"a@ydb-sqs-consumer","incarnation":"2"}]}`))
	f.Add([]byte(`{"v":2,"op":"create"}`))
	f.Add([]byte(`{"v":1,"op":"task","name":"a","incarnation":"1","task":{"id":"t","owner":"o"}}`))
	f.Add([]byte(`{"v":1,"op":"snapshot","upto":1,"queues":[{"name":"a","incarnation":"1"}],"tasks":[{"id":"t","source":"a","incarnation":"1","status":"RUNNING"}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := decodeRecord(data)
		if err != nil {
			return
		}
		s := newState(testNames())
		first := Record{Op: OpCreate, Name: "a", Incarnation: 1}
		s.apply(0, &first)
		s.apply(1, &r)
		if len(s.sorted) != len(s.queues) || !slices.IsSorted(s.sorted) {
			t.Fatalf("%d names, %d queues", len(s.sorted), len(s.queues))
		}
		for name, tasks := range s.tasks {
			if _, ok := s.queues[name]; !ok || len(tasks) == 0 || len(tasks) > maxTasks {
				t.Fatalf("%d tasks of %q", len(tasks), name)
			}
		}
		snapshot := s.snapshot(2)
		if changes := s.restore(&snapshot); len(changes) != 0 {
			t.Fatalf("changes %v", changes)
		}
		a := newAssembly(0)
		if whole, _ := a.add(logged{record: r}); whole != nil {
			newState(testNames()).restore(whole)
		}
	})
}

// A queue that predates journals named after incarnations keeps its journal, also after a
// snapshot. A queue that is recreated with the same name gets its own.
func TestJournalOfAnOlderQueue(t *testing.T) {
	s := newState(testNames())
	for i, r := range []Record{
		{Op: OpCreate, Name: "older", Incarnation: 1},
		{Op: OpCreate, Name: "newer", Incarnation: 2, OwnJournal: true},
	} {
		s.apply(int64(i), &r)
	}
	snapshot := s.snapshot(2)
	s.restore(&snapshot)
	if s.queues["older"].OwnJournal || !s.queues["newer"].OwnJournal {
		t.Errorf("older %v, newer %v", s.queues["older"].OwnJournal, s.queues["newer"].OwnJournal)
	}
}
