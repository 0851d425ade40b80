package teststack

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
)

// AdminDo sends a request that may fail to an admin port on loopback. The path is relative to /api/queues/.
func (s *Stack) AdminDo(o admin.Options, method, path string) *httptest.ResponseRecorder {
	s.T.Helper()
	o.Local = true
	return s.serveAdmin(o, method, "/api/queues/"+path)
}

// AdminCall is like [Stack.AdminDo] for a request that must succeed, and decodes the response.
func (s *Stack) AdminCall(method, path string, into any) {
	s.T.Helper()
	s.decodeAdmin(s.AdminDo(admin.Options{}, method, path), path, http.StatusOK, into)
}

// AdminGet gets a path as [Stack.AdminDo] does, checks the status, and returns the body.
// It also decodes the body, unless into is nil.
func (s *Stack) AdminGet(path string, status int, into any) string {
	s.T.Helper()
	return s.decodeAdmin(s.AdminDo(admin.Options{}, http.MethodGet, path), path, status, into)
}

// AdminGetRemote is like [Stack.AdminGet] for an absolute path on an admin port that is not confined to loopback.
func (s *Stack) AdminGetRemote(path string, status int, into any) string {
	s.T.Helper()
	return s.decodeAdmin(s.serveAdmin(admin.Options{}, http.MethodGet, path), path, status, into)
}

func (s *Stack) serveAdmin(o admin.Options, method, path string) *httptest.ResponseRecorder {
	s.T.Helper()
	o.API = s.Server.Overview()
	h := admin.New(o)

	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(method, "http://localhost"+path, nil))
	return w
}

func (s *Stack) decodeAdmin(w *httptest.ResponseRecorder, path string, status int, into any) string {
	s.T.Helper()
	if contentType := w.Header().Get("Content-Type"); w.Code != status || contentType != "application/json" {
		s.T.Fatalf("%s: status %d with %s, want %d with JSON: %.500s", path, w.Code, contentType, status, w.Body)
	}

	if into != nil {
		testcheck.Must(s.T, json.Unmarshal(w.Body.Bytes(), into))
	}
	return w.Body.String()
}

// DescribeQueue returns what the admin API reports about a queue.
func (s *Stack) DescribeQueue(name string) (q admin.Queue) {
	s.T.Helper()
	s.AdminGetRemote("/api/queues/"+name, http.StatusOK, &q)
	return q
}

// WantWarning checks that a queue has one warning with all the given parts, or no warning if there are no parts.
func (s *Stack) WantWarning(name string, parts ...string) (warning string) {
	s.T.Helper()
	warnings := s.DescribeQueue(name).Warnings
	if len(warnings) != min(len(parts), 1) {
		s.T.Fatalf("%s has the warnings %q, want %q", name, warnings, parts)
	}

	for _, part := range parts {
		warning = warnings[0]
		if !strings.Contains(warning, part) {
			s.T.Errorf("the warning of %s lacks %q: %s", name, part, warning)
		}
	}
	return warning
}

// PeekMessages gets one page of messages from a path such as "orders/messages?limit=2".
func (s *Stack) PeekMessages(path string) (page admin.MessageList) {
	s.T.Helper()
	s.AdminGet(path, http.StatusOK, &page)
	return page
}

// Search follows the pages of a query, and returns the bodies and how many messages were read.
func (s *Stack) Search(queue, query string) (bodies []string, scanned int64) {
	s.T.Helper()
	token := ""
	for range 1000 {
		page := s.PeekMessages(queue + "/messages?" + query + "&page_token=" + token)
		for _, m := range page.Messages {
			bodies = append(bodies, m.Body.Text)
		}
		scanned += page.Scanned
		token = page.NextPageToken
		if token == "" {
			return bodies, scanned
		}
	}

	s.T.Fatalf("the search %s does not end", query)
	return nil, 0
}

// WantFound checks the bodies that [Stack.Search] returns.
func (s *Stack) WantFound(queue, query string, want ...string) {
	s.T.Helper()
	if got, _ := s.Search(queue, query); !slices.Equal(got, want) {
		s.T.Errorf("%s at %s: (-want +got):\n%s", query, queue, cmp.Diff(want, got))
	}
}

// PreviewPositions returns the positions of a selection, in pages of two messages.
func (s *Stack) PreviewPositions(queue string, query admin.MessageQuery) []string {
	s.T.Helper()
	var p admin.Preview
	fetch := func(q admin.MessageQuery) (*admin.MessageList, error) {
		q.Limit = 2
		return s.Server.Overview().Messages(s.T.Context(), queue, q)
	}
	walk := admin.Walk{Query: query}
	for page, err := range walk.Pages(fetch) {
		testcheck.Must(s.T, err)
		testcheck.Must(s.T, p.Add(page))
	}
	return p.Positions
}

// WantEdit applies an action with its query, such as "delete?all=true", to all pages, and checks the sums of their counts.
func (s *Stack) WantEdit(queue, action string, want admin.EditResult) {
	s.T.Helper()
	var got, page admin.EditResult
	for i := 0; i == 0 || i < 1000 && page.NextPageToken != ""; i++ {
		s.AdminCall(http.MethodPost, queue+"/messages/"+action+"&page_token="+page.NextPageToken+"&skipped_groups="+page.SkippedGroups, &page)
		got.Blocked += page.Blocked
		got.Gone += page.Gone
		got.Matched += page.Matched
		got.Changed += page.Changed
		got.InFlight += page.InFlight
		got.NoSource += page.NoSource
	}

	if got != want {
		s.T.Errorf("%s: got %+v, want %+v", action, got, want)
	}
}

// WantChange runs a change in pages of one message, and calls afterPage between them.
func (s *Stack) WantChange(queue string, c admin.Change, afterPage func(), want admin.Tally) {
	s.T.Helper()
	for _, err := range c.Pages(func(e admin.Edit) (*admin.EditResult, error) {
		e.Limit = 1
		return s.Server.Overview().EditMessages(s.T.Context(), queue, e)
	}) {
		testcheck.Must(s.T, err)
		afterPage()
	}

	if c.Tally != want {
		s.T.Errorf("%s: got %+v, want %+v", c.Action, c.Tally, want)
	}
}

// PreviewReplay follows the pages of a preview, and returns the last one.
func (s *Stack) PreviewReplay(queue, query string) admin.ReplayPreview {
	s.T.Helper()
	var page admin.ReplayPreview
	s.AdminCall(http.MethodGet, queue+"/replay-preview?"+query, &page)
	for i := 0; i < 100 && page.NextPageToken != ""; i++ {
		s.AdminCall(http.MethodGet, queue+"/replay-preview?"+query+"&page_token="+page.NextPageToken, &page)
	}
	return page
}

// AwaitReplay returns the latest replay of a queue once it has ended.
func (s *Stack) AwaitReplay(queue string) admin.Replay {
	s.T.Helper()
	var list admin.ReplayList
	for range 300 {
		testcheck.Sleep(time.Second)
		s.AdminGet(queue+"/replays", http.StatusOK, &list)
		if list.Replays[0].Status != "RUNNING" && list.Replays[0].Status != "CANCELLING" {
			break
		}
	}
	return list.Replays[0]
}
