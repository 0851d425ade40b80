package admin_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// adminPort serves the admin port of a stack over real HTTP.
func adminPort(t *testing.T, s *teststack.Stack) *httptest.Server {
	t.Helper()
	h := admin.New(admin.Options{API: s.Server.Overview()})
	web := httptest.NewServer(h)
	t.Cleanup(web.Close)
	return web
}

// fetch gets a path of the admin port; into may be nil.
func fetch(t *testing.T, client *http.Client, url string, status int, into any) []byte {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	testcheck.Must(t, err)
	res, err := client.Do(r)
	testcheck.Must(t, err)
	body, err := io.ReadAll(res.Body)
	testcheck.Must(t, err)
	testcheck.Must(t, res.Body.Close())
	if res.StatusCode != status || res.Header.Get("Content-Type") != "application/json" {
		t.Fatalf("%s: status %d, %s, want %d: %s", url, res.StatusCode, res.Header.Get("Content-Type"), status, body)
	}
	if into != nil {
		testcheck.Must(t, json.Unmarshal(body, into))
	}
	return body
}

// describeQueue gets one queue from the admin port.
func describeQueue(t *testing.T, web *httptest.Server, name string) (q admin.Queue) {
	t.Helper()
	fetch(t, web.Client(), web.URL+"/api/queues/"+name, http.StatusOK, &q)
	return q
}

func TestAdminListsQueues(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	web := adminPort(t, s)
	var want []string
	for i := range 7 {
		name := fmt.Sprintf("dir/q%d", i)
		s.CreateQueue(name, nil)
		want = append(want, name)
	}
	s.CreateQueue("orders.fifo", object{"FifoQueue": "true"})
	s.CreateYDBTopic("/local/foreign", 1) // no queue
	var got []string
	token := ""
	for range 4 {
		var page admin.QueueList
		fetch(t, web.Client(), web.URL+"/api/queues?prefix=dir/&limit=2&page_token="+token, http.StatusOK, &page)
		if page.Version != 1 || len(page.Queues) > 2 || page.LastError != "" {
			t.Errorf("page %+v", page)
		}
		for _, q := range page.Queues {
			got = append(got, q.Name)
		}
		if token = page.NextPageToken; token == "" {
			break
		}
	}
	if !slices.Equal(got, want) || token != "" {
		t.Errorf("pages have %v, want %v; token %q", got, want, token)
	}
	var all admin.QueueList
	fetch(t, web.Client(), web.URL+"/api/queues", http.StatusOK, &all)
	last := all.Queues[len(all.Queues)-1]
	last.Created = 0
	if diff := cmp.Diff(admin.QueueEntry{
		Name: "orders.fifo", FIFO: true, Topic: "/local/orders.fifo", Consumer: "ydb-sqs-consumer",
	}, last); len(all.Queues) != 8 || diff != "" {
		t.Errorf("%d queues, the last (-want +got):\n%s", len(all.Queues), diff)
	}
	var none admin.QueueList
	if body := fetch(t, web.Client(), web.URL+"/api/queues?prefix=zz", http.StatusOK, &none); !strings.Contains(string(body), `"queues": []`) {
		t.Errorf("without any queue: %s", body)
	}
}

func TestAdminNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	web := adminPort(t, s)
	s.CreateQueue("dir/orders", nil)
	var page admin.QueueList
	s.CreateQueue("dir/z", nil)
	fetch(t, web.Client(), web.URL+"/api/queues?limit=1", http.StatusOK, &page)
	for path, want := range map[string]struct {
		status int
		text   string
	}{
		"/api/queues?limit=0":                                   {400, `limit is "0"`},
		"/api/queues?limit=1001":                                {400, `limit is "1001"`},
		"/api/queues?depth=yes":                                 {400, `depth is "yes" and must be true or false`},
		"/api/queues?limit=":                                    {400, `limit is ""`},
		"/api/queues?limit=ten":                                 {400, "from 1 to 1000"},
		"/api/queues?limit=1&limit=2":                           {400, "limit is given 2 times"},
		"/api/queues?limt=1":                                    {400, `parameter "limt" is not known: the valid parameters are prefix, limit, page_token`},
		"/api/queues?page_token=%2A":                            {400, `page_token is "*"`},
		"/api/queues?page_token=LyAv":                           {400, `page_token is "LyAv"`},
		"/api/queues?prefix=a;b":                                {400, "the query cannot be decoded"},
		"/api/queues?prefix=e&page_token=" + page.NextPageToken: {400, `another prefix than "e"`},
		"/api/queues/orders?all=1":                              {400, `parameter "all" is not known`},
		"/api/queues/orders":                                    {404, `queue "orders" does not exist`},
		"/api/queues/":                                          {404, `queue "" does not exist`},
		"/api/queues/dir/orders/":                               {404, `queue "dir/orders/" does not exist`},
		"/api/queues/dir//orders":                               {404, `queue "dir//orders" does not exist`},
		"/api/queues/../../etc":                                 {404, `queue "../../etc" does not exist`},
		"/api/queues/%00%0A%22%3Cb%3E":                          {404, `queue "\x00\n\"<b>" does not exist`},
		"/api/queues/%E2%98%83":                                 {404, `queue "☃" does not exist`},
		"/api/queues/" + strings.Repeat("x", 5000):              {404, `xxx"... does not exist`},
		"/api/things":                                           {404, `unknown path "/api/things"`},
		"/api/":                                                 {404, `unknown path "/api/"`},
	} {
		var got admin.Failure
		fetch(t, web.Client(), web.URL+path, want.status, &got)
		if got.Version != 1 || !strings.Contains(got.Error, want.text) {
			t.Errorf("%.60s: %q, want %q", path, got.Error, want.text)
		}
	}
	for _, path := range []string{"dir/orders", "dir%2Forders", "dir%2forders@ydb-sqs-consumer", "%64ir/orders"} {
		if got := describeQueue(t, web, path); got.Name != "dir/orders" {
			t.Errorf("%s is %s", path, got.Name)
		}
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, web.URL+"/api/queues", nil)
	testcheck.Must(t, err)
	res, err := web.Client().Do(r)
	testcheck.Must(t, err)
	testcheck.Must(t, res.Body.Close())
	if res.StatusCode != http.StatusMethodNotAllowed || res.Header.Get("Allow") != "GET, HEAD" {
		t.Errorf("POST: %d %v", res.StatusCode, res.Header)
	}
}

