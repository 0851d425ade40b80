package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"golang.org/x/sync/errgroup"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/console"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// signIn adds a session's cookie to later requests.
func signIn(v *teststack.Browser, token, next string) *httptest.ResponseRecorder {
	w := v.Request(http.StatusSeeOther, "/ui/sign-in", url.Values{"token": {token}, "next": {next}})
	cookie, _, _ := strings.Cut(w.Header().Get("Set-Cookie"), ";")
	v.Header.Set("Cookie", cookie)
	return w
}

const consoleToken = "hush-0123456789abcdef"

func TestConsoleGuardsAndAuditsChanges(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.Audit = log }})
	v, readOnly := s.OpenConsole(console.Options{Token: consoleToken, Audit: log}), s.OpenConsole(console.Options{Token: consoleToken, Audit: log, ReadOnly: true})

	v.Request(http.StatusUnauthorized, "/ui/", url.Values{"do": {"create"}, "name": {"q"}})
	signIn(v, consoleToken, "")
	otherSession := v.CSRF()
	signIn(v, consoleToken, "")
	create := url.Values{"do": {"create"}, "name": {"q"}, "csrf": {otherSession}}
	v.Request(http.StatusForbidden, "/ui/", create)
	create.Set("csrf", v.CSRF())
	v.Request(http.StatusForbidden, "/ui/", create, "Origin", "http://localhost:3000")
	v.Request(http.StatusForbidden, "/ui/", create, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document")
	readOnly.Header = v.Header
	readOnly.Request(http.StatusForbidden, "/ui/", create)
	if s.Catalog.Has("q") {
		t.Fatal("a rejected request has created the queue")
	}
	v.Request(http.StatusSeeOther, "/ui/", create, "Origin", "http://localhost")
	v.Request(http.StatusSeeOther, "/ui/queues/q", url.Values{"do": {"send"}, "body": {"hush"}, "csrf": create["csrf"]})
	v.Request(http.StatusBadRequest, "/ui/queues/q", url.Values{"do": {"send"}, "body": {"\xff"}, "csrf": create["csrf"]})
	v.Request(http.StatusBadRequest, "/ui/queues/q", url.Values{"do": {"attributes"}, "KmsMasterKeyId": {"hush\x01"}, "csrf": create["csrf"]})
	v.WantPage(http.StatusOK, "/ui/queues/q/messages", "hush")
	v.WantPage(http.StatusOK, "/ui/queues/q/messages.jsonl?contains=hush", "hush")
	v.Request(http.StatusSeeOther, "/ui/topics", url.Values{"do": {"create-topic"}, "name": {"t"}, "csrf": create["csrf"]})
	v.Request(http.StatusSeeOther, "/ui/topics/t", url.Values{"do": {"publish"}, "body": {"hush"}, "csrf": create["csrf"]})
	tooLarge := `{"Id":"` + strings.Repeat("hush", 10_000) + `","Statement":[{"Effect":"Allow","Principal":"*","Action":"sns:Publish","Resource":"*"}]}`
	v.Request(http.StatusBadRequest, "/ui/topics/t", url.Values{"do": {"policy"}, "Policy": {tooLarge}, "csrf": create["csrf"]})

	records := teststack.AuditRecords(t, log, path)
	var got []string
	for _, e := range records {
		got = append(got, strings.Join(strings.Fields(fmt.Sprintln(e.Port, e.Principal, e.Action, e.Resource, e.Detail, e.Outcome, e.Reason)), " "))
	}
	if diff := cmp.Diff([]string{
		"admin POST /ui/ denied missing or wrong token",
		"admin admin-token SignIn success",
		"admin admin-token SignIn success",
		"admin POST /ui/ denied missing or wrong CSRF token",
		"admin POST /ui/ denied foreign origin",
		"admin POST /ui/ denied cross-site request",
		"admin POST /ui/ denied the console is read-only",
		"admin admin-token CreateQueue q success",
		"admin admin-token SendMessage q success",
		"admin admin-token SetQueueAttributes q KmsMasterKeyId failure InvalidAttributeValue",
		"admin admin-token PeekMessages q shown 1 success",
		"admin admin-token PeekMessages q shown 1; contains=REDACTED success",
		"admin admin-token sns:CreateTopic t success",
		"admin admin-token sns:Publish t success",
		"admin admin-token sns:SetTopicAttributes t arn:aws:sns:us-east-1:000000000000:t Policy failure InvalidParameter",
	}, got); diff != "" || strings.Contains(fmt.Sprint(records), "hush") {
		t.Errorf("the audit log (-want +got):\n%s\n%v", diff, records)
	}
}

