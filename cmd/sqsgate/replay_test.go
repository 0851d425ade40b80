package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestReplayWarnsSendsItsPlanAndReportsALoss(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPost && r.FormValue("plan") == "whole" && !r.Form.Has("to"):
			_, _ = io.WriteString(w, `{"version": 1, "id": "r", "status": "FAILED", "to": "q", "sent": 2, "total": 3, "trouble": "One is lost."}`)
		case r.Method == http.MethodPost:
			t.Errorf("the replay is started with %s", r.URL)
		case r.FormValue("page_token") == "":
			_, _ = io.WriteString(w, `{"version": 1, "matched": 2, "total": 2, "plan": "part", "next_page_token": "next"}`)
		default:
			_, _ = io.WriteString(w, `{"version": 1, "matched": 1, "total": 3, "plan": "whole", "warnings": ["It is late."]}`)
		}
	}))
	defer web.Close()
	var out bytes.Buffer
	status := run(t.Context(), []string{"replay", "q", "--admin", web.URL, "--all", "--yes"}, nil, &out, &out)
	for _, want := range []string{"Selected 3 messages.\nWarning: It is late.\n", "It sent 2 of 3 messages to q.\nsqsgate: One is lost."} {
		if status != 1 || !strings.Contains(out.String(), want) {
			t.Errorf("status %d with\n%s\nwant %q", status, &out, want)
		}
	}
}

func TestReplayRejectsAnEmptyTarget(t *testing.T) {
	var stderr bytes.Buffer
	status := run(t.Context(), []string{"replay", "q", "--admin", "http://127.0.0.1:0", "--all", "--to", ""}, nil, io.Discard, &stderr)
	if status != exitUsage || !strings.Contains(stderr.String(), "--to is empty") {
		t.Errorf("status %d with %q", status, &stderr)
	}
}

func TestFollowingACancelledReplayFails(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"version":1,"replays":[{"id":"r","status":"CANCELLED","to":"q","sent":3,"total":9}]}`)
	}))
	defer web.Close()
	var out strings.Builder
	status := run(t.Context(), []string{"replay", "q", "--admin", web.URL, "--status"}, nil, &out, &out)
	if status != 1 || !strings.Contains(out.String(), "before it sent all messages") {
		t.Errorf("status %d: %s", status, &out)
	}
}
