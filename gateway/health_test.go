package gateway_test

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"sync/atomic"
	"testing"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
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
	s := authStack(t, func(o *gateway.Options) { o.Healthy = func(context.Context) bool { return healthy.Load() } })
	for _, ready := range []bool{false, true} {
		healthy.Store(ready)
		for path, field := range fields {
			wantStatus, wantValue := http.StatusServiceUnavailable, field.unready
			if ready {
				wantStatus, wantValue = http.StatusOK, field.ready
			}
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url+path, nil)
			testcheck.Must(t, err)
			got, err := s.send(t.Context(), r)
			testcheck.Must(t, err)
			var body map[string]any
			testcheck.Must(t, json.Unmarshal(got.body, &body))
			value, err := json.Marshal(body[field.key])
			testcheck.Must(t, err)
			if got.status != wantStatus || string(value) != wantValue {
				t.Errorf("%s: status %d and %s, want %d and %s", path, got.status, value, wantStatus, wantValue)
			}
			// Other scripts wait while they find this text.
			if path == "/_localstack/init/ready" && !ready && !bytes.Contains(got.body, []byte(`"completed": false`)) {
				t.Errorf("%s: the body is %s", path, got.body)
			}
			for _, pattern := range patterns[path] {
				if found := regexp.MustCompile(pattern).Match(got.body); found != ready {
					t.Errorf("%s: ready is %t, but a search for %s in %s gives %t", path, ready, pattern, got.body, found)
				}
			}
		}
	}
}
