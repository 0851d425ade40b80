package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
)

// Every way to present the admin token counts against one limit.
func TestConsoleAttemptsAreLimited(t *testing.T) {
	t.Parallel()
	p := startProcess(t, "--data-dir", t.TempDir(), "--admin-token", "0123456789abcdef")
	guesses := []struct{ method, path, header, value, body string }{
		{http.MethodPost, "/ui/sign-in", "Content-Type", "application/x-www-form-urlencoded", "token=wrong"},
		{http.MethodGet, "/ui/", "Authorization", "Bearer wrong", ""},
		{http.MethodGet, "/ui/", "Cookie", "sqsgate-session=a.1.forged", ""},
		{http.MethodGet, "/api/queues", "Authorization", "Bearer wrong", ""},
	}
	synctest.Test(t, func(t *testing.T) {
		for i := range 10 + len(guesses) {
			g, want := guesses[i%len(guesses)], http.StatusUnauthorized
			if i >= 10 {
				want = http.StatusTooManyRequests
			}
			w, r := httptest.NewRecorder(), httptest.NewRequest(g.method, g.path, strings.NewReader(g.body))
			r.Header.Set(g.header, g.value)
			p.adminServer.Handler.ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("attempt %d, %+v: status %d, want %d", i+1, g, w.Code, want)
			}
		}
	})
}
