package console

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
)

// stepTime is how long one request keeps asking for further pages of a search or a bulk action. countTime limits the
// count of the messages that a question or a warning is about.
const stepTime, countTime = time.Second, 3 * time.Second

// step limits how much of a long search or bulk action one HTTP request performs.
type step struct {
	began time.Time
	first bool
}

// isOver reports whether this request has done enough work. The first request is short, so that the user soon sees
// the progress.
func (s step) isOver(w *admin.Walk) bool {
	if s.first && w.Scanned >= operator.MaxMessageLimit {
		return true
	}
	return time.Since(s.began) >= stepTime
}

// search holds the results of one HTTP request of a message search. The server keeps no state between requests: the
// browser continues the search by following the link in More.
type search struct {
	// The counts include the search's earlier requests.
	admin.Walk
	Messages []message // found by this request
	Reach    int64     // as in admin.MessageList
	More     string    // "" if the search has ended
}

// parseQuery returns the message filter and the page token from a request's URL.
func (c *Console) parseQuery(r *http.Request) (admin.MessageQuery, error) {
	ctx, cancel := context.WithTimeout(r.Context(), viewTimeout)
	defer cancel()
	if _, err := c.opts.Catalog.AwaitClock(ctx); err != nil {
		return admin.MessageQuery{}, unavailable(err)
	}

	query, err := admin.ParseMessageQuery(r.URL.Query(), c.opts.Catalog.ServerTime().UTC())
	query.PageToken = r.URL.Query().Get("after")
	return query, err
}

type pageSource func(admin.MessageQuery) (*admin.MessageList, error)

// messagesOf returns a function that lists the messages of the queue named in the URL.
func (c *Console) messagesOf(ctx context.Context, r *http.Request) pageSource {
	return func(query admin.MessageQuery) (*admin.MessageList, error) {
		return c.opts.Gateway.Messages(ctx, queueName(r), query)
	}
}

// countMessages returns how many selected messages of a queue meet a condition, as in "3 messages", or "" for none. It returns
// ifUnknown if the search ends early without finding one.
func (c *Console) countMessages(ctx context.Context, queue string, query admin.MessageQuery, ifUnknown string, meets func(*admin.MessageList, *operator.Message) bool) string {
	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()
	query.BodyLimit = 1
	w := &admin.Walk{Query: query}
	var n int64
	list := func(query admin.MessageQuery) (*admin.MessageList, error) {
		return c.opts.Gateway.Messages(ctx, queue, query)
	}
	for page, err := range w.Pages(list) {
		for i := 0; err == nil && i < len(page.Messages); i++ {
			if meets(page, &page.Messages[i]) {
				n++
			}
		}
	}
	switch {
	case n > 0 && w.Done:
		return formatMessages(n)
	case n > 0:
		return "At least " + formatMessages(n)
	case w.Done:
		return ""
	}
	return ifUnknown
}

// search starts or continues a message search, which can span several HTTP requests. Across all of them, it returns at
// most the given number of matches, and only counts the rest.
func (c *Console) search(r *http.Request, w admin.Walk, shown int64, source pageSource) (*search, error) {
	s := &search{Walk: w}
	queue := queueName(r)
	read, _ := fmt.Sscan(r.URL.Query().Get("progress"), &s.Found, &s.Scanned, &s.Unreadable) // Empty in the first request.
	current := step{began: time.Now(), first: read == 0}
	for page, err := range s.Pages(source) {
		if err != nil {
			return nil, err
		}
		earlier := s.Found - int64(len(page.Messages))
		room := min(max(shown-earlier, 0), int64(len(page.Messages)))
		for _, m := range page.Messages[:room] {
			s.Messages = append(s.Messages, newMessage(queue, m, &s.Query))
		}
		s.Reach = max(s.Reach, page.Reach)
		if current.isOver(&s.Walk) {
			break
		}
	}
	if !s.Done {
		s.More = with(r.URL, "after", s.Query.PageToken, "progress", fmt.Sprint(s.Found, s.Scanned, s.Unreadable))
	}
	c.recordPeek(r, &w.Query, len(s.Messages))
	return s, nil
}
