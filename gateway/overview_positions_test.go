package gateway_test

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
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

// preview returns the positions of a selection, in pages of two messages.
func (s *stack) preview(queue string, query admin.MessageQuery) []string {
	s.t.Helper()
	var p admin.Preview
	for page, err := range admin.Pages(&admin.Walk{Query: query}, func(q admin.MessageQuery) (*admin.MessageList, error) {
		q.Limit = 2
		return s.server.Overview().Messages(s.t.Context(), queue, q)
	}) {
		testcheck.Must(s.t, err)
		testcheck.Must(s.t, p.Add(page))
	}
	return p.Positions
}

// wantChange runs a change in pages of one message, and calls afterPage between them.
func (s *stack) wantChange(queue string, c admin.Change, afterPage func(), want admin.Tally) {
	s.t.Helper()
	for _, err := range c.Pages(func(e admin.Edit) (*admin.EditResult, error) {
		e.Limit = 1
		return s.server.Overview().EditMessages(s.t.Context(), queue, e)
	}) {
		testcheck.Must(s.t, err)
		afterPage()
	}
	if c.Tally != want {
		s.t.Errorf("%s: got %+v, want %+v", c.Action, c.Tally, want)
	}
}

func TestAChangeTouchesOnlyThePreviewedPositions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, newest := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newVirtualFleet(t, "a", "b").all[0]
			u := s.create("q", sharded("q", 2))
			for i := range 10 {
				s.call("SendMessage", object{"QueueUrl": u, "MessageBody": fmt.Sprint("m", i), "DelaySeconds": 60 * (i % 2)})
			}
			query := admin.MessageQuery{State: admin.MessageVisible, Newest: newest}
			positions := s.preview("q", query)
			s.wantEdit("q", "delete?contains=m4", admin.EditResult{Matched: 1, Changed: 1})
			testcheck.Sleep(2 * time.Minute)
			s.wantChange("q", admin.Change{Action: admin.ActionDelete, All: true}, func() {}, admin.Tally{})
			change := admin.Change{Walk: admin.Walk{Query: query}, Action: admin.ActionDelete, Positions: positions}
			s.wantChange("q", change, func() {}, admin.Tally{Changed: 4, Unchanged: 1})
			if got := slices.Sorted(slices.Values(s.takeAll(u))); !slices.Equal(got, []string{"m1", "m3", "m5", "m7", "m9"}) {
				t.Errorf("%q are left", got)
			}
			s.create("other", nil)
			w := s.adminCall(admin.Options{}, http.MethodPost, "other/messages/delete?positions="+positions[0])
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "another queue") {
				t.Errorf("the positions of another queue get status %d: %s", w.Code, w.Body)
			}
		})
	}
}

func TestARedriveKeepsTheOrderOfGroupsAcrossPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newVirtualFleet(t, "a").all[0]
		u := s.create("q.fifo", sharded("q.fifo", 1))
		target := s.create("target.fifo", sharded("target.fifo", 1))
		for _, body := range []string{"a1", "a2", "b1", "a3"} {
			s.call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "MessageGroupId": body[:1], "MessageDeduplicationId": body})
		}
		s.messages(u, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 30})
		s.wantEdit("q.fifo", "redrive?contains=a3&to=target.fifo", admin.EditResult{Matched: 1, Blocked: 1})
		change := admin.Change{Action: admin.ActionRedrive, To: "target.fifo", Positions: s.preview("q.fifo", admin.MessageQuery{})}
		s.wantChange("q.fifo", change, func() { testcheck.Sleep(time.Minute) }, admin.Tally{Changed: 1, InFlight: 1, Blocked: 2})
		s.wantChange("q.fifo", change, func() {}, admin.Tally{Changed: 3, Unchanged: 1})
		got := slices.DeleteFunc(s.takeAll(target), func(body string) bool { return body == "b1" })
		if !slices.Equal(got, []string{"a1", "a2", "a3"}) {
			t.Errorf("the target has %q", got)
		}
	})
}

func TestAMessageThatIsSetAsideBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newVirtualFleet(t, "a").all[0]
		s.create("dlq", nil)
		u := s.create("q", object{"RedrivePolicy": redrivePolicy("dlq", 5)})
		id := text(s.call("SendMessage", object{"QueueUrl": u, "MessageBody": "poison"})["MessageId"])
		s.wantEdit("q", "redrive?to=dlq&id="+id, admin.EditResult{Matched: 1, Changed: 1})
		s.wantEdit("dlq", "redrive?id="+id, admin.EditResult{Matched: 1, Changed: 1})
		s.wantFound("q", "", "poison")
	})
}

func TestARedriveDoesNotBeginOnAFullDisk(t *testing.T) {
	t.Parallel()
	s := newStack(t, func(o *gateway.Options) { o.DiskFull = func() bool { return true } })
	s.create("target", nil)
	s.call("SendMessage", object{"QueueUrl": s.create("q", nil), "MessageBody": "m"})
	w := s.adminCall(admin.Options{}, http.MethodPost, "q/messages/redrive?all=true&to=target")
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "disk is full") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
	s.wantEdit("q", "delete?all=true", admin.EditResult{Matched: 1, Changed: 1})
}

func TestARedriveDoesNotPassAMessageWithoutASource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newVirtualFleet(t, "a").all[0]
		dead := s.create("dlq.fifo", sharded("dlq.fifo", 1))
		u := s.create("q.fifo", sharded("q.fifo", 1, "RedrivePolicy", redrivePolicy("dlq.fifo", 5)))
		s.call("SendMessage", object{"QueueUrl": dead, "MessageBody": "a1", "MessageGroupId": "a", "MessageDeduplicationId": "a1"})
		for _, body := range []string{"a2", "b1"} {
			s.call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "MessageGroupId": body[:1], "MessageDeduplicationId": body})
		}
		s.wantEdit("q.fifo", "redrive?all=true&to=dlq.fifo", admin.EditResult{Matched: 2, Changed: 2})
		s.wantEdit("dlq.fifo", "redrive?all=true", admin.EditResult{Matched: 3, Changed: 1, NoSource: 1, Blocked: 1})
		if got := s.takeAll(u); !slices.Equal(got, []string{"b1"}) {
			t.Errorf("the source has %q", got)
		}
	})
}

func TestAChangeSkipsWhatLiesBetweenItsPositions(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		s.sendGrouped(s.create("q", nil), "a1", "b1", "a2")
		positions := s.preview("q", admin.MessageQuery{Group: "a"})
		s.sendGrouped("q", "a3")

		s.wantChange("q", admin.Change{Action: admin.ActionDelete, All: true}, func() {}, admin.Tally{}) // Its preview was empty.
		s.wantEdit("q", "delete?positions="+positions[0], admin.EditResult{Matched: 2, Changed: 2})
		s.wantBodies("q", "b1", "a3")
	})
}

func TestARedriveDoesNotPassAMessageInFlightOutsideItsSelection(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		jobs, dead := s.createWithDeadLetters(".fifo", 1)
		s.sendGrouped(dead, "a1")
		s.messages(dead, nil)
		testcheck.Must(s.t, s.control.Split("/local/"+dead, 0))
		s.sendGrouped(dead, "a2", "b2")

		s.wantEdit(dead, "redrive?contains=2&to="+jobs, admin.EditResult{Matched: 2, Changed: 1, Blocked: 1})
		s.wantBodies(jobs, "b2")
	})
}
