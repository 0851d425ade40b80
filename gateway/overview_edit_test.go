package gateway_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/audit"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

// adminCall sends a request for a path below /api/queues/ to a loopback admin port.
func (s *stack) adminCall(o admin.Options, method, path string) *httptest.ResponseRecorder {
	s.t.Helper()
	o.API, o.Local = s.server.Overview(), true
	h, err := admin.New(o)
	testcheck.Must(s.t, err)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(method, "http://localhost/api/queues/"+path, nil))
	return w
}

func (s *stack) adminChange(method, path string, into any) {
	s.t.Helper()
	w := s.adminCall(admin.Options{}, method, path)
	if w.Code != http.StatusOK {
		s.t.Fatalf("%s %s: status %d: %s", method, path, w.Code, w.Body)
	}
	testcheck.Must(s.t, json.Unmarshal(w.Body.Bytes(), into))
}

// wantEdit follows the pages of an action, and compares the sums of their counts.
func (s *stack) wantEdit(queue, action string, want admin.EditResult) {
	s.t.Helper()
	var got, page admin.EditResult
	for i := 0; i == 0 || i < 1000 && page.NextPageToken != ""; i++ {
		s.adminChange(http.MethodPost, queue+"/messages/"+action+"&page_token="+page.NextPageToken+"&skipped_groups="+page.SkippedGroups, &page)
		got.Blocked += page.Blocked
		got.Gone += page.Gone
		got.Matched, got.Changed = got.Matched+page.Matched, got.Changed+page.Changed
		got.InFlight, got.NoSource = got.InFlight+page.InFlight, got.NoSource+page.NoSource
	}
	if got != want {
		s.t.Errorf("%s: got %+v, want %+v", action, got, want)
	}
}

// withTasks starts a gateway that runs move tasks and replays.
func (f *fleet) withTasks(name string) *fleetMember {
	var tasks *movetask.Runner
	f.configure = func(o *gateway.Options) {
		var err error
		tasks, err = movetask.New(movetask.Options{Catalog: o.Catalog})
		testcheck.Must(f.t, err)
		o.MoveTasks = tasks
	}
	m := f.begin(name)
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- tasks.Run(ctx, m.server) }()
	f.t.Cleanup(func() {
		stop()
		testcheck.Must(f.t, <-done)
	})
	return m
}

func newTaskFleet(t *testing.T, names ...string) *fleet {
	t.Helper()
	f := (&fleet{t: t, net: newNetwork(), before: func() {}}).open(nil)
	for _, name := range names {
		f.all = append(f.all, f.withTasks(name))
	}
	f.agree()
	return f
}

func TestEditsReachBeyondTheReadaheadAndSurviveAFailover(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		u := f.all[0].create("q", nil)
		f.all[0].create("other", nil)
		home, others := f.home("q")
		s := others[0]
		s.write("/local/q", 0, "writer", numbered(0, 9000, 0)...)
		for _, body := range []string{"late", "released", "last"} {
			s.call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "DelaySeconds": 900})
		}
		flying := s.messages(u, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 600})[0]
		s.wantEdit("q", "delete?id="+text(flying["MessageId"]), admin.EditResult{Matched: 1, InFlight: 1})
		s.wantEdit("q", "delete?contains=m888&limit=4", admin.EditResult{Matched: 11, Changed: 11})
		s.wantEdit("q", "delete?contains=last", admin.EditResult{Matched: 1, Changed: 1})
		s.wantEdit("q", "redrive?contains=m8999&to=other", admin.EditResult{Matched: 1, Changed: 1})
		s.wantEdit("q", "release?contains=released", admin.EditResult{Matched: 1, Changed: 1})
		f.lose(home)
		testcheck.Sleep(5 * time.Second)
		if n := s.count(u, "ApproximateNumberOfMessagesNotVisible"); n != 1 {
			t.Errorf("%d messages are in flight", n)
		}
		s.wantFound("other", "", "m8999")
		s.wantFound("q", "contains=m888")
		s.wantFound("q", "state=delayed", "late")
		s.wantEdit("q", "delete?contains=m&limit=1000", admin.EditResult{Matched: 8988, Changed: 8987, InFlight: 1})
		if got := s.takeAll(u); !slices.Equal(got, []string{"released"}) {
			t.Errorf("received %q", got)
		}
	})
}

