package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// If an endpoint creates the queue and then returns invalid responses, the run fails with a message
// that names the problem.
func TestBadResponses(t *testing.T) {
	const wrong = `"MD5OfMessageBody":"00000000000000000000000000000000"`
	for name, tc := range map[string]struct {
		scenario       string
		status         int
		response, want string
	}{
		"MD5":            {"send", 200, `{` + wrong + `}`, "send: wrong MD5"},
		"MD5 in a batch": {"send-batch", 200, `{"Successful":[{"Id":"1",` + wrong + `},{"Id":"0",` + wrong + `}]}`, "send: wrong MD5"},
		"page":           {"send", 200, `<html>Please log in</html>`, "no message was sent: send: malformed answer"},
		"error page":     {"send", 502, `<html>Bad Gateway</html>`, "no message was sent: send: HTTP 502"},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				response := `{"QueueUrl":"http://host/0/q"}`
				if strings.Contains(r.Header.Get("X-Amz-Target"), "SendMessage") {
					w.WriteHeader(tc.status)
					response = tc.response
				}
				_, _ = io.WriteString(w, response) // the client's end notices
			}))
			defer server.Close()
			var stderr bytes.Buffer
			args := strings.Fields("run --quiet --connections=1 --warmup=0s --messages=2 --scenario=" + tc.scenario + " --endpoint=" + server.URL)
			if status := run(t.Context(), args, io.Discard, &stderr); status != exitError || !strings.Contains(stderr.String(), tc.want) {
				t.Errorf("status %d, %q; want %q", status, stderr.String(), tc.want)
			}
		})
	}
}