func TestConsoleSessions(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		open := s.OpenConsole(console.Options{})
		if policy := open.Request(http.StatusOK, "/ui/", nil).Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'none';") || strings.Contains(policy, "unsafe") {
			t.Errorf("the policy is %q", policy)
		}
		open.Request(http.StatusForbidden, "/ui/", nil, "X-Forwarded-For", "192.0.2.1")
		open.Request(http.StatusOK, "/ui/", nil, "Origin", "https://proxy.test", "Sec-Fetch-Site", "same-origin")
		open.Request(http.StatusForbidden, "/ui/", nil, "Origin", "http://example.test")
		open.Request(http.StatusForbidden, "/ui/", nil, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "iframe")
		open.Request(http.StatusOK, "/ui/", nil, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document")

		v := s.OpenConsole(console.Options{Token: consoleToken})
		v.Request(http.StatusOK, "/ui/", nil, "Authorization", "Bearer "+consoleToken)
		v.Request(http.StatusUnauthorized, "/ui/sign-in", url.Values{"token": {"wrong"}})
		for next, want := range map[string]string{"./health?page=2": "./health?page=2", "//example.test/ui/": "./", `./../\example.test`: "./"} {
			h := signIn(v, consoleToken, next).Header()
			if cookie := h.Get("Set-Cookie"); h.Get("Location") != want || strings.Contains(cookie, "hush") || !strings.Contains(cookie, "HttpOnly") {
				t.Errorf("signing in for %s responds with %v", next, h)
			}
		}
		v.Request(http.StatusUnauthorized, "/metrics", nil)
		v.Request(http.StatusUnauthorized, "/ui/", nil, "Cookie", strings.Replace(v.Header.Get("Cookie"), ".", ".9", 1))
		s.OpenConsole(console.Options{Token: consoleToken + "2"}).Request(http.StatusUnauthorized, "/ui/", nil, "Cookie", v.Header.Get("Cookie"))
	})
}

func TestConsoleShowsHostileMessagesHarmlessly(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("dir/messages", nil)
	s.WriteRecords("/local/dir/messages", 0, "writer",
		teststack.GzipRecord(t, []byte(`{"a":"<script>"}`)), teststack.GzipRecord(t, make([]byte, 9<<20)),
		codec.Record{Codec: codec.Raw, Data: []byte("a\x1b[2J\u202e")},
		codec.Record{Codec: codec.Raw, Data: []byte(strings.Repeat("\xff\x00", 300_000))},
		codec.Record{Codec: 10001, Data: []byte("abc")},
	)
	v := s.OpenConsole(console.Options{})
	const path = "/ui/queues/dir%2Fmessages"
	for _, page := range []string{
		v.WantPage(http.StatusOK, path+"/messages", `{ "a": "<script>" }`, "decoded body is too large", `a\x1b[2J\u202e`, "00000000 ff 00 ff", `cannot decompress the encoding "10001"`),
		v.WantPage(http.StatusOK, path+"/messages/0/3", "Showing the first 64 KiB of 585.9 KiB"),
		v.WantPage(http.StatusNotFound, "/ui/queues/%3Cscript%3E%1B%FF", `no queue named <script>\x1b\xff`),
	} {
		if !utf8.ValidString(page) || strings.ContainsAny(page, "\x00\x1b\u202e") || strings.Contains(page, "<script>") || len(page) > 1<<20 {
			t.Errorf("a page of %d bytes is not harmless", len(page))
		}
	}
	v.WantPage(http.StatusNotFound, path+"/messages/0/5", "The message is not in the queue")
	v.WantPage(http.StatusBadRequest, path+"/messages?partition=9", "no partition 9")
	v.WantPage(http.StatusBadRequest, path+"/messages?state=lost", "lost")
	v.WantPage(http.StatusBadRequest, path+"/messages?after=x", "token")
	for _, rest := range []string{"", "/partitions", "/messages?state=delayed"} {
		unescaped := "/ui/queues/dir/messages" + rest
		if got := v.Location(unescaped, v.Request(http.StatusFound, unescaped, nil)); got != "/ui/queues/dir~messages"+rest {
			t.Errorf("a name with an unescaped slash and %q leads to %s", rest, got)
		}
	}
}