func TestAdminDescribesQueue(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"orders", "orders.fifo"} {
		fifo := strings.HasSuffix(name, ".fifo")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := teststack.Serve(t, teststack.Options{})
			web := adminPort(t, s)
			attributes := object{"VisibilityTimeout": "300"}
			dead := strings.Replace("dead"+name, "orders", "", 1)
			if fifo {
				attributes["FifoQueue"] = "true"
				s.CreateQueue(dead, object{"FifoQueue": "true"})
			} else {
				s.CreateQueue(dead, nil)
			}
			attributes["RedrivePolicy"] = `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:` + dead + `","maxReceiveCount":3}`
			q := s.CreateQueue(name, attributes)
			s.Call("TagQueue", object{"QueueUrl": q, "Tags": object{"team": "a"}})
			send := func(body, group string) {
				m := object{"QueueUrl": q, "MessageBody": body}
				if fifo {
					m["MessageGroupId"], m["MessageDeduplicationId"] = group, body
				}
				s.Call("SendMessage", m)
			}
			for i := range 8 {
				send(fmt.Sprint("m", i), fmt.Sprint("g", i))
			}
			if len(s.Receive(q, object{"MaxNumberOfMessages": 1})) != 1 {
				t.Fatal("nothing was received")
			}
			testcheck.Must(t, s.Control.Split("/local/"+name, 0))
			for i := range 8 {
				send(fmt.Sprint("n", i), fmt.Sprint("h", i))
			}
			var got admin.Queue
			testcheck.Eventually(t, 10*time.Second, "the children are served", func() bool {
				got = describeQueue(t, web, name)
				return got.State == admin.StateOpen && len(got.Partitions) == 3 && got.Counts == admin.QueueCounts{Waiting: 15, InFlight: 1, Complete: true}
			})
			if got.Version != 1 || got.FIFO != fifo || len(got.Errors) != 0 || got.Attributes["VisibilityTimeout"] != "300" ||
				got.Attributes["MessageRetentionPeriod"] != "345600" || got.Tags["team"] != "a" || got.Topic != "/local/"+name ||
				time.Since(time.UnixMilli(got.Time)) > time.Minute {
				t.Errorf("%+v", got)
			}
			if want := (admin.DeadLetter{Target: dead, TargetExists: true, MaxReceiveCount: 3, Sources: []string{}, Subscriptions: []admin.Subscription{}}); !cmp.Equal(got.DeadLetter, want) {
				t.Errorf("dead letters: %+v", got.DeadLetter)
			}
			if from := describeQueue(t, web, dead).DeadLetter; !cmp.Equal(from.Sources, []string{name}) || from.Target != "" {
				t.Errorf("the dead-letter queue has %+v", from)
			}
			parent := got.Partitions[0]
			left := got.Partitions[1]
			right := got.Partitions[2]
			if parent.Active || !cmp.Equal(parent.Children, []int64{1, 2}) || parent.EndOffset != 8 || *parent.InFlight != 1 || *parent.Waiting != 7 ||
				!left.Active || !cmp.Equal(left.Parents, []int64{0}) || left.KeyRange.To == "" || left.KeyRange.To != right.KeyRange.From ||
				left.EndOffset+right.EndOffset != 8 {
				t.Errorf("partitions %+v", got.Partitions)
			}
			sent := int64(0)
			for _, p := range got.Partitions {
				sent += p.Write.SentMessages
				if !p.ServedHere || p.Owner != "sqsgate" || p.LastError != "" || p.EndOffset > 0 && p.Write.BytesPerSecond == 0 {
					t.Errorf("partition %+v", p)
				}
			}
			if sent != 16 {
				t.Errorf("%d messages were sent", sent)
			}
		})
	}
}

