package admin_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func TestEditsReachBeyondTheReadaheadAndSurviveAFailover(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		u := f.All[0].CreateQueue("q", nil)
		f.All[0].CreateQueue("other", nil)
		home, others := f.Owner("q")
		s := others[0]
		s.WriteRecords("/local/q", 0, "writer", teststack.NumberedRecords(0, 9000, 0)...)
		for _, body := range []string{"late", "released", "last"} {
			s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "DelaySeconds": 900})
		}
		flying := s.Receive(u, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 600})[0]
		s.WantEdit("q", "delete?id="+teststack.Text(flying["MessageId"]), admin.EditResult{Matched: 1, InFlight: 1})
		s.WantEdit("q", "delete?contains=m888&limit=4", admin.EditResult{Matched: 11, Changed: 11})
		s.WantEdit("q", "delete?contains=last", admin.EditResult{Matched: 1, Changed: 1})
		s.WantEdit("q", "redrive?contains=m8999&to=other", admin.EditResult{Matched: 1, Changed: 1})
		s.WantEdit("q", "release?contains=released", admin.EditResult{Matched: 1, Changed: 1})
		f.Kill(home)
		testcheck.Sleep(5 * time.Second)
		if n := s.Count(u, "ApproximateNumberOfMessagesNotVisible"); n != 1 {
			t.Errorf("%d messages are in flight", n)
		}
		s.WantFound("other", "", "m8999")
		s.WantFound("q", "contains=m888")
		s.WantFound("q", "state=delayed", "late")
		s.WantEdit("q", "delete?contains=m&limit=1000", admin.EditResult{Matched: 8988, Changed: 8987, InFlight: 1})
		if got := s.DrainNow(u); !slices.Equal(got, []string{"released"}) {
			t.Errorf("received %q", got)
		}
	})
}

func TestEditsOfShardedGroups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		s := f.All[0]
		u, other := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2)), s.CreateQueue("other.fifo", teststack.Sharded("other.fifo", 3))
		for i := range 6 {
			s.SendToShard(u, i%2, 2, fmt.Sprint("m", i))
		}
		for range 2 {
			s.Receive(u, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 600})
		}
		s.WantEdit("q.fifo", "release?group="+teststack.GroupInShard(1, 2), admin.EditResult{Matched: 3, Changed: 1})
		got := s.Receive(u, object{"AttributeNames": []string{"ApproximateReceiveCount"}, "MaxNumberOfMessages": 1})
		if len(got) != 1 || got[0]["Body"] != "m1" || teststack.Nested(got[0], "Attributes")["ApproximateReceiveCount"] != "2" {
			t.Errorf("received %v from the released group", got)
		}
		f.All[1].WantEdit("q.fifo", "redrive?all=true&to=other.fifo", admin.EditResult{Matched: 6, InFlight: 2, Blocked: 4})
		s.WantEdit("q.fifo", "release?all=true", admin.EditResult{Matched: 6, Changed: 2})
		s.WantEdit("q.fifo", "delete?contains=m0", admin.EditResult{Matched: 1, Changed: 1})
		s.WantEdit("q.fifo", "delete?contains=m1", admin.EditResult{Matched: 1, Changed: 1})
		f.All[1].WantEdit("q.fifo", "redrive?all=true&to=other.fifo", admin.EditResult{Matched: 4, Changed: 4})
		moved := s.DrainNow(other)
		if len(moved) != 4 || slices.Index(moved, "m2") > slices.Index(moved, "m4") || slices.Index(moved, "m3") > slices.Index(moved, "m5") {
			t.Errorf("the target has %q", moved)
		}
	})
}

func TestRejectedRedriveKeepsTheMessage(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("q", nil)
	s.CreateQueue("raw", nil)
	s.LimitCodecs("/local/raw", codec.Raw)
	s.WriteRecords("/local/q", 0, "writer", teststack.GzipRecord(t, []byte("zipped")))
	if w := s.AdminDo(admin.Options{}, http.MethodPost, "q/messages/redrive?all=true&to=raw"); w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), "rejected a message") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
	s.WantFound("q", "", "zipped")
}

func TestInvalidChangesChangeNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
		s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("q", nil), "MessageBody": "secret"})
		s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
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
			if w := s.AdminDo(admin.Options{}, http.MethodPost, path); fmt.Sprint(w.Code) != status || !strings.Contains(w.Body.String(), phrase) {
				t.Errorf("%s: status %d with %s, want %s", path, w.Code, w.Body, want)
			}
		}
		for _, request := range []string{"POST q/messages/delete?all=true", "POST q/replays?all=true", "DELETE q/replays/id"} {
			method, path, _ := strings.Cut(request, " ")
			if w := s.AdminDo(admin.Options{ReadOnly: true}, method, path); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "--console-read-only") {
				t.Errorf("%s on a read-only port: status %d with %s", request, w.Code, w.Body)
			}
		}
		s.AdminGet("q/messages/delete?all=true", http.StatusBadRequest, nil)
		s.WantFound("q", "", "secret")
	})
}

func TestEditsAreAuditedWithoutContents(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("q", nil), "MessageBody": "secret"})
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s.AdminDo(admin.Options{Audit: log}, http.MethodPost, "q/messages/delete?contains=secret")
	testcheck.Must(t, log.Close())
	raw, err := os.ReadFile(path)
	testcheck.Must(t, err)
	const want = `"action":"DeleteMessages","outcome":"success","resource":"q","detail":"changed 1 of 1; contains=REDACTED"`
	if !strings.Contains(string(raw), want) || strings.Contains(string(raw), "secret") {
		t.Errorf("the audit log is %s, want %s", raw, want)
	}
}

func TestReplaySurvivesAKillWithoutASecondCopy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a", "b")
		doomed, s := f.All[0], f.All[1]
		u := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 2))
		s.SendToShard(u, 0, 2, "too old")
		first := time.Now().UnixMilli()
		testcheck.Sleep(time.Minute)
		want := map[bool][]string{}
		for i := range 40 {
			want[i%2 == 0] = append(want[i%2 == 0], fmt.Sprint(i%2, "-", i))
			s.SendToShard(u, i%2, 2, fmt.Sprint(i%2, "-", i))
		}
		s.DrainNow(u)
		s.SendToShard(u, 0, 2, "unfinished")
		want[true] = slices.Insert(want[true], 0, "unfinished")
		if reach := s.PeekMessages("q.fifo/messages?state=deleted&since=30s").Reach; reach != first {
			t.Errorf("the topic reaches back to %d, want %d", reach, first)
		}
		doomed.AdminCall(http.MethodPost, "q.fifo/replays?since=30s&rate=10", new(admin.Replay))
		if w := s.AdminDo(admin.Options{}, http.MethodPost, "q.fifo/replays?all=true"); w.Code != http.StatusConflict {
			t.Errorf("a second replay: status %d with %s", w.Code, w.Body)
		}
		testcheck.Sleep(2550 * time.Millisecond) // between two reports
		if copies, _ := s.Search("q.fifo", "contains=-"); len(copies) < 24 || len(copies) > 27 {
			t.Errorf("%d messages were sent in 2.55 s at 10 a second", len(copies))
		}
		doomed.YDBLink.Cut()
		defer doomed.YDBLink.Mend()
		f.Kill(doomed)
		if r := s.AwaitReplay("q.fifo"); r.Status != "COMPLETED" || r.Sent != 40 {
			t.Errorf("the replay is %+v", r)
		}
		got := map[bool][]string{}
		for _, body := range s.DrainNow(u) {
			got[body[0] != '1'] = append(got[body[0] != '1'], body)
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("received %v, want %v", got, want)
		}
		if tasks := s.Call("ListMessageMoveTasks", object{"SourceArn": "arn:aws:sqs:us-east-1:000000000000:q.fifo"})["Results"]; strings.Contains(fmt.Sprint(tasks), "COMPLETED") {
			t.Errorf("the move tasks are %v", tasks)
		}
	})
}