func TestConsoleShowsTheURLOfAQueue(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("dir/q", nil)
	for endpoint, want := range map[string]string{"http://192.0.2.1:9324": "http://192.0.2.1:9324", "https://[::]:9324": "https://localhost:9324"} {
		s.OpenConsole(console.Options{Endpoint: endpoint}).WantPage(http.StatusOK, "/ui/queues/dir~q", "URL "+want+"/000000000000/dir/q ")
	}
	public := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) { o.PublicURL = "https://sqs.example.test/eu" }})
	public.CreateQueue("q", nil)
	public.OpenConsole(console.Options{Endpoint: "http://192.0.2.1:9324"}).WantPage(http.StatusOK, "/ui/queues/q", "URL https://sqs.example.test/eu/000000000000/q ")
}

func TestConsoleWarnsOfAFullDisk(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("q", nil)
	disk := admin.Disk{Size: 10 << 30, Free: 6 << 30, Used: 3 << 30, Available: 7 << 30}
	v := s.OpenConsole(console.Options{Disk: func() admin.Disk { return disk }})
	if page := v.WantPage(http.StatusOK, "/ui/", "Disk 3 GiB 6 GiB free"); strings.Contains(page, "The disk is") {
		t.Error("a disk with room has a banner")
	}
	disk.Low, disk.Available = true, 5<<20
	v.WantPage(http.StatusOK, "/ui/queues/q", "The disk is nearly full", "grows by 5 MiB")
	disk.Full = true
	v.WantPage(http.StatusOK, "/ui/health", "The disk is full, so sends are rejected", "Disk full", "Free 6 GiB of 10 GiB")
}

func TestConsoleRecognizesTheDeadLetterQueueOfASubscription(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("q", nil)
	s.CreateQueue("undelivered", nil)
	v := s.OpenConsole(console.Options{})
	v.Post("/ui/topics", "do", "create-topic", "name", "t")
	v.Post("/ui/topics/t", "do", "subscribe", "queue", "q", "deadLetterQueue", "undelivered")
	v.WantPage(http.StatusOK, "/ui/", "undelivered DLQ")
	v.WantPage(http.StatusOK, "/ui/queues/undelivered/dead-letters", "Standard Dead-letter queue", "from the topic t to q.")
}

func TestConsoleCreatesAShardedQueue(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	v := s.OpenConsole(console.Options{})
	v.WantPage(http.StatusOK, v.Post("/ui/", "do", "create", "name", "q", "type", "fifo", "YdbShards", "2"), "Owner of shard 0", "Owner of shard 1")
	v.WantPage(http.StatusOK, "/ui/queues/q.fifo/partitions", "active shard 0", "active shard 1")
	page := v.Request(http.StatusBadRequest, "/ui/", url.Values{"do": {"create"}, "name": {"r"}, "YdbShards": {"17"}, "csrf": {v.CSRF()}})
	if got := teststack.PageText(page.Body.String()); !strings.Contains(got, "Enter a whole number from 1 to 16.") {
		t.Errorf("too many shards get no error that gives the range: %.1500s", got)
	}
}

