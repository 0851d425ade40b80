package operations_test

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// Scripts for LocalStack search the body for these patterns, and often ignore the status.
func TestWaitLoopsEndOnlyWhenReady(t *testing.T) {
	t.Parallel()
	services := []string{
		`"sqs": "running"`, `"sqs": "available"`, `"sns": "running"`, `"sns": "available"`, `"initScripts": "initialized"`,
		`running`, `available`, `"services"`, `sqs`, `sns`,
	}
	patterns := map[string][]string{
		"/health":                 services,
		"/_localstack/health":     services,
		"/_localstack/init":       {`"READY": true`, `READY`, `true`},
		"/_localstack/init/ready": {`"completed": true`, `"completed": true,`, `true`, `scripts`},
	}
	// Other scripts parse the body.
	fields := map[string]struct{ key, unready, ready string }{
		"/health":                 {"services", `{"sns":"down","sqs":"down"}`, `{"sns":"running","sqs":"running"}`},
		"/_localstack/health":     {"services", `{"sns":"down","sqs":"down"}`, `{"sns":"running","sqs":"running"}`},
		"/_localstack/init":       {"completed", `{"READY":false}`, `{"BOOT":true,"READY":true,"SHUTDOWN":false,"START":true}`},
		"/_localstack/init/ready": {"completed", `false`, `true`},
	}
	var healthy atomic.Bool
	s := serveWithHealth(t, &healthy)
	for _, ready := range []bool{false, true} {
		healthy.Store(ready)
		for path, field := range fields {
			wantStatus, wantValue := http.StatusServiceUnavailable, field.unready
			if ready {
				wantStatus, wantValue = http.StatusOK, field.ready
			}
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+path, nil)
			testcheck.Must(t, err)
			got, err := s.Do(t.Context(), r)
			testcheck.Must(t, err)
			var body map[string]any
			testcheck.Must(t, json.Unmarshal(got.Body, &body))
			value, err := json.Marshal(body[field.key])
			testcheck.Must(t, err)
			if got.Status != wantStatus || string(value) != wantValue {
				t.Errorf("%s: status %d and %s, want %d and %s", path, got.Status, value, wantStatus, wantValue)
			}
			// Other scripts wait while they find this text.
			if path == "/_localstack/init/ready" && !ready && !bytes.Contains(got.Body, []byte(`"completed": false`)) {
				t.Errorf("%s: the body is %s", path, got.Body)
			}
			for _, pattern := range patterns[path] {
				if found := regexp.MustCompile(pattern).Match(got.Body); found != ready {
					t.Errorf("%s: ready is %t, but a search for %s in %s gives %t", path, ready, pattern, got.Body, found)
				}
			}
		}
	}
}

func TestHealthPaths(t *testing.T) {
	t.Parallel()
	var healthy atomic.Bool
	s := serveWithHealth(t, &healthy)
	want := func(method, path string, status int, body string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), method, s.URL+path, nil)
		testcheck.Must(t, err)
		got, err := s.Do(t.Context(), r)
		if err != nil || got.Status != status || !strings.Contains(string(got.Body), body) {
			t.Errorf("%s %s: %d %s, %v; want %d %s", method, path, got.Status, got.Body, err, status, body)
		}
	}
	want(http.MethodGet, "/health", http.StatusServiceUnavailable, `"down"`)
	healthy.Store(true)
	want(http.MethodGet, "/health", http.StatusOK, "")
	want(http.MethodHead, "/health", http.StatusOK, "")
	want(http.MethodGet, "/_localstack/health?reload", http.StatusOK, `"sqs": "running"`)
	want(http.MethodGet, "/_localstack/init/ready", http.StatusOK, `"completed": true`)
	want(http.MethodGet, "/health?Action=ReceiveMessage", http.StatusForbidden, "MissingAuthenticationToken")
	s.Server.Drain()
	want(http.MethodHead, "/health", http.StatusServiceUnavailable, "")
}

// serveWithHealth starts a gateway that requires signatures, and whose health the test controls.
func serveWithHealth(t *testing.T, healthy *atomic.Bool) *teststack.Stack {
	t.Helper()
	return teststack.Serve(t, teststack.WithPolicies(t, "", func(o *gateway.Options) {
		o.Healthy = func(context.Context) bool { return healthy.Load() }
	}))
}
