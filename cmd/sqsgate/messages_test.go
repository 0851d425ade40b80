package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testing/testsize"
)

func TestMessagesSparesLaterArrivalsAndSumsThePages(t *testing.T) {
	requests := make(chan string, 10)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests <- r.Method + " " + r.URL.String()
		_, _ = io.WriteString(w, map[string]string{
			"":     `{"version": 1, "time_ms": 1500, "matched": 3, "changed": 1, "in_flight": 1, "no_source": 1, "next_page_token": "next"}`,
			"next": `{"version": 1, "time_ms": 9000, "matched": 2, "changed": 1}`,
		}[r.FormValue("page_token")])
	}))
	defer web.Close()
	var stdout, stderr bytes.Buffer
	status := run(t.Context(), []string{"messages", "redrive", "q", "--admin", web.URL, "--attribute", "a=b,c", "--limit", "5", "--yes"}, nil, &stdout, &stderr)
	const want = `Moved 2 messages.
Skipped 1 message: in flight.
Skipped 1 message: no source queue to return to; use --to.
Skipped 1 message: received or removed meanwhile.
`
	if status != exitOK || stdout.String() != want {
		t.Fatalf("status %d with\n%s%s", status, &stdout, &stderr)
	}
	const prefix = "POST /api/queues/q/messages/redrive?all=false&attribute=a%3Db%2Cc&"
	got := []string{<-requests, <-requests}
	if !slices.Equal(got, []string{prefix + "limit=5", prefix + "limit=2&page_token=next&until=1970-01-01T00%3A00%3A01.500Z"}) {
		t.Errorf("the requests are %q", got)
	}
}

func TestInvalidSelectionsAreUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"messages delete q --yes":          "the selection is empty",
		"messages redrive q --id= --yes":   "--id is empty",
		"replay q --yes":                   "the selection is empty",
		"replay q --all --newest":          "--newest does not apply",
		"peek q --since soon":              `--since is "soon"`,
		"messages release q --attribute x": `--attribute is "x"`,
	} {
		var stderr bytes.Buffer
		if status := run(t.Context(), strings.Fields(line), nil, io.Discard, &stderr); status != exitUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: status %d with %q, want %q", line, status, &stderr, want)
		}
	}
}

func TestChangesRejectEmptyValues(t *testing.T) {
	testsize.Slow(t)
	for _, command := range []string{"messages redrive q", "replay q", "replay q --status=false"} {
		for _, name := range []string{"id", "contains", "group", "attribute", "filter", "since", "until", "state", "to"} {
			args := append(strings.Fields(command), "--admin", "http://127.0.0.1:0", "--all", "--yes")
			check := func(args, env []string) {
				var stderr bytes.Buffer
				if status := run(t.Context(), args, env, io.Discard, &stderr); status != exitUsage || !strings.Contains(stderr.String(), "--"+name) {
					t.Errorf("%q with %q: status %d with %q", args, env, status, &stderr)
				}
			}
			check(append(args, "--"+name, ""), nil)
			check(args, []string{"SQSGATE_" + strings.ToUpper(name) + "="})
		}
	}
}

