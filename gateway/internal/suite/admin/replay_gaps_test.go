package admin_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/operator"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

// An old message holds back the committed offset. A filter selects every second message after it, and the gaps between
// those hold the given messages. Those that are "done" are deleted.
func TestReplayMergesOnlyGapsWithoutAMatchingMessage(t *testing.T) {
	t.Parallel()
	const limit = operator.MaxPlanGaps
	gaps := func(body string, count int) []string { return slices.Repeat([]string{body}, count) }
	for name, tt := range map[string]struct {
		gaps    []string
		refused bool
	}{
		"deleted":                    {gaps("other done", limit+200), false},
		"pending":                    {gaps("other", limit+200), false},
		"the first ones match":       {append(gaps("wanted", limit), gaps("other done", 200)...), false},
		"the last ones match":        {append(gaps("other done", 200), gaps("wanted", limit)...), false},
		"more match than can remain": {append(gaps("other done", 200), gaps("wanted", limit+1)...), true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue("q", nil)
				s.CreateQueue("copies", nil)
				records := []codec.Record{teststack.TextRecord("wanted, but slow"), teststack.TextRecord("wanted done")}
				selected := len(tt.gaps) + 1
				done := selected
				for _, body := range tt.gaps {
					records = append(records, teststack.TextRecord(body), teststack.TextRecord("wanted done"))
					done += strings.Count(body, "done")
				}
				s.WriteRecords("/local/q", 0, "", records...)
				s.WantEdit("q", "delete?contains=done&limit=1000", admin.EditResult{Matched: done, Changed: done})

				start := "q/replays?contains=wanted&to=copies"
				if !tt.refused {
					start += "&plan=" + s.PreviewReplay("q", "contains=wanted").Plan
					pending := len(records) - done
					s.WantEdit("q", "delete?all=true&limit=1000", admin.EditResult{Matched: pending, Changed: pending})
				}
				s.AdminCall(http.MethodPost, start, new(admin.Replay))
				r := s.AwaitReplay("q")
				if tt.refused {
					if r.Status != "FAILED" || r.Sent != 0 || !strings.Contains(r.Trouble, "shorter periods") {
						t.Errorf("the replay is %+v, want it to fail before it sends", r)
					}
					return
				}
				if r.Status != "COMPLETED" || r.Sent != int64(selected) {
					t.Errorf("the replay is %+v, want it to send %d messages", r, selected)
				}
				s.WantEdit("copies", "delete?contains=wanted+done&limit=1000", admin.EditResult{Matched: selected, Changed: selected})
			})
		})
	}
}
