package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

func get(t *testing.T, o Options, path string) *httptest.ResponseRecorder {
	t.Helper()
	h := New(o)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil))
	return w
}

func TestPaths(t *testing.T) {
	reg := prometheus.NewRegistry()
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: "sqsgate_test_total", Help: "For the test."})
	reg.MustRegister(c)
	c.Add(3)
	for path, want := range map[string]string{
		"/metrics":                    "sqsgate_test_total 3",
		"/healthz":                    "ok",
		"/readyz":                     `"ready": true`,
		"/debug/pprof/":               "goroutine",
		"/debug/pprof/goroutine":      "",
		"/debug/pprof/heap?debug=1":   "heap profile",
		"/debug/pprof/symbol":         "num_symbols",
		"/debug/pprof/allocs?debug=1": "heap profile",
	} {
		w := get(t, Options{Gatherer: reg, Profiles: true}, path)
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: status %d, body without %q", path, w.Code, want)
		}
	}
	// The command line is never served, and profiles are served only if enabled.
	if w := get(t, Options{Profiles: true}, "/debug/pprof/cmdline"); w.Code != http.StatusNotFound {
		t.Errorf("cmdline: status %d", w.Code)
	}
	for _, path := range []string{"/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/profile?seconds=1"} {
		if w := get(t, Options{}, path); w.Code != http.StatusNotFound {
			t.Errorf("%s without profiles: status %d", path, w.Code)
		}
	}
	if w := get(t, Options{}, "/"); w.Code != http.StatusNotFound {
		t.Errorf("/: status %d", w.Code)
	}
}

func TestReadyzNamesWhatIsNotReady(t *testing.T) {
	w := get(t, Options{Checks: map[string]Check{
		"cluster": func(context.Context) error { return errors.New("no route to host") },
		"catalog": func(context.Context) error { return nil },
	}}, "/readyz")
	if w.Code != http.StatusServiceUnavailable {
		t.Errorf("status %d", w.Code)
	}
	var got report
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	want := report{NotReady: map[string]string{"cluster": "no route to host"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("report (-want +got): %s", diff)
	}
}

// A queue that is not served is listed, and does not affect readiness.
func TestQueuez(t *testing.T) {
	var problem error
	o := Options{Queues: func() error { return problem }}
	for want, err := range map[string]error{
		`"not_served": []`: nil,
		`"not_served": [
    "a: x",
    "b: y"
  ]`: errors.Join(errors.New("a: x"), errors.New("b: y")),
	} {
		problem = err
		if w := get(t, o, "/queuez"); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want) {
			t.Errorf("with %v: %d %s", err, w.Code, w.Body)
		}
		if w := get(t, o, "/readyz"); w.Code != http.StatusOK {
			t.Errorf("/readyz with %v: %d", err, w.Code)
		}
	}
}

// Checks run concurrently: two that hang cost one timeout.
func TestReadyzBoundsItsChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		start := time.Now()
		w := get(t, Options{Checks: map[string]Check{"a": hang, "b": hang}}, "/readyz")
		if w.Code != http.StatusServiceUnavailable {
			t.Errorf("status %d", w.Code)
		}
		if took := time.Since(start); took != 2*time.Second {
			t.Errorf("took %v", took)
		}
	})
}

// Every route except the probes requires the token, and /readyz shows details only with it.
func TestToken(t *testing.T) {
	h := New(Options{
		Token: "0123456789abcdef", Local: true, Profiles: true, Queues: func() error { return nil },
		Checks: map[string]Check{"cluster": func(context.Context) error { return errors.New("no route to 10.1.1.1") }},
	})
	for _, tt := range []struct {
		path, authorization string
		status              int
	}{
		{"/metrics", "", http.StatusUnauthorized},
		{"/metrics", "Bearer 0123456789abcdee", http.StatusUnauthorized},
		{"/metrics", "Bearer 0123456789abcdef0", http.StatusUnauthorized},
		{"/metrics", "Bearer", http.StatusUnauthorized},
		{"/metrics", "Basic 0123456789abcdef", http.StatusUnauthorized},
		{"/metrics", "Bearer 0123456789abcdef", http.StatusOK},
		{"/metrics", "bearer 0123456789abcdef", http.StatusOK},
		{"/queuez", "", http.StatusUnauthorized},
		{"/debug/pprof/heap", "", http.StatusUnauthorized},
		{"/debug/pprof/heap", "Bearer 0123456789abcdef", http.StatusOK},
		{"/nothing", "", http.StatusUnauthorized},
		{"/healthz", "", http.StatusOK},
		{"/readyz", "", http.StatusServiceUnavailable},
		{"/readyz", "Bearer 0123456789abcdef", http.StatusServiceUnavailable},
	} {
		r := httptest.NewRequest(http.MethodGet, tt.path, nil)
		if tt.authorization != "" {
			r.Header.Set("Authorization", tt.authorization)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != tt.status || (w.Code == http.StatusUnauthorized) != (w.Header().Get("WWW-Authenticate") != "") {
			t.Errorf("%s with %q: status %d, want %d", tt.path, tt.authorization, w.Code, tt.status)
		}
		if reported := strings.Contains(w.Body.String(), "10.1.1.1"); reported != (tt.path == readyPath && tt.authorization != "") {
			t.Errorf("%s with %q: the reason was told: %v", tt.path, tt.authorization, reported)
		}
	}
}

// Cross-site requests and DNS rebinding are rejected.
func TestPagesOfOtherSites(t *testing.T) {
	for _, tt := range []struct {
		local      bool
		host, site string
		status     int
	}{
		{true, "127.0.0.1:9325", "", http.StatusOK},
		{true, "localhost:9325", "none", http.StatusOK},
		{true, "evil.example:9325", "", http.StatusForbidden},
		{true, "localhost:9325", "cross-site", http.StatusForbidden},
		{true, "localhost:9325", "same-site", http.StatusForbidden},
		{false, "metrics.example", "", http.StatusOK},
		{false, "metrics.example", "cross-site", http.StatusForbidden},
	} {
		h := New(Options{Local: tt.local})
		r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		r.Host = tt.host
		if tt.site != "" {
			r.Header.Set("Sec-Fetch-Site", tt.site)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != tt.status {
			t.Errorf("local %v, host %s, site %q: status %d, want %d", tt.local, tt.host, tt.site, w.Code, tt.status)
		}
	}
}

func TestReadinessHidesItsDetailsWithoutAClientCertificate(t *testing.T) {
	o := Options{ClientCertificate: true}
	o.Checks = map[string]Check{"database": func(context.Context) error { return errors.New("a detail") }}
	if w := get(t, o, "/readyz"); w.Code != http.StatusServiceUnavailable || strings.Contains(w.Body.String(), "a detail") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
}
