package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"sqsgate/gateway/admin"
)

// stepTime is how long one request keeps asking for further pages of a search or a change. The first
// step has only one page, so that the user soon sees the progress.
const stepTime = time.Second

// search is one step of a search for messages. The server keeps no state: the browser requests the
// link More for the next step, and cancels the search by not doing so.
type search struct {
	Query    admin.MessageQuery
	Messages []message // of this step
	// Found and Scanned include the earlier steps. Remaining estimates what is left to scan.
	Found, Scanned, Remaining int64
	Reach                     int64  // as in admin.MessageList
	More                      string // "" if the search has ended
}

// parseQuery returns the selection in a request's URL, and the position in it.
func parseQuery(r *http.Request) (admin.MessageQuery, error) {
	values := r.URL.Query()
	for name, list := range values { // A form sends its empty fields too.
		values[name] = slices.DeleteFunc(list, func(value string) bool { return value == "" })
	}
	query, err := admin.ParseMessageQuery(values, time.Now().UTC())
	query.PageToken = r.URL.Query().Get("after")
	return query, err
}

// search runs a step of a search that ends after most matches, and keeps the first shown of them.
func (c *Console) search(ctx context.Context, r *http.Request, query admin.MessageQuery, shown, most int64) (*search, error) {
	s := &search{Query: query}
	queue := queueName(r)
	read, _ := fmt.Sscan(r.URL.Query().Get("progress"), &s.Found, &s.Scanned) // The first step has none.
	for began := time.Now(); ; {
		s.Query.Limit = int(min(max(most-s.Found, 1), admin.MaxMessageLimit))
		page, err := c.opts.Gateway.Messages(ctx, queue, s.Query)
		if err != nil {
			return nil, err
		}
		for _, m := range page.Messages {
			s.Found++
			if s.Found <= shown {
				s.Messages = append(s.Messages, message{Message: m, Queue: queue, Shown: showBody(&m.Body)})
			}
		}
		s.Scanned += page.Scanned
		s.Remaining = page.Remaining
		s.Reach = max(s.Reach, page.Reach)
		s.Query.PageToken = page.NextPageToken
		if s.Query.PageToken == "" || s.Found >= most {
			break
		}
		if read == 0 || time.Since(began) >= stepTime {
			s.More = with(r.URL, "after", s.Query.PageToken, "progress", fmt.Sprint(s.Found, s.Scanned))
			break
		}
	}
	c.opts.Audit.Record(c.event(r, "PeekMessages", queue))
	return s, nil
}
