package admin_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// An old message holds back the committed offset. A filter selects every second message after it, and the gaps between
// those hold the given messages. Those that are "done" are deleted. Each of two partitions gets half of the gaps.
func TestReplayMergesOnlyGapsWithoutAMatchingMessage(t *testing.T) {
	t.Parallel()
	const limit = operator.MaxPlanGaps
	gaps := func(body string, count int) []string { return slices.Repeat([]string{body}, count) }
	wide := strings.Repeat("other,", 20_100) // more than one search reads
	for name, tt := range map[string]struct {
		gaps    []string
		refused bool
	}{
		"deleted":                       {gaps("other done", limit+200), false},
		"pending":                       {gaps("other", limit+200), false},
		"the first ones match":          {append(gaps("wanted", limit), gaps("other done", 200)...), false},
		"the last ones match":           {append(gaps("other done", 200), gaps("wanted", limit)...), false},
		"a wide one is needed":          {slices.Concat(gaps("wanted", limit), []string{wide + "other"}), false},
		"a wide one matches at its end": {slices.Concat(gaps("wanted", limit), []string{wide + "wanted", "other"}), true},
		"more match than can remain":    {append(gaps("other done", 200), gaps("wanted", limit+1)...), true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue("q", object{"YdbMinActivePartitions": "2"})
				s.CreateQueue("copies", nil)
				var selected, done int
				for partition, half := range [][]string{tt.gaps[:len(tt.gaps)/2], tt.gaps[len(tt.gaps)/2:]} {
					bodies := "wanted but slow,wanted done," + strings.Join(half, ",wanted done,") + ",wanted done"
					var records []codec.Record
					for body := range strings.SplitSeq(bodies, ",") {
						records = append(records, teststack.TextRecord(body))
					}
					s.WriteRecords("/local/q", int64(partition), "", records...)
					selected += strings.Count(bodies, "wanted done")
					done += strings.Count(bodies, "done")
				}
				s.WantEdit("q", "delete?contains=done&limit=1000", admin.EditResult{Matched: done, Changed: done})

				start := "q/replays?contains=wanted&to=copies"
				if !tt.refused {
					start += "&plan=" + s.PreviewReplay("q", "contains=wanted").Plan
					pending := 2 + strings.Count(strings.Join(tt.gaps, ","), "wanted")
					s.WantEdit("q", "delete?contains=wanted&limit=1000", admin.EditResult{Matched: pending, Changed: pending})
				}
				s.AdminCall(http.MethodPost, start, new(admin.Replay))
				r := s.AwaitReplay("q")
				if tt.refused {
					if r.Status != "FAILED" || r.Sent != 0 || !strings.Contains(r.LastError, "shorter periods") {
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
