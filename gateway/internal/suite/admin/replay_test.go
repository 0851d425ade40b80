package admin_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func wantWarnings(t *testing.T, preview admin.ReplayPreview, want ...string) {
	t.Helper()
	if !slices.EqualFunc(preview.Warnings, want, strings.Contains) {
		t.Errorf("the warnings are %q, want %q", preview.Warnings, want)
	}
}

// alternate creates a queue in which deleted and unfinished messages alternate.
func alternate(s *teststack.Stack, queue string, pairs int) (queueURL string, lost []string) {
	s.T.Helper()
	u := s.CreateQueue(queue, nil)
	for i := range pairs {
		lost = append(lost, fmt.Sprint("lost", i))
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": lost[i]})
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": fmt.Sprint("backlog", i)})
	}
	s.WantEdit(queue, "delete?contains=lost", admin.EditResult{Matched: pairs, Changed: pairs})
	return u, lost
}

func TestReplaySendsOnlyWhatWasCounted(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, previewed := range []bool{true, false} {
		t.Run(fmt.Sprint("previewed ", previewed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a", "b")
				doomed, s := f.All[0], f.All[1]
				u, lost := alternate(s.Stack, "q", 40)
				s.CreateQueue("copies", nil)
				start := "q/replays?since=10m&rate=20&to=copies"
				if previewed {
					preview := s.PreviewReplay("q", "since=10m&limit=3")
					wantWarnings(t, preview)
					start += "&plan=" + preview.Plan
					s.DrainNow(u)
					testcheck.Sleep(11 * time.Minute) // The age no longer selects anything.
				}
				doomed.AdminCall(http.MethodPost, start, new(admin.Replay))
				testcheck.Sleep(1500 * time.Millisecond)
				doomed.YDBLink.Cut()
				defer doomed.YDBLink.Mend()
				f.Kill(doomed)
				s.DrainNow(u)
				if r := s.AwaitReplay("q"); r.Status != "COMPLETED" || r.Sent != 40 || r.Total != 40 {
					t.Errorf("the replay is %+v", r)
				}
				s.WantFound("copies", "", lost...)
				if plan := s.Catalog.Tasks("q")[0].Plan; plan != "" {
					t.Errorf("the catalog keeps the plan %q", plan)
				}
			})
		})
	}
}

func TestReplayRejectsAnotherPlan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
		alternate(s.Stack, "q", 1)
		s.CreateQueue("other", nil)
		plan := s.PreviewReplay("q", "contains=lost").Plan
		for path, want := range map[string]string{
			"q/replays?all=true&plan=" + plan:          "another selection",
			"other/replays?contains=lost&plan=" + plan: "another queue",
			"q/replays?contains=lost&plan=" + plan[1:]: "plan is not valid",
			"q/replays?contains=lost&plan=":            "plan is empty",
			"q/replays?contains=lost&to=":              "to is empty",
		} {
			if w := s.AdminDo(admin.Options{}, http.MethodPost, path); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s: status %d with %s, want %q", path, w.Code, w.Body, want)
			}
		}
	})
}

func TestReplayCountsWhatRetentionRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
		u := s.CreateQueue("q", object{"MessageRetentionPeriod": "120"})
		s.CreateQueue("copies", nil)
		s.WriteRecords("/local/q", 0, "writer", teststack.NumberedRecords(0, 100, 0)...)
		s.Call("PurgeQueue", object{"QueueUrl": u})
		wantWarnings(t, s.PreviewReplay("q", "rate=2"))
		wantWarnings(t, s.PreviewReplay("q", "rate=1"), "at least 2 messages per second")
		testcheck.Sleep(110500 * time.Millisecond)
		wantWarnings(t, s.PreviewReplay("q", "rate=1"), "ends within a minute, for 100 of the 100 messages")
		s.AdminCall(http.MethodPost, "q/replays?all=true&rate=1&to=copies", new(admin.Replay))
		r := s.AwaitReplay("q")
		if r.Status != "FAILED" || r.Sent != 10 || r.Total != 100 || !strings.Contains(r.LastError, "could not send 90 of its 100 messages") {
			t.Errorf("the replay is %+v", r)
		}
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q/replay", "Sent 10 of 100 messages", "could not send 90")
	})
}

