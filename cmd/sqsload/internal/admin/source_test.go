package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"sqsgate/cmd/sqsload/series"
	"sqsgate/cmd/sqsload/sqs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// gateway serves the queue list, and describes queues with the given handler.
func gateway(t *testing.T, describe http.HandlerFunc) *httptest.Server {
	t.Helper()
	m := http.NewServeMux()
	m.HandleFunc("/api/queues", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"version":1,"queues":[]}`))
	})
	m.HandleFunc("/api/queues/", describe)
	s := httptest.NewServer(m)
	t.Cleanup(s.Close)
	return s
}

func respond(status int, kind, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", kind)
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body))
	}
}

const described = `{"version":1,"partitions":[
	{"id":0,"key_range":{"from":"","to":""},"parents":[],"active":false,"end_offset":5,"committed_offset":4},
	{"id":1,"key_range":{"from":"","to":"80"},"parents":[0],"active":true,"end_offset":0,"committed_offset":0,"new_field":{}}]}`

func TestPartitions(t *testing.T) {
	t.Parallel()
	path := ""
	s := gateway(t, func(w http.ResponseWriter, r *http.Request) {
		path = r.URL.EscapedPath()
		respond(200, "application/json", described)(w, r)
	})
	c, err := Connect(t.Context(), Options{URL: s.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	got, err := c.Source("dir/q.fifo").Partitions(t.Context())
	want := []series.Partition{
		{ID: 0, Parents: []int64{}, End: 5, Committed: 4},
		{ID: 1, To: "80", Parents: []int64{0}, Active: true},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" || path != "/api/queues/dir%2Fq.fifo" {
		t.Errorf("%v, at %s (-want +got):\n%s", err, path, diff)
	}
}

// For any response, the error is one line with the address and the cause.
func TestBadResponses(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		describe http.HandlerFunc
		want     string
	}{
		"html":     {respond(200, "text/html; charset=utf-8", "<html>\n<b>hi</b>"), `status 200 with "text/html" instead of JSON`},
		"proxy":    {respond(502, "text/html", "bad\ngateway"), `status 502 with "text/html"`},
		"no type":  {respond(200, "", described), `with "" instead of JSON`},
		"garbage":  {respond(200, "application/json", "\x00\x01{{"), "is not valid admin API JSON"},
		"cut":      {respond(200, "application/json", described[:90]), "is not valid admin API JSON"},
		"foreign":  {respond(200, "application/json", `{"partitions":[{"id":1,"end_offset":1}]}`), "API version is 0, want 1"},
		"later":    {respond(200, "application/json", `{"version":2}`), "API version is 2"},
		"no end":   {respond(200, "application/json", `{"version":1,"partitions":[{"id":3}]}`), "partition 3 of q has no end_offset"},
		"nothing":  {respond(200, "application/json", `{"version":1,"troubles":["a","b"],"partitions":[]}`), "no partitions reported for q: a; b"},
		"missing":  {respond(404, "application/json", `{"version":1,"error":"queue \"q\" does not exist"}`), `status 404: queue "q" does not exist`},
		"token":    {respond(401, "text/plain", "the admin token is missing"), "the token is missing or invalid; set --admin-token-file"},
		"redirect": {respond(302, "application/json", `{}`), "status 302"},
		"large":    {respond(200, "application/json", strings.Repeat(" ", maxResponse+1)), "larger than 16 MiB"},
		"long":     {respond(500, "application/json", `{"error":"`+strings.Repeat("x\\n", 1000)+`"}`), "x ..."},
		"hung up": {func(http.ResponseWriter, *http.Request) {
			panic(http.ErrAbortHandler)
		}, "EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := gateway(t, tt.describe)
			c, err := Connect(t.Context(), Options{URL: s.URL})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			_, err = c.Source("q").Partitions(t.Context())
			if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.HasPrefix(err.Error(), "admin API at "+s.URL) ||
				strings.ContainsAny(err.Error(), "\n\x00") || len(err.Error()) > 400 {
				t.Errorf("%v, want %q", err, tt.want)
			}
		})
	}
}

// An unresponsive server does not block the caller beyond its deadline.
func TestStalledServer(t *testing.T) {
	t.Parallel()
	s := gateway(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	c, err := Connect(t.Context(), Options{URL: s.URL})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := c.Source("q").Partitions(ctx); err == nil || err.Error() != "admin API at "+s.URL+": request timed out" {
		t.Errorf("got %v", err)
	}
	// The next poll uses a new connection.
	if _, err := c.Source("q").Partitions(ctx); err == nil {
		t.Error("no error")
	}
}

func TestConnect(t *testing.T) {
	t.Parallel()
	html := httptest.NewServer(respond(200, "text/html", "hello"))
	defer html.Close()
	down := httptest.NewServer(nil)
	down.Close()
	for raw, want := range map[string]string{
		html.URL:                 "is it the admin port of a gateway?",
		down.URL:                 "connection refused",
		"127.0.0.1:9325":         "--admin: endpoint",
		"http://127.0.0.1:1/api": "want no path",
	} {
		if _, err := Connect(t.Context(), Options{URL: raw}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", raw, err, want)
		}
	}
	if _, err := Connect(t.Context(), Options{URL: "http://192.0.2.1:1"}); !errors.Is(err, sqs.ErrRemote) {
		t.Errorf("another machine: %v", err)
	}
}

func TestToken(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			respond(401, "text/plain", "no")(w, r)
			return
		}
		respond(200, "application/json", described)(w, r)
	}))
	defer s.Close()
	if _, err := Connect(t.Context(), Options{URL: s.URL}); err == nil || !strings.Contains(err.Error(), "--admin-token-file") {
		t.Errorf("without: %v", err)
	}
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("\ufeffsecret\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Connect(t.Context(), Options{URL: s.URL, TokenFile: file})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, err := c.Source("q").Partitions(t.Context()); err != nil || len(got) != 2 {
		t.Errorf("%v, %v", got, err)
	}
	if c, err := Connect(t.Context(), Options{URL: s.URL, Token: "secret\n"}); err != nil {
		t.Errorf("with the value of a variable: %v", err)
	} else {
		c.Close()
	}
	if _, err := Connect(t.Context(), Options{URL: s.URL, TokenFile: file + "x"}); err == nil || !strings.Contains(err.Error(), "--admin-token-file") {
		t.Errorf("no such file: %v", err)
	}
}
