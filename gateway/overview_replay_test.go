package gateway_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/operator"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/members"
)

// previewReplay follows the pages of a preview, and returns the last one.
func (s *stack) previewReplay(queue, query string) admin.ReplayPreview {
	s.t.Helper()
	var page admin.ReplayPreview
	s.adminChange(http.MethodGet, queue+"/replay-preview?"+query, &page)
	for i := 0; i < 100 && page.NextPageToken != ""; i++ {
		s.adminChange(http.MethodGet, queue+"/replay-preview?"+query+"&page_token="+page.NextPageToken, &page)
	}
	return page
}

func wantWarnings(t *testing.T, preview admin.ReplayPreview, want ...string) {
	t.Helper()
	if !slices.EqualFunc(preview.Warnings, want, strings.Contains) {
		t.Errorf("the warnings are %q, want %q", preview.Warnings, want)
	}
}

// alternate creates a queue in which deleted and unfinished messages alternate.
func (s *stack) alternate(queue string, pairs int) (queueURL string, lost []string) {
	s.t.Helper()
	u := s.create(queue, nil)
	for i := range pairs {
		lost = append(lost, fmt.Sprint("lost", i))
		s.call("SendMessage", object{"QueueUrl": u, "MessageBody": lost[i]})
		s.call("SendMessage", object{"QueueUrl": u, "MessageBody": fmt.Sprint("backlog", i)})
	}
	s.wantEdit(queue, "delete?contains=lost", admin.EditResult{Matched: pairs, Changed: pairs})
	return u, lost
}

func TestReplaySendsOnlyWhatWasCounted(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, previewed := range []bool{true, false} {
		t.Run(fmt.Sprint("previewed ", previewed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newTaskFleet(t, "a", "b")
				doomed, s := f.all[0], f.all[1]
				u, lost := s.alternate("q", 40)
				s.create("copies", nil)
				start := "q/replays?since=10m&rate=20&to=copies"
				if previewed {
					preview := s.previewReplay("q", "since=10m&limit=3")
					wantWarnings(t, preview)
					start += "&plan=" + preview.Plan
					s.takeAll(u)
					testcheck.Sleep(11 * time.Minute) // The age no longer selects anything.
				}
				doomed.adminChange(http.MethodPost, start, new(admin.Replay))
				testcheck.Sleep(1500 * time.Millisecond)
				doomed.topics.cut()
				defer doomed.topics.mend()
				f.lose(doomed)
				s.takeAll(u)
				if r := s.awaitReplay("q"); r.Status != "COMPLETED" || r.Sent != 40 || r.Total != 40 {
					t.Errorf("the replay is %+v", r)
				}
				s.wantFound("copies", "", lost...)
				if plan := s.catalog.Tasks("q")[0].Plan; plan != "" {
					t.Errorf("the catalog keeps the plan %q", plan)
				}
			})
		})
	}
}

func TestReplayWithoutPlansSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}}).open(nil)
		f.protocols = members.Protocols{Min: uint32(format.Cursors), Max: uint32(format.Cursors)}
		s := f.withTasks("a")
		s.create("copies", nil)
		_, lost := s.alternate("q", 2)
		preview := s.previewReplay("q", "all=true")
		wantWarnings(t, preview, "Until every gateway is upgraded")
		s.adminChange(http.MethodPost, "q/replays?all=true&to=copies", new(admin.Replay))
		if r := s.awaitReplay("q"); r.Status != "COMPLETED" || r.Total != 0 || preview.Plan != "" {
			t.Errorf("the replay is %+v, after a preview with the plan %q", r, preview.Plan)
		}
		s.wantFound("copies", "", lost...)
	})
}

func TestReplayRejectsAnotherPlan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTaskFleet(t, "a").all[0]
		s.alternate("q", 1)
		s.create("other", nil)
		plan := s.previewReplay("q", "contains=lost").Plan
		for path, want := range map[string]string{
			"q/replays?all=true&plan=" + plan:          "another selection",
			"other/replays?contains=lost&plan=" + plan: "another queue",
			"q/replays?contains=lost&plan=" + plan[1:]: "plan is not valid",
			"q/replays?contains=lost&plan=":            "plan is empty",
			"q/replays?contains=lost&to=":              "to is empty",
		} {
			if w := s.adminCall(admin.Options{}, http.MethodPost, path); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s: status %d with %s, want %q", path, w.Code, w.Body, want)
			}
		}
	})
}

func TestReplayCountsWhatRetentionRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTaskFleet(t, "a").all[0]
		u := s.create("q", object{"MessageRetentionPeriod": "120"})
		s.create("copies", nil)
		s.write("/local/q", 0, "writer", numbered(0, 100, 0)...)
		s.call("PurgeQueue", object{"QueueUrl": u})
		wantWarnings(t, s.previewReplay("q", "rate=2"))
		wantWarnings(t, s.previewReplay("q", "rate=1"), "at least 2 messages per second")
		testcheck.Sleep(110500 * time.Millisecond)
		wantWarnings(t, s.previewReplay("q", "rate=1"), "ends within a minute, for 100 of the 100 messages")
		s.adminChange(http.MethodPost, "q/replays?all=true&rate=1&to=copies", new(admin.Replay))
		r := s.awaitReplay("q")
		if r.Status != "FAILED" || r.Sent != 10 || r.Total != 100 || !strings.Contains(r.Trouble, "could not send 90 of its 100 messages") {
			t.Errorf("the replay is %+v", r)
		}
		s.visit(console.Options{}).see(http.StatusOK, "/ui/queues/q/replay", "Sent 10 of 100 messages", "could not send 90")
	})
}

func TestReplayPreviewWarnsOfCopiesAndForgottenMoves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a", "b")
		u, _ := f.all[0].alternate("q", 2)
		f.all[0].adminChange(http.MethodPost, "q/replays?all=true", new(admin.Replay))
		f.all[0].awaitReplay("q")
		f.all[0].takeAll(u)
		for _, s := range f.all {
			wantWarnings(t, s.previewReplay("q", "limit=5"), "An earlier replay wrote 2 of the 6 messages")
		}
		testcheck.Must(t, f.control.Split("/local/q", 0))
		testcheck.Sleep(time.Minute)
		for _, s := range f.all {
			wantWarnings(t, s.previewReplay("q", "contains=backlog"), "For 2 of the 2 messages, the queue no longer knows")
		}

		// A plan with many gaps would otherwise skip these messages.
		plan, err := operator.ParseReplayPlan(f.all[0].previewReplay("q", "contains=backlog").Plan)
		if err != nil || !plan.Doubtful {
			t.Errorf("the plan is %+v, %v; want a doubtful one", plan, err)
		}
	})
}

func TestConsoleReplaysWhatItHasCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTaskFleet(t, "a").all[0]
		u, lost := s.alternate("q", 3)
		v := s.visit(console.Options{})
		const link = "/ui/queues/q/messages/replay"
		path := v.location(link, v.request(http.StatusFound, link, nil))
		v.see(http.StatusOK, path, "The selection has 3 messages", "Replay 3 messages")
		plan := v.attribute(path, `name="plan" value`)
		s.takeAll(u)
		v.post(path, "do", "replay", "plan", plan)
		s.awaitReplay("q")
		s.wantFound("q", "", lost...)
	})
}
