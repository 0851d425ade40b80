package gateway_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
)

// direct is an HTTP transport without a network, for virtual time.
type direct struct{ handler http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.handler.ServeHTTP(w, r)
	return w.Result(), nil
}

// inBubble runs a test against a stack in virtual time.
func inBubble(t *testing.T, p parts, test func(t *testing.T, s *stack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := p.assemble(t)
		s.url, s.client = "http://127.0.0.1:9324", &http.Client{Transport: direct{s.handler}}
		test(t, s)
	})
}