func TestReplayPreviewWarnsOfCopiesAndForgottenMoves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a", "b")
		u, _ := alternate(f.All[0].Stack, "q", 2)
		f.All[0].AdminCall(http.MethodPost, "q/replays?all=true", new(admin.Replay))
		f.All[0].AwaitReplay("q")
		f.All[0].DrainNow(u)
		for _, s := range f.All {
			wantWarnings(t, s.PreviewReplay("q", "limit=5"), "An earlier replay wrote 2 of the 6 messages", "are sent once more")
		}
		testcheck.Must(t, f.Control.Split("/local/q", 0))
		testcheck.Sleep(time.Minute)
		for _, s := range f.All {
			wantWarnings(t, s.PreviewReplay("q", "contains=backlog"), "For 2 of the 2 messages, the queue no longer knows", "are sent once more")
		}

		// A plan with many gaps would otherwise skip these messages.
		plan, err := operator.ParseReplayPlan(f.All[0].PreviewReplay("q", "contains=backlog").Plan)
		if err != nil || !plan.Doubtful {
			t.Errorf("the plan is %+v, %v; want a doubtful one", plan, err)
		}
	})
}

func TestConsoleReplaysWhatItHasCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
		u, lost := alternate(s.Stack, "q", 3)
		v := s.OpenConsole(console.Options{})
		const link = "/ui/queues/q/messages/replay"
		path := v.Location(link, v.Request(http.StatusFound, link, nil))
		v.WantPage(http.StatusOK, path, "The selection has 3 messages", "Replay 3 messages")
		plan := v.Attribute(path, `name="plan" value`)
		s.DrainNow(u)
		v.Post(path, "do", "replay", "plan", plan)
		s.AwaitReplay("q")
		s.WantFound("q", "", lost...)
	})
}

// Deleted messages alternate with matching ones that are still in the queue, too often for a plan to tell them apart.
func TestReplayRefusesASelectionThatItCannotRecord(t *testing.T) {
	t.Parallel()
	teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.CreateQueue("copies", nil)
		addPairs := func(pairs int) {
			pair := []codec.Record{teststack.TextRecord("lost"), teststack.TextRecord("backlog")}
			s.WriteRecords("/local/q", 0, "", slices.Repeat(pair, pairs)...)
			s.WantEdit("q", "delete?contains=lost&limit=1000", admin.EditResult{Matched: pairs, Changed: pairs})
		}
		addPairs(operator.MaxPlanGaps + 1)
		exact := s.PreviewReplay("q", "all=true")
		wantWarnings(t, exact)
		addPairs(1)

		var page admin.ReplayPreview
		s.AdminGet("q/replay-preview?all=true", http.StatusOK, &page)
		inexact, err := operator.ParseReplayPlan(exact.Plan) // as an earlier release could return it
		testcheck.Must(t, err)
		inexact.Unbound = 1
		for path, method := range map[string]string{
			"q/replay-preview?all=true&page_token=" + page.NextPageToken: http.MethodGet,
			"q/replays?all=true&to=copies&plan=" + inexact.String():      http.MethodPost,
		} {
			if w := s.AdminDo(admin.Options{}, method, path); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "shorter periods") {
				t.Errorf("%s %.30s: status %d with %.200s, want a refusal", method, path, w.Code, w.Body)
			}
		}

		s.AdminCall(http.MethodPost, "q/replays?all=true&to=copies", new(admin.Replay))
		if r := s.AwaitReplay("q"); r.Status != "FAILED" || r.Sent != 0 || !strings.Contains(r.LastError, "shorter periods") {
			t.Errorf("the replay without a preview is %+v, want it to fail before it sends", r)
		}
	})
}

func TestReplayPreviewCountsUnreadableBodies(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		queue := s.CreateQueue("q", nil)
		opaque := codec.Record{Codec: 10_001, Data: []byte("opaque")}
		hits := slices.Repeat([]codec.Record{teststack.TextRecord("hit")}, 1100) // The preview takes two steps.
		s.WriteRecords("/local/q", 0, "writer", slices.Concat([]codec.Record{opaque}, hits, []codec.Record{opaque})...)
		s.Call("PurgeQueue", object{"QueueUrl": queue})

		v := s.OpenConsole(console.Options{})
		text := teststack.PageText(steps(v, v.RedirectOf("/ui/queues/q/messages/replay?contains=hit")))
		if want := "The search could not read the body of 2 messages"; !strings.Contains(text, want) {
			t.Errorf("the preview does not say %q: %s", want, text)
		}
	})
}