func TestMessagesReportsASkippedQuestionAndASkippedSelection(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"version": 1, "matched": 2, "in_flight": 2}`)
	}))
	defer web.Close()
	for flag, notice := range map[string]bool{"--all": true, "--yes": false} {
		var stderr bytes.Buffer
		status := run(t.Context(), []string{"messages", "delete", "q", "--admin", web.URL, "--id", "x", flag}, []string{"SQSGATE_YES=true"}, io.Discard, &stderr)
		if status != exitError || !strings.Contains(stderr.String(), "every selected message was skipped") {
			t.Errorf("%s: status %d with %q", flag, status, &stderr)
		}
		if strings.Contains(stderr.String(), "SQSGATE_YES is set") != notice {
			t.Errorf("%s: the output is %q", flag, &stderr)
		}
	}
}

func TestHarmlessCommandsSucceed(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("group") || !slices.Contains([]string{"", " "}, r.FormValue("contains")) {
			t.Errorf("the request is %s", r.URL)
		}
		_, _ = io.WriteString(w, `{"version": 1, "matched": 2, "replays": [{"id": "r", "status": "COMPLETED"}]}`)
	}))
	defer web.Close()
	emptyGroup := []string{"SQSGATE_GROUP="}
	for _, c := range []struct{ args, env []string }{
		{args: []string{"peek", "q", "--contains", " "}},
		{args: []string{"peek", "q", "--group=", "--attribute="}},
		{args: []string{"peek", "q"}, env: emptyGroup},
		{args: []string{"replay", "q", "--status"}, env: emptyGroup},
		{args: []string{"messages", "release", "q", "--all", "--yes"}},
	} {
		var stderr bytes.Buffer
		if status := run(t.Context(), append(c.args, "--admin", web.URL), c.env, io.Discard, &stderr); status != exitOK {
			t.Errorf("%q with %q: status %d with %q", c.args, c.env, status, &stderr)
		}
	}
}

func TestRedriveContinuesPastARejection(t *testing.T) {
	responses := make(chan string, 2)
	responses <- `{"version": 1, "error": "the target queue rejected a message", "changed": 2, "result": {"version": 1, "time_ms": 1500,
		"matched": 6, "changed": 2, "in_flight": 3, "rejected": 2, "blocked": 1, "skipped_groups": "groups", "next_page_token": "next.ends"}}`
	responses <- `{"version": 1, "matched": 1, "changed": 1}`
	close(responses)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := <-responses
		if strings.Contains(response, "error") {
			w.WriteHeader(http.StatusConflict)
		} else if r.FormValue("page_token") != "next.ends" || r.FormValue("skipped_groups") != "groups" {
			t.Errorf("%s does not continue after the first page", r.URL)
		}
		if r.FormValue("until") != "" {
			t.Errorf("%s has a time, although its token has the ends", r.URL)
		}
		_, _ = io.WriteString(w, response)
	}))
	defer web.Close()

	var stdout, stderr bytes.Buffer
	status := run(t.Context(), []string{"messages", "redrive", "q", "--admin", web.URL, "--all", "--yes"}, nil, &stdout, &stderr)
	const want = `Moved 3 messages.
Skipped 2 messages: rejected by the target queue.
Skipped 1 message: in flight.
Skipped 1 message: behind a message of the same group that was in flight or skipped.
`
	if status != exitError || stdout.String() != want || !strings.Contains(stderr.String(), "rejected a message") {
		t.Errorf("status %d with\n%s%s", status, &stdout, &stderr)
	}
}

func TestRedriveWarnsOfOtherConsumers(t *testing.T) {
	for status, want := range map[int]string{
		http.StatusOK:       "Warning: orders:5 to retry\n",
		http.StatusNotFound: "Warning: The other consumers of the destination are not known: ",
	} {
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/queues/q" {
				_, _ = io.WriteString(w, `{"version": 1, "name": "q"}`)
				return
			}
			if r.URL.Path == "/api/queues/q/messages" {
				_, _ = io.WriteString(w, `{"version": 1, "positions": "p", "messages": [{"state": "visible", "dead_letter_source": "orders", "sent_ms": 5, "arrived_ms": 9}]}`)
				return
			}
			w.WriteHeader(status)
			_, _ = io.WriteString(w, `{"version": 1, "warnings": ["`+r.FormValue("origins")+" to "+r.FormValue("to")+`"]}`)
		}))

		var stderr bytes.Buffer
		run(t.Context(), []string{"messages", "redrive", "q", "--admin", web.URL, "--all", "--to", "retry"}, nil, io.Discard, &stderr)
		web.Close()
		if !strings.Contains(stderr.String(), want) || !strings.Contains(stderr.String(), "add --yes to proceed") {
			t.Errorf("after status %d, the output is %q, want %q and the question", status, &stderr, want)
		}
	}
}
