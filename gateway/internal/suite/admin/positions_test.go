package admin_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func TestAChangeTouchesOnlyThePreviewedPositions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, newest := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b").All[0]
			u := s.CreateQueue("q", teststack.Sharded("q", 2))
			for i := range 10 {
				s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": fmt.Sprint("m", i), "DelaySeconds": 60 * (i % 2)})
			}
			query := admin.MessageQuery{State: operator.StateVisible, Newest: newest}
			positions := s.PreviewPositions("q", query)
			s.WantEdit("q", "delete?contains=m4", admin.EditResult{Matched: 1, Changed: 1})
			testcheck.Sleep(2 * time.Minute)
			s.WantChange("q", admin.Change{Action: operator.Delete, All: true}, func() {}, admin.Tally{})
			change := admin.Change{Walk: admin.Walk{Query: query}, Action: operator.Delete, Positions: positions}
			s.WantChange("q", change, func() {}, admin.Tally{Changed: 4, Unchanged: 1})
			if got := slices.Sorted(slices.Values(s.DrainNow(u))); !slices.Equal(got, []string{"m1", "m3", "m5", "m7", "m9"}) {
				t.Errorf("%q are left", got)
			}
			s.CreateQueue("other", nil)
			w := s.AdminDo(admin.Options{}, http.MethodPost, "other/messages/delete?positions="+positions[0])
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "another queue") {
				t.Errorf("the positions of another queue get status %d: %s", w.Code, w.Body)
			}
		})
	}
}

func TestARedriveKeepsTheOrderOfGroupsAcrossPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{}, "a").All[0]
		u := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 1))
		target := s.CreateQueue("target.fifo", teststack.Sharded("target.fifo", 1))
		for _, body := range []string{"a1", "a2", "b1", "a3"} {
			s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "MessageGroupId": body[:1], "MessageDeduplicationId": body})
		}
		s.Receive(u, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 30})
		s.WantEdit("q.fifo", "redrive?contains=a3&to=target.fifo", admin.EditResult{Matched: 1, Blocked: 1})
		change := admin.Change{Action: operator.Redrive, To: "target.fifo", Positions: s.PreviewPositions("q.fifo", admin.MessageQuery{})}
		s.WantChange("q.fifo", change, func() { testcheck.Sleep(time.Minute) }, admin.Tally{Changed: 1, InFlight: 1, Blocked: 2})
		s.WantChange("q.fifo", change, func() {}, admin.Tally{Changed: 3, Unchanged: 1})
		got := slices.DeleteFunc(s.DrainNow(target), func(body string) bool { return body == "b1" })
		if !slices.Equal(got, []string{"a1", "a2", "a3"}) {
			t.Errorf("the target has %q", got)
		}
	})
}

func TestAMessageThatIsSetAsideBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{}, "a").All[0]
		s.CreateQueue("dlq", nil)
		u := s.CreateQueue("q", object{"RedrivePolicy": teststack.RedrivePolicy("dlq", 5)})
		id := teststack.Text(s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "poison"})["MessageId"])
		s.WantEdit("q", "redrive?to=dlq&id="+id, admin.EditResult{Matched: 1, Changed: 1})
		s.WantEdit("dlq", "redrive?id="+id, admin.EditResult{Matched: 1, Changed: 1})
		s.WantFound("q", "", "poison")
	})
}

func TestARedriveDoesNotBeginOnAFullDisk(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.DiskFull = func() bool { return true } }})
	s.CreateQueue("target", nil)
	s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("q", nil), "MessageBody": "m"})
	w := s.AdminDo(admin.Options{}, http.MethodPost, "q/messages/redrive?all=true&to=target")
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "disk is full") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
	s.WantEdit("q", "delete?all=true", admin.EditResult{Matched: 1, Changed: 1})
}

func TestARedriveDoesNotPassAMessageWithoutASource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{}, "a").All[0]
		dead := s.CreateQueue("dlq.fifo", teststack.Sharded("dlq.fifo", 1))
		u := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 1, "RedrivePolicy", teststack.RedrivePolicy("dlq.fifo", 5)))
		s.Call("SendMessage", object{"QueueUrl": dead, "MessageBody": "a1", "MessageGroupId": "a", "MessageDeduplicationId": "a1"})
		for _, body := range []string{"a2", "b1"} {
			s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "MessageGroupId": body[:1], "MessageDeduplicationId": body})
		}
		s.WantEdit("q.fifo", "redrive?all=true&to=dlq.fifo", admin.EditResult{Matched: 2, Changed: 2})
		s.WantEdit("dlq.fifo", "redrive?all=true", admin.EditResult{Matched: 3, Changed: 1, NoSource: 1, Blocked: 1})
		if got := s.DrainNow(u); !slices.Equal(got, []string{"b1"}) {
			t.Errorf("the source has %q", got)
		}
	})
}

func TestAChangeSkipsWhatLiesBetweenItsPositions(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.SendGrouped(s.CreateQueue("q", nil), "a1", "b1", "a2")
		positions := s.PreviewPositions("q", admin.MessageQuery{Group: "a"})
		s.SendGrouped("q", "a3")

		s.WantChange("q", admin.Change{Action: operator.Delete, All: true}, func() {}, admin.Tally{}) // Its preview was empty.
		s.WantEdit("q", "delete?positions="+positions[0], admin.EditResult{Matched: 2, Changed: 2})
		s.WantDrained("q", "b1", "a3")
	})
}

func TestARedriveDoesNotPassAMessageInFlightOutsideItsSelection(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		jobs, dead := s.CreateWithDeadLetters(".fifo", 1)
		s.SendGrouped(dead, "a1")
		s.Receive(dead, nil)
		testcheck.Must(s.T, s.Control.Split("/local/"+dead, 0))
		s.SendGrouped(dead, "a2", "b2")

		s.WantEdit(dead, "redrive?contains=2&to="+jobs, admin.EditResult{Matched: 2, Changed: 1, Blocked: 1})
		s.WantDrained(jobs, "b2")
	})
}