// Sends that a FIFO partition throttles are counted for that partition.
func TestAdminCountsThrottledSends(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("a.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		const batches = 130 // more than one second's quota plus what may wait for 200 ms
		results := make(chan bool)
		for i := range batches {
			var entries []object
			for k := range 10 {
				entries = append(entries, object{"Id": fmt.Sprint(k), "MessageBody": fmt.Sprint(i, "/", k), "MessageGroupId": fmt.Sprint(i)})
			}
			go func() { results <- s.OfferBatch(q, entries) }()
		}
		rejected := 0
		for range batches {
			if <-results {
				rejected += 10
			}
		}
		got := s.DescribeQueue("a.fifo")
		if n := got.Partitions[0].Write.ThrottledSends; rejected < 10 || n != int64(rejected) {
			t.Errorf("%d throttled sends are shown, %d were refused", n, rejected)
		}
	})
}

// Describing a closed queue does not open it, and its counts stay correct.
func TestAdminOpensNothing(t *testing.T) {
	t.Parallel()
	p := teststack.Options{Consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute }}
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("orders", object{"VisibilityTimeout": "0"})
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "a"})
		if got := s.DescribeQueue("orders"); got.State != admin.StateClosed || got.Counts != (admin.QueueCounts{Waiting: 1, Complete: true}) || got.Partitions[0].Waiting != nil {
			t.Errorf("never opened: %+v", got)
		}
		if n := len(s.Receive(q, nil)); n != 1 {
			t.Fatalf("received %d", n)
		}
		for range 30 {
			testcheck.Elapse(5 * time.Second)
			s.DescribeQueue("orders")
		}
		want := admin.QueueCounts{Waiting: 1, Complete: true}
		if got := s.DescribeQueue("orders"); got.State != admin.StateClosed || got.Counts != want || len(got.Errors) != 0 {
			t.Errorf("idle: %+v", got)
		}
		var list admin.QueueList
		s.AdminGetRemote("/api/queues", http.StatusOK, &list)
		if list.Queues[0].Open {
			t.Errorf("%+v", list)
		}
	})
}

// The description reports the problem if a queue's topic is inaccessible or the server does not respond.
func TestAdminDescribesProblems(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Catalog: func(o *catalog.Options) { o.RefreshInterval = 20 * time.Millisecond }}, describesProblems)
}

func describesProblems(t *testing.T, s *teststack.Stack) {
	t.Helper()

	q := s.CreateQueue("orders", object{"VisibilityTimeout": "300"})
	s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "a"})
	s.Receive(q, nil)
	testcheck.Elapse(time.Second) // The queue would close at once if one of its own descriptions met the fault.

	restore := s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		of, ok := p.Message.(interface{ GetPath() string })
		if ok && p.Direction == topicd.FromClient && of.GetPath() == "/local/orders" && strings.HasPrefix(p.Method, "Describe") {
			return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
		}
		return topicd.Fault{}
	})
	defer restore()
	got := s.DescribeQueue("orders")
	if len(got.Errors) == 0 || !strings.Contains(got.Errors[0], "/local/orders") || got.Counts.InFlight != 1 || got.Counts.Complete {
		t.Errorf("the topic is not described: %+v", got)
	}

	s.Control.KillSessions("/local/orders")
	testcheck.Eventually(t, 10*time.Second, "the queue is said to be hidden", func() bool {
		_, err := s.Do(t.Context(), s.Request("ReceiveMessage", object{"QueueUrl": q}))
		testcheck.Must(t, err)
		got = s.DescribeQueue("orders")
		return slices.ContainsFunc(got.Errors, func(s string) bool { return strings.Contains(s, "lacks permissions") })
	})
	if got.Attributes["VisibilityTimeout"] != "300" || got.Counts.Complete || got.Partitions == nil {
		t.Errorf("%+v", got)
	}
	var list admin.QueueList
	s.AdminGetRemote("/api/queues", http.StatusOK, &list)
	if !strings.Contains(list.Queues[0].LastError, "lacks permissions") {
		t.Errorf("%+v", list)
	}

	restore()
	testcheck.Eventually(t, 10*time.Second, "the trouble is over", func() bool {
		got = s.DescribeQueue("orders")
		return len(got.Errors) == 0 && got.Counts == admin.QueueCounts{InFlight: 1, Complete: true}
	})
}