func TestEditsOfShardedGroups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		s := f.all[0]
		u, other := s.create("q.fifo", sharded("q.fifo", 2)), s.create("other.fifo", sharded("other.fifo", 3))
		for i := range 6 {
			s.sendTo(u, i%2, 2, fmt.Sprint("m", i))
		}
		for range 2 {
			s.messages(u, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 600})
		}
		s.wantEdit("q.fifo", "release?group="+groupIn(1, 2), admin.EditResult{Matched: 3, Changed: 1})
		got := s.messages(u, object{"AttributeNames": []string{"ApproximateReceiveCount"}, "MaxNumberOfMessages": 1})
		if len(got) != 1 || got[0]["Body"] != "m1" || member(got[0], "Attributes")["ApproximateReceiveCount"] != "2" {
			t.Errorf("received %v from the released group", got)
		}
		f.all[1].wantEdit("q.fifo", "redrive?all=true&to=other.fifo", admin.EditResult{Matched: 6, InFlight: 2, Blocked: 4})
		s.wantEdit("q.fifo", "release?all=true", admin.EditResult{Matched: 6, Changed: 2})
		s.wantEdit("q.fifo", "delete?contains=m0", admin.EditResult{Matched: 1, Changed: 1})
		s.wantEdit("q.fifo", "delete?contains=m1", admin.EditResult{Matched: 1, Changed: 1})
		f.all[1].wantEdit("q.fifo", "redrive?all=true&to=other.fifo", admin.EditResult{Matched: 4, Changed: 4})
		moved := s.takeAll(other)
		if len(moved) != 4 || slices.Index(moved, "m2") > slices.Index(moved, "m4") || slices.Index(moved, "m3") > slices.Index(moved, "m5") {
			t.Errorf("the target has %q", moved)
		}
	})
}

func TestRejectedRedriveKeepsTheMessage(t *testing.T) {
	t.Parallel()
	s := newStack(t, nil)
	s.create("q", nil)
	s.create("raw", nil)
	s.limitCodecs("/local/raw", codec.Raw)
	s.write("/local/q", 0, "writer", gzipRecord(t, []byte("zipped")))
	if w := s.adminCall(admin.Options{}, http.MethodPost, "q/messages/redrive?all=true&to=raw"); w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), "rejected a message") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
	s.wantFound("q", "", "zipped")
}

func TestInvalidChangesChangeNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTaskFleet(t, "a").all[0]
		s.call("SendMessage", object{"QueueUrl": s.create("q", nil), "MessageBody": "secret"})
		s.create("q.fifo", object{"FifoQueue": "true"})
		for path, want := range map[string]string{
			"q/messages/delete":                            "400 the selection is empty",
			"q/messages/delete?contains=":                  "400 contains is empty",
			"q/messages/delete?filter=%20":                 "400 filter is not",
			"q/messages/delete?since=1h&attribute=":        "400 attribute is empty",
			"q/messages/delete?filter=%7B+%7D":             "400 filter is empty",
			"q/messages/delete?all=true&contain=x":         "400 is not known",
			"q/messages/delete?state=deleted&all=true":     "400 can only be replayed",
			"q/messages/delete?all=true&to=q.fifo":         "400 only to a redrive",
			"q/messages/redrive?all=true&to=q":             "400 another queue",
			"q/messages/redrive?all=true&to=q.fifo":        "400 both be FIFO",
			"q/messages/redrive?all=true&to=missing":       "400 does not exist",
			"q.fifo/messages/redrive?all=true&newest=true": "400 reverse the order",
			"missing/messages/delete?all=true":             "404 does not exist",
			"q/messages/purge?all=true":                    "405 only GET",
			"q/replays":                                    "400 the selection is empty",
			"q/replays?state=visible":                      "400 only deleted",
			"q/replays?since=2100-01-01":                   "400 in the future",
			"q/replays?filter=%5B%5D":                      "400 filter is not",
			"q/replays?all=true&rate=10001":                "400 rate is",
		} {
			status, phrase, _ := strings.Cut(want, " ")
			if w := s.adminCall(admin.Options{}, http.MethodPost, path); fmt.Sprint(w.Code) != status || !strings.Contains(w.Body.String(), phrase) {
				t.Errorf("%s: status %d with %s, want %s", path, w.Code, w.Body, want)
			}
		}
		for _, request := range []string{"POST q/messages/delete?all=true", "POST q/replays?all=true", "DELETE q/replays/id"} {
			method, path, _ := strings.Cut(request, " ")
			if w := s.adminCall(admin.Options{ReadOnly: true}, method, path); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "--console-read-only") {
				t.Errorf("%s on a read-only port: status %d with %s", request, w.Code, w.Body)
			}
		}
		s.peek("q/messages/delete?all=true", http.StatusBadRequest, nil)
		s.wantFound("q", "", "secret")
	})
}

