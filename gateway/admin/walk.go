package admin

import (
	"iter"
	"strings"

	"sqsgate/gateway/operator"
)

// Walk tracks the progress of a paginated query. A caller that has stopped can continue with a Walk
// that has the same fields.
type Walk struct {
	// Query is the selection, and its PageToken is where the walk continues. Its Limit is ignored.
	Query MessageQuery
	Limit int64 // maximum number of messages across all pages; 0 = no limit
	// Pin excludes messages that arrive during the query, by lowering Query.Until to the time of the first response. It
	// has no effect if the page tokens already hold end offsets.
	Pin bool

	// Found, Scanned and Unreadable are the sums of all pages so far. Remaining estimates what is left to scan.
	Found, Scanned, Unreadable, Remaining int64
	// Done reports that the last page or Limit was reached. Query.PageToken is empty after the last page.
	Done bool
}

// Page is a response that a Walk can follow: *MessageList, *BlockedGroupList, *ReplayPreview or *EditResult.
type Page interface{ progress() progress }

type progress struct {
	found                                int
	time, scanned, unreadable, remaining int64
	next                                 string
}

func (l *MessageList) progress() progress {
	return progress{found: len(l.Messages), time: l.Time, scanned: l.Scanned, unreadable: l.Unreadable, remaining: l.Remaining, next: l.NextPageToken}
}

func (l *BlockedGroupList) progress() progress {
	return progress{found: len(l.Groups), time: l.Time, next: l.NextPageToken}
}

func (r *EditResult) progress() progress {
	return progress{found: r.Matched, time: r.Time, scanned: r.Scanned, remaining: r.Remaining, next: r.NextPageToken}
}

// Pages fetches and yields the pages that are left. It updates w before it yields each page. An error ends the sequence
// and leaves w as it was, so that the page can be retried.
func (w *Walk) Pages[P Page](fetch func(MessageQuery) (P, error)) iter.Seq2[P, error] {
	return func(yield func(P, error) bool) {
		for !w.Done {
			page, err := fetch(w.nextQuery())
			if err == nil {
				w.advance(page.progress())
			}
			if !yield(page, err) || err != nil {
				return
			}
		}
	}
}

func (w *Walk) nextQuery() MessageQuery {
	query := w.Query
	query.Limit = operator.MaxMessageLimit
	if w.Limit > 0 {
		query.Limit = int(min(max(w.Limit-w.Found, 1), operator.MaxMessageLimit))
	}
	return query
}

func (w *Walk) advance(p progress) {
	hasEnds := strings.Contains(p.next, operator.EndsSeparator)
	if w.Pin && !hasEnds && (w.Query.Until == 0 || w.Query.Until > p.time) {
		w.Query.Until = max(p.time, w.Query.Since)
	}
	w.Found += int64(p.found)
	w.Scanned += p.scanned
	w.Unreadable += p.unreadable
	w.Remaining = p.remaining
	w.Query.PageToken = p.next
	limitReached := w.Limit > 0 && w.Found >= w.Limit
	w.Done = p.next == "" || limitReached
}