func TestReplayOfAPurgeCanBeCancelled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
		u := s.CreateQueue("q", object{"MessageRetentionPeriod": "60"})
		s.CreateQueue("other", nil)
		s.WriteRecords("/local/q", 0, "expired", teststack.NumberedRecords(100, 103, 0)...)
		testcheck.Sleep(2 * time.Minute)
		s.WriteRecords("/local/q", 0, "purged", teststack.NumberedRecords(0, 10, 0)...)
		s.Call("PurgeQueue", object{"QueueUrl": u})
		var r admin.Replay
		s.AdminCall(http.MethodPost, "q/replays?all=true&to=other&rate=1", &r)
		testcheck.Sleep(2500 * time.Millisecond)
		s.AdminCall(http.MethodDelete, "q/replays/"+r.ID, &r)
		if r = s.AwaitReplay("q"); r.Status != "CANCELLED" || r.Sent != 3 {
			t.Errorf("the replay is %+v", r)
		}
		s.WantFound("other", "", "m0", "m1", "m2")
		s.WantFound("q", "")
	})
}

func TestReplaySkipsDeadLettersAndCoversSplitPartitions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{})
		s := f.StartWithTasks("a")
		s.CreateQueue("dead", nil)
		u := s.CreateQueue("q", object{"RedrivePolicy": `{"maxReceiveCount": 1, "deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:dead"}`})
		send := func(body string) {
			s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "MessageGroupId": "g"})
		}
		send("in the parent")
		s.DrainNow(u)
		testcheck.Must(t, f.Control.Split("/local/q", 0))
		send("poison")
		s.Receive(u, object{"VisibilityTimeout": 0})
		send("in the child")
		s.DrainNow(u)
		s.WantFound("q", "state=deleted", "in the parent", "in the child")
		testcheck.Sleep(30 * time.Minute) // The queue closes.
		s.AdminCall(http.MethodPost, "q/replays?all=true", new(admin.Replay))
		s.AwaitReplay("q")
		s.WantFound("q", "", "in the parent", "in the child")
		s.WantFound("dead", "", "poison")
	})
}

// The child of a split loads nothing until its parent is loaded, which a long backlog prevents.
func TestEditsOfAFIFOBacklogAcrossASplit(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		u, other := f.All[0].CreateQueue("q.fifo", teststack.Sharded("q.fifo", 1)), f.All[0].CreateQueue("other.fifo", teststack.Sharded("other.fifo", 1))
		home, others := f.Owner("q.fifo")
		s := others[0]
		s.WriteRecords("/local/q.fifo", 0, teststack.GroupInShard(0, 1), teststack.NumberedRecords(0, 5000, 100)...)
		s.SendToShard(u, 0, 1, "parent moved")
		s.SendToShard(u, 0, 1, "parent deleted")
		testcheck.Must(t, f.Control.Split("/local/q.fifo", 0))
		for _, body := range []string{"child deleted", "child kept", "child moved"} {
			s.SendToShard(u, 0, 1, body)
		}
		s.WantEdit("q.fifo", "delete?contains=deleted", admin.EditResult{Matched: 2, Changed: 2})
		s.WantEdit("q.fifo", "redrive?contains=moved&to=other.fifo", admin.EditResult{Matched: 2, Changed: 2})
		f.Kill(home)
		testcheck.Sleep(5 * time.Second)
		s.SendToShard(u, 0, 1, "child kept") // a duplicate
		s.SendToShard(u, 0, 1, "new")
		s.WantEdit("q.fifo", "delete?contains=m&limit=1000", admin.EditResult{Matched: 5000, Changed: 5000})
		testcheck.Sleep(time.Second)
		if kept, moved := s.DrainNow(u), s.DrainNow(other); fmt.Sprint(kept, moved) != "[child kept new] [parent moved child moved]" {
			t.Errorf("the queue has %q, and the target %q", kept, moved)
		}
	})
}

// The page leaves replays out of its list, and must not remove them from the catalog's.
func TestDeadLetterPageKeepsReplays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
		s.CreateQueue("q", nil)
		var started admin.Replay
		s.AdminCall(http.MethodPost, "q/replays?all=true", &started)
		s.AwaitReplay("q")
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q/dead-letters", "This queue has no dead-letter queue")
		if tasks := s.Catalog.Tasks("q"); len(tasks) != 1 || tasks[0].ID != started.ID {
			t.Errorf("the catalog has the tasks %+v, want the replay %s", tasks, started.ID)
		}
	})
}
