package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestPeekFollowsPagesAndEscapesText(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.EscapedPath() != "/api/queues/dir%2Fq/messages" || r.FormValue("group") != "a&b" {
			t.Errorf("request %s", r.URL)
		}
		_, _ = io.WriteString(w, map[string]string{
			"": `{"version": 1, "messages": [], "next_page_token": "second"}`,
			"second": `{"version": 1, "next_page_token": "third", "messages": [
				{"id": "A", "state": "visible", "group": "g\n\u001b[2J", "body": {"text": "x\r\nMessage \u009b\u202e", "size": 99, "truncated": true}},
				{"id": "B", "offset": 1, "state": "delayed", "body": {"base64": "/xs=", "size": 2}}]}`,
		}[r.FormValue("page_token")])
	}))
	defer web.Close()
	peek := func(flags ...string) string {
		var stdout, stderr bytes.Buffer
		args := append([]string{"peek", "dir/q", "--admin", web.URL, "--group", "a&b", "--limit", "2"}, flags...)
		if status := run(t.Context(), args, nil, &stdout, &stderr); status != exitOK || !strings.Contains(stderr.String(), "--page-token third") {
			t.Errorf("status %d: %s", status, &stderr)
		}
		return stdout.String()
	}
	const want = `Message A (partition 0, offset 0)
  State:             visible
  Receive count:     0
  Group:             g\n\x1b[2J
  Body:              99 bytes; the first 16 are shown
  | x\r
  | Message \u009b\u202e

Message B (partition 0, offset 1)
  State:             delayed
  Receive count:     0
  Body:              2 bytes
  | 00000000  ff 1b                                             |..|

`
	if got := peek(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if got := peek("--json"); strings.Count(got, "\n") != 2 || !strings.Contains(got, `"text":"x\r\nMessage \u009b\u202e"`) {
		t.Errorf("JSON: %q", got)
	}
}

// peekAt runs peek for the queue q against an admin port that responds with the result of respond.
func peekAt(t *testing.T, respond func(*http.Request) string, env []string, flags ...string) (status int, stdout, stderr string) {
	t.Helper()
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, respond(r)) }))
	defer web.Close()

	var out, errOut bytes.Buffer
	status = run(t.Context(), append([]string{"peek", "q", "--admin", web.URL}, flags...), env, &out, &errOut)
	return status, out.String(), errOut.String()
}

func TestBodyLimitTakesUnits(t *testing.T) {
	echo := func(r *http.Request) string {
		return `{"version": 1, "messages": [{"id": "limit-` + r.FormValue("body_limit") + `-"}]}`
	}
	for limit, want := range map[string]string{"2MiB": "2097152", "1kb": "1000", "2097152": "2097152", "0x10": "16", "1_000": "1000"} {
		if _, out, errOut := peekAt(t, echo, nil, "--body-limit", limit); !strings.Contains(out, "limit-"+want+"-") {
			t.Errorf("--body-limit %s: %s%s", limit, out, errOut)
		}
	}
	if _, out, errOut := peekAt(t, echo, []string{"SQSGATE_BODY_LIMIT=100"}); !strings.Contains(out, "limit-100-") {
		t.Errorf("with a variable: %s%s", out, errOut)
	}

	for limit, want := range map[string]string{"0": "at least 1", "-1": "at least 1", "big": "is not a size"} {
		if status, _, errOut := peekAt(t, echo, nil, "--body-limit="+limit); status != exitUsage || !strings.Contains(errOut, want) {
			t.Errorf("--body-limit %s: status %d: %s", limit, status, errOut)
		}
	}
}

