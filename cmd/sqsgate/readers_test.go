package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

func TestReadersCommands(t *testing.T) {
	const (
		list = `{"version": 1, "readers": [{"name": "led\u001bger", "connected": true, "uncommitted": 7, "age_seconds": 90, "partitions": [
			{"id": 2, "offset": 5, "end_offset": 5, "waits_for": []},
			{"id": 3, "offset": 1, "end_offset": 8, "uncommitted": 7, "age_seconds": 90, "age_is_minimum": true, "waits_for": [0, 1], "session": "s"}]}]}`
		moved = `{"version": 1, "skipped": 1, "repeated": 2, "moves": [{"partition": 3, "from": 1, "to": 2}], "message": {"id": "m", "partition": 3, "offset": 1}}`
		lost  = ""
	)
	for _, c := range []struct {
		line, response string
		request        string // a pattern, like output
		status         int
		output         string
	}{
		{"list a/q", list, `^GET /api/queues/a%2Fq/readers\?`, exitOK, `led\\x1bger +true +7 +1m30s\n$`},
		{"list q --json", list, "", exitOK, `^{"name":"led\\u001bger",.*}\n$`},
		{"list q", `{"version": 1, "readers": [{"name": "r", "trouble": "no quorum"}]}`, "", exitError, `(?s)r +unknown.*no quorum`},
		{"show q r", list, `reader=r$`, exitOK, `2 +5 +5 +0 +- +- +-\n3 +1 +8 +7 +at least 1m30s +0 1 +s\n\n.*sqsgate readers peek q r\n$`},
		{"peek q r --partition 0", moved, `^GET .*/peek\?.*partition=0&reader=r$`, exitOK, `skip q r --partition 3 --offset 1\n$`},
		{"peek q r", `{"version": 1}`, "", exitOK, "no uncommitted message"},

		{"seek q r --to end", moved, `^GET .*/seek\?reader=r&to=end$`, exitError, `(?s)would skip 1 message, and read 2 again.*add --yes`},
		{"seek q r --to 2026-03-01T14:30:00Z --yes", moved, `^POST .*to=2026-0`, exitOK, "Partition 3: from offset 1 to 2\n.*skips 1 message"},
		{"seek q r --to 2h --yes", lost, "^POST", exitError, `may be incomplete.*repeat the command.*--to 20\d\d-`},
		{"skip q r --partition 0 --offset 0 --yes --json", moved, `^POST .*/skip\?offset=0&partition=0&reader=r$`, exitOK, `^{"version":1,"skipped":1,`},
		{"drop q r", `{"version": 1, "dropped_topic": "/db/q"}`, "^GET", exitError, "topic /db/q would be dropped too"},

		{"seek q r --yes", "", "^$", exitUsage, "--to"},
		{"seek q r --to= --yes", "", "^$", exitUsage, "--to"},
		{"seek q r --to latest --yes", "", "^$", exitUsage, `--to is "latest".*oldest or end`},
		{"seek q r --to 0 --yes", "", "^$", exitUsage, `--to is "0".*oldest.*end`},
		{"seek q r --to 2999-01-01 --yes", "", "^$", exitUsage, `--to is "2999-01-01".*oldest.*end`},
		{"skip q r --offset 1 --yes", "", "^$", exitUsage, "--partition"},
		{"skip q r --partition 1 --yes", "", "^$", exitUsage, "--offset"},
	} {
		requests := make(chan string, 2)
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests <- r.Method + " " + r.URL.String()
			if c.response == lost {
				panic(http.ErrAbortHandler)
			}
			_, _ = io.WriteString(w, c.response)
		}))

		var output bytes.Buffer
		status := run(t.Context(), strings.Fields("readers "+c.line+" --admin "+web.URL), nil, &output, &output)
		web.Close()
		close(requests)
		if status != c.status || !regexp.MustCompile(c.output).Match(output.Bytes()) {
			t.Errorf("%s: status %d, want %d with %q in\n%s", c.line, status, c.status, c.output, &output)
		}
		if request := <-requests; !regexp.MustCompile(c.request).MatchString(request) || len(requests) > 0 {
			t.Errorf("%s: the first request is %q, want only %q", c.line, request, c.request)
		}
	}
}
