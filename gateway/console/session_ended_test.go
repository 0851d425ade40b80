package console

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// withSessions returns a form's request that has a cookie for each session.
func withSessions(form url.Values, sessions ...string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/ui/", strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for _, session := range sessions {
		r.AddCookie(&http.Cookie{Name: cookieName(r), Value: session})
	}
	return r
}

func TestSigningOutEndsOnlyThatBrowsersSessions(t *testing.T) {
	c := lockedConsole(t)
	mine := c.sessions.begin()
	underPrefix := c.sessions.begin()
	another := c.sessions.begin()

	c.ServeHTTP(httptest.NewRecorder(), withSessions(url.Values{"do": {"sign-out"}}, another)) // It lacks the CSRF token.
	c.ServeHTTP(httptest.NewRecorder(), withSessions(url.Values{"do": {"sign-out"}, "csrf": {c.sessions.csrfToken(mine)}}, mine, underPrefix))

	for session, want := range map[string]bool{mine: false, underPrefix: false, another: true, c.sessions.begin(): true} {
		if _, err := c.sessions.check(withSessions(nil, session)); (err == nil) != want {
			t.Errorf("the session %s returns %v, want success: %v", session, err, want)
		}
	}
}

func TestEndedSessionsAreBoundedAndStayEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSessions(adminToken)
		var ended []string
		var recent string
		for i := range 2*maxEndedSessions + 1 {
			if i == maxEndedSessions+1 {
				recent = s.begin()
			}
			ended = append(ended, s.begin())
			s.end(withSessions(nil, ended[i]))
			testcheck.Sleep(time.Second)
		}

		if got := len(s.ended.expiries); got != maxEndedSessions {
			t.Errorf("%d sessions are remembered, want %d", got, maxEndedSessions)
		}
		for i, session := range ended {
			if _, ok := s.verify(session); ok {
				t.Fatalf("session %d is valid after its end", i)
			}
		}
		if _, ok := s.verify(recent); !ok {
			t.Error("a session that began after the forgotten ones has ended too")
		}
	})
}
