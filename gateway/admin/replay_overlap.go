package admin

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"strings"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
)

// RepeatWarnings returns a warning for each of the queue's latest replays that may have sent, or may still send, messages
// that a query selects. It omits those that precede a completed one.
// preview is the last page of the query's preview.
func RepeatWarnings(ctx context.Context, editor Editor, queue string, query MessageQuery, preview *ReplayPreview) ([]string, error) {
	list, err := editor.Replays(ctx, queue)
	if err != nil {
		return nil, err
	}

	if preview.Total > 0 && int64(len(preview.Sample)) == preview.Total { // All arrival times are known.
		query.Since = math.MaxInt64
		query.Until = 0
		for i := range preview.Sample {
			query.Since = min(query.Since, preview.Sample[i].Arrived)
			query.Until = max(query.Until, preview.Sample[i].Arrived)
		}
	}

	var warnings []string
	for _, r := range list.Replays {
		values, _ := url.ParseQuery(r.Selection) // A gateway has encoded it.
		earlier, err := ParseMessageQuery(values, time.Time{})
		if err != nil || !overlaps(&earlier, &query) || (r.Sent == 0 && r.Status != string(catalog.TaskRunning)) {
			continue
		}
		warnings = append(warnings, r.repeatWarning())
		if r.Status == string(catalog.TaskCompleted) {
			break
		}
	}
	return warnings, nil
}

func (r *Replay) repeatWarning() string {
	sent := fmt.Sprintf("%d of its matches", r.Sent)
	if r.Total > 0 {
		sent = operator.Share(r.Sent, r.Total)
	}
	return fmt.Sprintf("The replay that started at %s covers some of the same arrival times. Its status is %s, and it has sent %s to %s. "+
		"Those that it sends and that also match this selection are sent once more.",
		time.UnixMilli(r.Started).UTC().Format(time.DateTime+" MST"), strings.ToLower(r.Status), sent, r.To)
}

// overlaps reports whether a message could match two queries, as far as their times, IDs and groups tell.
func overlaps(a, b *MessageQuery) bool {
	differ := func(x, y string) bool { return x != "" && y != "" && x != y }
	before := func(x, y *MessageQuery) bool { return x.Until != 0 && x.Until < y.Since }
	return !differ(a.ID, b.ID) && !differ(a.Group, b.Group) && !before(a, b) && !before(b, a)
}