func TestEditsAreAuditedWithoutContents(t *testing.T) {
	t.Parallel()
	s := newStack(t, nil)
	s.call("SendMessage", object{"QueueUrl": s.create("q", nil), "MessageBody": "secret"})
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s.adminCall(admin.Options{Audit: log}, http.MethodPost, "q/messages/delete?contains=secret")
	testcheck.Must(t, log.Close())
	raw, err := os.ReadFile(path)
	testcheck.Must(t, err)
	const want = `"action":"DeleteMessages","outcome":"success","resource":"q","detail":"changed 1 of 1; contains=REDACTED"`
	if !strings.Contains(string(raw), want) || strings.Contains(string(raw), "secret") {
		t.Errorf("the audit log is %s, want %s", raw, want)
	}
}

// awaitReplay returns the latest replay of a queue once it has ended.
func (s *stack) awaitReplay(queue string) admin.Replay {
	s.t.Helper()
	var list admin.ReplayList
	for range 300 {
		testcheck.Sleep(time.Second)
		s.peek(queue+"/replays", http.StatusOK, &list)
		if list.Replays[0].Status != "RUNNING" && list.Replays[0].Status != "CANCELLING" {
			break
		}
	}
	return list.Replays[0]
}

func TestReplaySurvivesAKillWithoutASecondCopy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a", "b")
		doomed, s := f.all[0], f.all[1]
		u := s.create("q.fifo", sharded("q.fifo", 2))
		s.sendTo(u, 0, 2, "too old")
		first := time.Now().UnixMilli()
		testcheck.Sleep(time.Minute)
		want := map[bool][]string{}
		for i := range 40 {
			want[i%2 == 0] = append(want[i%2 == 0], fmt.Sprint(i%2, "-", i))
			s.sendTo(u, i%2, 2, fmt.Sprint(i%2, "-", i))
		}
		s.takeAll(u)
		s.sendTo(u, 0, 2, "unfinished")
		want[true] = slices.Insert(want[true], 0, "unfinished")
		if reach := s.peekMessages("q.fifo/messages?state=deleted&since=30s").Reach; reach != first {
			t.Errorf("the topic reaches back to %d, want %d", reach, first)
		}
		doomed.adminChange(http.MethodPost, "q.fifo/replays?since=30s&rate=10", new(admin.Replay))
		if w := s.adminCall(admin.Options{}, http.MethodPost, "q.fifo/replays?all=true"); w.Code != http.StatusConflict {
			t.Errorf("a second replay: status %d with %s", w.Code, w.Body)
		}
		testcheck.Sleep(2550 * time.Millisecond) // between two reports
		if copies, _ := s.search("q.fifo", "contains=-"); len(copies) < 24 || len(copies) > 27 {
			t.Errorf("%d messages were sent in 2.55 s at 10 a second", len(copies))
		}
		doomed.topics.cut()
		defer doomed.topics.mend()
		f.lose(doomed)
		if r := s.awaitReplay("q.fifo"); r.Status != "COMPLETED" || r.Sent != 40 {
			t.Errorf("the replay is %+v", r)
		}
		got := map[bool][]string{}
		for _, body := range s.takeAll(u) {
			got[body[0] != '1'] = append(got[body[0] != '1'], body)
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("received %v, want %v", got, want)
		}
		if tasks := s.call("ListMessageMoveTasks", object{"SourceArn": "arn:aws:sqs:us-east-1:000000000000:q.fifo"})["Results"]; strings.Contains(fmt.Sprint(tasks), "COMPLETED") {
			t.Errorf("the move tasks are %v", tasks)
		}
	})
}