func TestConsoleChangesSelectedMessages(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := teststack.Serve(t, teststack.Options{})
	u := s.CreateQueue("q", nil)
	for _, body := range []string{"hush 1", "hush 2", "kept"} {
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": body})
	}
	s.Receive(u, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 600})
	v, readOnly := s.OpenConsole(console.Options{Token: consoleToken, Audit: log}), s.OpenConsole(console.Options{Token: consoleToken, ReadOnly: true})
	v.Request(http.StatusUnauthorized, "/ui/queues/q/messages.jsonl", nil)
	signIn(v, consoleToken, "")
	readOnly.Header = v.Header
	confirmation := func(path string) string { return v.Location(path, v.Request(http.StatusFound, path, nil)) }

	remove := confirmation("/ui/queues/q/messages/delete?contains=hush&since=1h&back=./%252e%252e/metrics")
	v.WantPage(http.StatusOK, remove, "in flight hush 1 visible hush 2 The selection has 2 messages", "Skipping 1 of the 2 messages: in flight.", "Delete 1 message ")
	for _, do := range []string{"change", "replay", "cancel-replay"} {
		readOnly.Request(http.StatusForbidden, remove, url.Values{"do": {do}, "csrf": {v.CSRF()}})
	}
	for _, path := range []string{remove, "/ui/queues/q/messages?contains=hush", "/ui/queues/q/messages/0/1"} {
		if text := teststack.PageText(readOnly.WantPage(http.StatusOK, path, "hush 2")); regexp.MustCompile(`(Delete|Redrive|Release) (\d|message |matches|ticked)`).MatchString(text) {
			t.Errorf("the read-only page %s offers a change: %s", path, text)
		}
	}
	v.WantPage(http.StatusOK, confirm(v, remove), "Deleted 1 message.", "hush 1", "kept")
	skipped := v.WantPage(http.StatusOK, confirm(v, confirmation("/ui/queues/q/messages/redrive?contains=kept")), "Moved 0 messages. Skipped 1 message: no source queue")
	if !strings.Contains(skipped, `class="note warn" role="status"`) {
		t.Error("a change that has skipped every message is reported as a success")
	}
	v.WantPage(http.StatusOK, "/ui/queues/q/replay", "It reaches those that arrived", "deleted hush 2")
	v.WantPage(http.StatusOK, "/ui/queues/q/messages/0/1?state=deleted", "hush 2", "Replay message")
	v.WantPage(http.StatusNotFound, "/ui/queues/q/messages/erase", "Page not found")
	v.WantPage(http.StatusBadRequest, "/ui/queues/q/messages.jsonl?filter=%7B", "Filter is not a valid filter policy")

	var records string
	for _, e := range teststack.AuditRecords(t, log, path) {
		records += fmt.Sprintln(e.Action, e.Resource, e.Detail)
	}
	if !strings.Contains(records, "DeleteMessages q changed 1 of 1") || !strings.Contains(records, "RedriveMessages q changed 0 of 1") || strings.Contains(records, "hush") {
		t.Errorf("the audit log has %s", records)
	}
}

func TestConsoleLosesNoInput(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("q", nil)
	v := s.OpenConsole(console.Options{})
	post := func(status int, path string, form url.Values, want string) {
		t.Helper()
		form.Set("csrf", v.CSRF())
		if got := teststack.PageText(v.Request(status, path, form).Body.String()); !strings.Contains(got, want) {
			t.Errorf("%s does not show %q: %.1500s", path, want, got)
		}
	}
	// The action fails, and so does the page that has its form.
	post(http.StatusNotFound, "/ui/queues/q/messages/0/7", url.Values{"do": {"send"}, "body": {"a long draft"}, "DelaySeconds": {"901"}}, "a long draft")
	post(http.StatusBadRequest, "/ui/queues/q", url.Values{"do": {"attributes"}, "maxReceiveCount": {"3"}}, "maxReceiveCount needs a dead-letter queue")
	post(http.StatusBadRequest, "/ui/", url.Values{"do": {"create"}, "name": {"r"}, "deadLetterQueue": {"q"}, "maxReceiveCount": {"x"}}, "Enter a whole number from 1 to 1,000.")
	v.WantPage(http.StatusOK, v.Post("/ui/queues/q/messages/0/7", "do", "send", "body", "sent draft"), "The message was sent", "sent draft")
}

