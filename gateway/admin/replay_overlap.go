package admin

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"time"
)

// RepeatWarnings returns a warning if one of the queue's latest replays may have sent messages that a query selects.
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

	for _, r := range list.Replays {
		values, _ := url.ParseQuery(r.Selection) // A gateway has encoded it.
		earlier, err := ParseMessageQuery(values, time.Time{})
		if err == nil && r.Sent > 0 && overlaps(&earlier, &query) {
			return []string{fmt.Sprintf("The replay that started at %s covered some of the same arrival times, and has sent its matches to %s. "+
				"Messages that match both selections are sent once more.", time.UnixMilli(r.Started).UTC().Format(time.DateTime+" MST"), r.To)}, nil
		}
	}
	return nil, nil
}

// overlaps reports whether a message could match two queries, as far as their times, IDs and groups tell.
func overlaps(a, b *MessageQuery) bool {
	differ := func(x, y string) bool { return x != "" && y != "" && x != y }
	before := func(x, y *MessageQuery) bool { return x.Until != 0 && x.Until < y.Since }
	return !differ(a.ID, b.ID) && !differ(a.Group, b.Group) && !before(a, b) && !before(b, a)
}
