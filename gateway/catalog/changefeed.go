package catalog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Table"

	"sqsgate/internal/ydb"
)

// tablesPerScan bounds how many tables one scan describes. A listing does not show changefeeds,
// so each table costs a call.
const tablesPerScan = 100

// isChangefeed reports whether the topic belongs to a table. It is false if the gateway may not
// describe the topic's parent.
func (s server) isChangefeed(ctx context.Context, topic string) (bool, error) {
	parent, err := s.parentType(ctx, topic)
	return parent == Ydb_Scheme.Entry_TABLE, err
}

// parentType returns the type of the topic's parent. It is unspecified if the parent is missing or private.
func (s server) parentType(ctx context.Context, topic string) (Ydb_Scheme.Entry_Type, error) {
	parent := path.Dir(topic)
	if parent == s.database {
		return Ydb_Scheme.Entry_DATABASE, nil
	}
	self, err := s.describePath(ctx, parent)
	return self.GetType(), err
}

// changefeeds returns the paths of a table's changefeeds. It requires Options.Tables.
func (s server) changefeeds(ctx context.Context, table string) ([]string, error) {
	var result Ydb_Table.DescribeTableResult
	err := withRetry(ctx, func() error {
		// YDB needs no session for this call (ydb/core/grpc_services/rpc_describe_table.cpp).
		resp, err := s.tables.DescribeTable(ctx, &Ydb_Table.DescribeTableRequest{Path: table})
		return ydb.Operation(resp.GetOperation(), err, &result)
	})
	if err != nil {
		return nil, fmt.Errorf("describing table %s: %w", table, err)
	}
	var feeds []string
	for _, feed := range result.GetChangefeeds() {
		feeds = append(feeds, path.Join(table, feed.GetName()))
	}
	return feeds, nil
}

// mayHaveChangefeed reports whether an existing table has the changefeed. It returns true if that
// cannot be determined.
func (s server) mayHaveChangefeed(ctx context.Context, feed string) (bool, error) {
	if s.tables == nil {
		return true, nil
	}
	feeds, err := s.changefeeds(ctx, path.Dir(feed))
	if ydb.Missing(err) || ydb.Denied(err) {
		return true, nil
	}
	return slices.Contains(feeds, feed), err
}

// table is what the scanner knows about a table.
type table struct {
	feeds     []string
	described int // the last scan that described it; 0 = none
	listed    int // the last scan whose listing showed it
}

// noteTable registers a table that a listing shows, and reports whether it has changefeeds.
func (w *scanner) noteTable(p string) bool {
	if w.c.server.tables == nil {
		return false
	}
	t := w.tables[p]
	t.listed = w.scans
	w.tables[p] = t
	return len(t.feeds) > 0
}

// addChangefeeds describes the tables that have waited longest, and adds the changefeeds of all
// known tables to topics.
func (w *scanner) addChangefeeds(ctx context.Context, topics map[string]string) (failed []error) {
	due := slices.SortedFunc(maps.Keys(w.tables), func(a, b string) int {
		return cmp.Or(cmp.Compare(w.tables[a].described, w.tables[b].described), cmp.Compare(a, b))
	})
	// The rest of the scan must get its turn even if tables do not respond.
	ctx, cancel := context.WithTimeout(ctx, scanTimeout/4)
	defer cancel()
	for _, p := range due[:min(len(due), tablesPerScan)] {
		t := w.tables[p]
		feeds, err := w.c.server.changefeeds(ctx, p)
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
			topics[feed] = "" // a table's description lacks the identity of its changefeeds
		}
	}
	return failed
}