func TestExportFailsIfItIsTruncatedAtTheHighestLimit(t *testing.T) {
	const (
		body      = `"body": {"truncated": true}`
		attribute = `"attributes": [{"name": "a"}, {"name": "b", "truncated": true}]`
		metadata  = `"metadata_omitted": 1`
		whole     = `"body": {"text": "x"}`
		failure   = "it truncates 1 message, beginning with A."
		warning   = "Raise --body-limit to 2MiB"
	)
	for _, tt := range []struct {
		fields, flags, stderr string
		status                int
	}{
		{body, "--json --body-limit 2097152", failure, exitError},
		{attribute, "--json --body-limit 2MiB", failure, exitError},
		{metadata, "--json --body-limit 2MiB", failure, exitError},
		{body, "--json --body-limit 2MiB --blocked", failure, exitError},
		{body, "--json --body-limit 2097151", warning, exitOK},
		{body, "--json", warning, exitOK},
		{body, "--body-limit 2MiB", "", exitOK},
		{whole, "--json --body-limit 2MiB", "", exitOK},
	} {
		respond := func(r *http.Request) string {
			if r.FormValue("page_token") != "" {
				return `{"version": 1, "messages": [{"id": "LAST"}], "groups": [{"message": {"id": "LAST", "offset": 1}}]}`
			}
			message := `{"id": "A", ` + tt.fields + `}`
			return `{"version": 1, "next_page_token": "next", "messages": [` + message + `], "groups": [{"message": ` + message + `}]}`
		}

		status, out, errOut := peekAt(t, respond, nil, strings.Fields(tt.flags)...)
		if status != tt.status || !strings.Contains(errOut, tt.stderr) || (errOut == "") != (tt.stderr == "") {
			t.Errorf("%s with %s: status %d and %q, want %d and %q", tt.fields, tt.flags, status, errOut, tt.status, tt.stderr)
		}
		if !strings.Contains(out, "LAST") {
			t.Errorf("%s with %s: the later message is not printed", tt.fields, tt.flags)
		}
	}
}

func TestPeekRanksBlockedGroups(t *testing.T) {
	const (
		healthy = `{"group": "healthy", "message": {"receive_count": 1}}`
		poison  = `{"group": "poison", "maybe_poison": true, "message": {"offset": 1, "receive_count": 9}}`
	)
	respond := func(r *http.Request) string {
		if r.FormValue("ranked") == "true" {
			return `{"version": 1, "next_page_token": "start", "groups": [` + poison + `]}`
		}
		return `{"version": 1, "groups": [` + healthy + `,` + poison + `]}`
	}

	_, out, errOut := peekAt(t, respond, nil, "--blocked", "--limit", "1")
	_, token, found := strings.Cut(strings.TrimSpace(errOut), "--page-token ")
	if !strings.HasPrefix(out, "Group poison") || strings.Contains(out, "healthy") || !found || strings.Contains(errOut, "ranked") {
		t.Fatalf("the first page: %s%s", out, errOut)
	}
	if !strings.Contains(out, "Possible poison message") || !strings.Contains(out, "redrive the message") {
		t.Errorf("the poison message has no mark or no remedy: %s", out)
	}

	_, out, errOut = peekAt(t, respond, nil, "--blocked", "--page-token", token)
	if !strings.HasPrefix(out, "Group healthy") || strings.Contains(out, "poison") || errOut != "" {
		t.Errorf("the second page: %s%s", out, errOut)
	}

	_, out, _ = peekAt(t, respond, nil, "--blocked", "--limit", "0")
	if strings.Count(out, "Group poison") != 1 || strings.Count(out, "Group healthy") != 1 {
		t.Errorf("without a limit: %s", out)
	}

	incomplete := func(*http.Request) string {
		return `{"version": 1, "ranking_incomplete": true, "groups": [` + healthy + `]}`
	}
	if _, _, errOut = peekAt(t, incomplete, nil, "--blocked"); !strings.Contains(errOut, "Not all blocked groups could be ranked.") {
		t.Errorf("with an incomplete ranking: %s", errOut)
	}
}

func TestPeekNamesThePartitionsOfABlockedGroup(t *testing.T) {
	afterSplit := func(*http.Request) string {
		return `{"version": 1, "groups": [
			{"group": "g", "reason": "in_flight", "waiting": 0, "message": {"partition": 1}},
			{"group": "g", "reason": "parent_partition", "waiting": 49, "message": {"partition": 4}}]}`
	}

	_, out, _ := peekAt(t, afterSplit, nil, "--blocked")
	for _, want := range []string{
		"Group g is blocked (in_flight); later messages: 0 in partition 1\n",
		"Group g must first finish its messages from before a split (parent_partition); later messages: 49 in partition 4\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

func TestPeekWithoutBlockedGroupsPointsToTheRunbook(t *testing.T) {
	empty := func(*http.Request) string { return `{"version": 1, "groups": []}` }

	status, out, errOut := peekAt(t, empty, nil, "--blocked", "--json")
	if status != exitOK || out != "" || !strings.Contains(errOut, "docs/runbooks.md#a-poison-message") {
		t.Errorf("exit status %d, standard output %q, standard error %q", status, out, errOut)
	}
}