func TestConsoleChartsAQueueWithoutKeepingItOpen(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute }}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		u := s.CreateQueue("q", nil)
		s.CreateQueue("unused", nil)
		v.WantPage(http.StatusOK, "/ui/health") // Without a visit, only open queues are counted.
		testcheck.Elapse(5 * time.Second)       // Act between two samples.
		consume := func(n int) {
			for _, m := range s.Receive(u, object{"MaxNumberOfMessages": n}) {
				s.Call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": m["ReceiptHandle"]})
			}
		}
		for round := range 4 {
			if round == 2 {
				testcheck.Must(t, s.Control.Split("/local/q", 0))
			}
			for range 10 {
				s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "m"})
			}
			consume(5)
			testcheck.Elapse(10 * time.Second)
		}
		var series struct{ Visible, In, Out []float64 }
		testcheck.Must(t, json.Unmarshal([]byte(v.Attribute("/ui/queues/q", "data-series")), &series))
		if got, want := fmt.Sprint(series), "{[0 5 10 15 20 20] [0 1 1 1 1 0] [0 0 0.5 0.5 0.5 0]}"; got != want {
			t.Errorf("the series are %s, want %s", got, want)
		}
		v.WantPage(http.StatusOK, "/ui/queues/q/partitions", "0 split", "1 active child of 0", "2 active child of 0")

		for range 3 {
			testcheck.Elapse(30 * time.Second)
			v.WantPage(http.StatusOK, "/ui/queues/q", "Visible 20")
			v.WantPage(http.StatusOK, "/ui/?sort=visible&order=asc", "unused 0 0 0", "q 20 0 0")
		}
		if teststack.IsLoaded(s, "q") || teststack.IsLoaded(s, "unused") {
			t.Error("a queue is open although only the console looks at it")
		}
	})
}

func TestConsoleExplainsThatTheDatabaseIsAway(t *testing.T) {
	t.Parallel()
	away := teststack.Options{Log: new(testcheck.Log), Control: func(c *topicd.Control) { c.Fail("DescribeTopic", 1<<30, Ydb.StatusIds_UNAVAILABLE) }}
	teststack.Run(t, away, func(_ *testing.T, s *teststack.Stack) {
		testcheck.Elapse(time.Minute) // The catalog reports the cause once it has given up its first attempt.
		v := s.OpenConsole(console.Options{Checks: map[string]admin.Check{"catalog": func(context.Context) error { return s.Catalog.Ready() }}})
		for _, path := range []string{"/ui/", "/ui/queues/q", "/ui/topics"} {
			v.WantPage(http.StatusServiceUnavailable, path, "The database is unavailable", "UNAVAILABLE")
		}
		v.WantPage(http.StatusOK, "/ui/health", "catalog failing", "UNAVAILABLE")
	})
}

// BenchmarkConsoleList renders the list of 10,000 queues. Each iteration of "first" is the first
// page of a new console, which has counted nothing yet.
func BenchmarkConsoleList(b *testing.B) {
	s := teststack.New(b, teststack.Options{Catalog: func(o *catalog.Options) { o.RefreshInterval = time.Hour }})
	var g errgroup.Group
	g.SetLimit(64)
	for i := range 10_000 {
		g.Go(func() error {
			_, _, err := s.Catalog.Create(b.Context(), catalog.CreateRequest{Name: fmt.Sprintf("queue-%05d", i)})
			return err
		})
	}
	testcheck.Must(b, g.Wait())
	b.Run("first", func(b *testing.B) {
		for b.Loop() {
			s.OpenConsole(console.Options{}).Request(http.StatusOK, "/ui/", nil)
		}
	})
	v := s.OpenConsole(console.Options{})
	for _, query := range []string{"page=100", "q=-099", "sort=visible"} {
		b.Run(query, func(b *testing.B) {
			for b.Loop() {
				v.Request(http.StatusOK, "/ui/?"+query, nil)
			}
		})
	}
}
