package catalog

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"sqsgate/internal/ydb"
)

// tablesPerScan bounds how many tables one scan describes. A directory listing does not show changefeeds, so each
// table costs a call.
const tablesPerScan = 100

type table struct {
	feeds     []string
	described int // the last scan that described the table; 0 = none
	listed    int // the last scan whose listing showed the table
}

// noteTable registers a table that a listing shows, and reports whether it has changefeeds.
func (w *scanner) noteTable(p string) bool {
	if !w.findsChangefeeds {
		return false
	}
	t := w.tables[p]
	t.listed = w.scans
	w.tables[p] = t
	return len(t.feeds) > 0
}

// addChangefeeds describes the tables that were described least recently, and adds the changefeeds of all
// known tables to topics.
func (w *scanner) addChangefeeds(ctx context.Context, topics map[string]string) (failed []error) {
	due := slices.SortedFunc(maps.Keys(w.tables), func(a, b string) int {
		return cmp.Or(cmp.Compare(w.tables[a].described, w.tables[b].described), cmp.Compare(a, b))
	})
	// The rest of the scan must still run even if tables do not respond.
	ctx, cancel := context.WithTimeout(ctx, scanTimeout/4)
	defer cancel()
	for _, p := range due[:min(len(due), tablesPerScan)] {
		t := w.tables[p]
		feeds, err := w.server.Changefeeds(ctx, p)
		if err == nil || ydb.Missing(err) || ydb.Denied(err) { // other applications' tables may be private
			t.feeds = feeds
		} else {
			failed = append(failed, err)
		}
		t.described = w.scans
		w.tables[p] = t
		if ydb.Missing(err) && t.listed < w.scans {
			delete(w.tables, p)
		}
		if ctx.Err() != nil {
			break
		}
	}
	for _, t := range w.tables {
		for _, feed := range t.feeds {
			topics[feed] = "" // DescribeTable does not report a changefeed's ydb.TopicID
		}
	}
	return failed
}
