package ui

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// browseWithRepeatedPost returns a browser whose first POST arrives twice, and gets only the second response. A browser
// does that by itself if a connection closes early.
func browseWithRepeatedPost(t *testing.T, s *server) *browser {
	var current atomic.Pointer[server]
	current.Store(s)
	forward := forwardTo(&current)

	var repeated atomic.Bool
	b := newBrowser(t, "http://127.0.0.1"+listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && !repeated.Swap(true) {
			body, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			first := r.Clone(r.Context())
			first.Body = io.NopCloser(bytes.NewReader(body))
			forward.ServeHTTP(httptest.NewRecorder(), first)
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		forward.ServeHTTP(w, r)
	})))
	b.allow("409")
	return b
}

func TestRepeatedPostSendsOneMessage(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	b := browseWithRepeatedPost(t, s)
	b.open(200, "/ui/queues/q")
	b.click("[data-dialog=send]")
	b.fill("#send", "body", "once")
	b.click("#send .primary")
	b.see("#send", "the outcome of the last request is unknown")
	s.has("q", `"ApproximateNumberOfMessages":"1"`)
}

func TestRepeatedPostKeepsTheCountTrue(t *testing.T) {
	t.Parallel()
	s := serve(t, storage(t)...)
	s.create("q", nil)
	s.fill("q", 300)
	b := browseWithRepeatedPost(t, s)
	b.open(200, "/ui/queues/q/messages/delete?contains=ORD")
	b.see("#change button", "Delete 300 messages")
	b.click("#change button")
	b.see("#change", "You can safely continue.")

	b.click("#change button")
	b.see(".note[role=status]", "An interrupted request, or somebody else, had already changed 300 messages.")
}