func TestReplayOfAPurgeCanBeCancelled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTaskFleet(t, "a").all[0]
		u := s.create("q", object{"MessageRetentionPeriod": "60"})
		s.create("other", nil)
		s.write("/local/q", 0, "expired", numbered(100, 103, 0)...)
		testcheck.Sleep(2 * time.Minute)
		s.write("/local/q", 0, "purged", numbered(0, 10, 0)...)
		s.call("PurgeQueue", object{"QueueUrl": u})
		var r admin.Replay
		s.adminChange(http.MethodPost, "q/replays?all=true&to=other&rate=1", &r)
		testcheck.Sleep(2500 * time.Millisecond)
		s.adminChange(http.MethodDelete, "q/replays/"+r.ID, &r)
		if r = s.awaitReplay("q"); r.Status != "CANCELLED" || r.Sent != 3 {
			t.Errorf("the replay is %+v", r)
		}
		s.wantFound("other", "", "m0", "m1", "m2")
		s.wantFound("q", "")
	})
}

func TestReplaySkipsDeadLettersAndCoversSplitPartitions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}}).open(nil)
		s := f.withTasks("a")
		s.create("dead", nil)
		u := s.create("q", object{"RedrivePolicy": `{"maxReceiveCount": 1, "deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:dead"}`})
		send := func(body string) {
			s.call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "MessageGroupId": "g"})
		}
		send("in the parent")
		s.takeAll(u)
		testcheck.Must(t, f.control.Split("/local/q", 0))
		send("poison")
		s.messages(u, object{"VisibilityTimeout": 0})
		send("in the child")
		s.takeAll(u)
		s.wantFound("q", "state=deleted", "in the parent", "in the child")
		testcheck.Sleep(30 * time.Minute) // The queue closes.
		s.adminChange(http.MethodPost, "q/replays?all=true", new(admin.Replay))
		s.awaitReplay("q")
		s.wantFound("q", "", "in the parent", "in the child")
		s.wantFound("dead", "", "poison")
	})
}

// The child of a split loads nothing until its parent is loaded, which a long backlog prevents.
func TestEditsOfAFIFOBacklogAcrossASplit(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}}).open([]string{"a", "b"})
		u, other := f.all[0].create("q.fifo", sharded("q.fifo", 1)), f.all[0].create("other.fifo", sharded("other.fifo", 1))
		home, others := f.home("q.fifo")
		s := others[0]
		s.write("/local/q.fifo", 0, groupIn(0, 1), numbered(0, 5000, 100)...)
		s.sendTo(u, 0, 1, "parent moved")
		s.sendTo(u, 0, 1, "parent deleted")
		testcheck.Must(t, f.control.Split("/local/q.fifo", 0))
		for _, body := range []string{"child deleted", "child kept", "child moved"} {
			s.sendTo(u, 0, 1, body)
		}
		s.wantEdit("q.fifo", "delete?contains=deleted", admin.EditResult{Matched: 2, Changed: 2})
		s.wantEdit("q.fifo", "redrive?contains=moved&to=other.fifo", admin.EditResult{Matched: 2, Changed: 2})
		f.lose(home)
		testcheck.Sleep(5 * time.Second)
		s.sendTo(u, 0, 1, "child kept") // a duplicate
		s.sendTo(u, 0, 1, "new")
		s.wantEdit("q.fifo", "delete?contains=m&limit=1000", admin.EditResult{Matched: 5000, Changed: 5000})
		testcheck.Sleep(time.Second)
		if kept, moved := s.takeAll(u), s.takeAll(other); fmt.Sprint(kept, moved) != "[child kept new] [parent moved child moved]" {
			t.Errorf("the queue has %q, and the target %q", kept, moved)
		}
	})
}

// The page leaves replays out of its list, and must not remove them from the catalog's.
func TestDeadLetterPageKeepsReplays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTaskFleet(t, "a").all[0]
		s.create("q", nil)
		var started admin.Replay
		s.adminChange(http.MethodPost, "q/replays?all=true", &started)
		s.awaitReplay("q")
		s.visit(console.Options{}).see(http.StatusOK, "/ui/queues/q/dead-letters", "This queue has no dead-letter queue")
		if tasks := s.catalog.Tasks("q"); len(tasks) != 1 || tasks[0].ID != started.ID {
			t.Errorf("the catalog has the tasks %+v, want the replay %s", tasks, started.ID)
		}
	})
}
