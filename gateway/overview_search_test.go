package gateway_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// virtual returns a stack that works in virtual time.
func (p parts) virtual(t *testing.T) *stack {
	t.Helper()
	s := p.assemble(t)
	s.url, s.client = "http://127.0.0.1:9324", &http.Client{Transport: direct{s.handler}}
	return s
}

// search follows the pages of a query, and returns the bodies and how many messages were read.
func (s *stack) search(queue, query string) (bodies []string, scanned int64) {
	s.t.Helper()
	token := ""
	for range 1000 {
		page := s.peekMessages(queue + "/messages?" + query + "&page_token=" + token)
		for _, m := range page.Messages {
			bodies = append(bodies, m.Body.Text)
		}
		scanned += page.Scanned
		token = page.NextPageToken
		if token == "" {
			return bodies, scanned
		}
	}
	s.t.Fatalf("the search %s does not end", query)
	return nil, 0
}

func (s *stack) wantFound(queue, query string, want ...string) {
	s.t.Helper()
	if got, _ := s.search(queue, query); !slices.Equal(got, want) {
		s.t.Errorf("%s at %s: (-want +got):\n%s", query, queue, cmp.Diff(want, got))
	}
}

// numbered returns records with the bodies "m<from>" to "m<to-1>", padded to a size.
func numbered(from, to, size int) (records []codec.Record) {
	for i := from; i < to; i++ {
		body := fmt.Sprint("m", i)
		records = append(records, codec.Record{Codec: codec.Raw, Data: []byte(body + strings.Repeat(" ", max(0, size-len(body))))})
	}
	return records
}

func TestSearchSelects(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		u := f.all[0].create("q", nil)
		home, others := f.home("q")
		const first, second, zipped = `{"order":"ORD-1","total":5}`, `{"order":"ORD-2","total":50}`, `{"order":"ORD-3","total":500}`
		send := func(body, tenant string) string {
			defer func() { testcheck.Sleep(10 * time.Minute) }()
			return text(home.call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "MessageAttributes": object{
				"tenant": object{"DataType": "String", "StringValue": tenant}, "key": object{"DataType": "Binary", "BinaryValue": "AP8="},
			}})["MessageId"])
		}
		send(first, "a=b&c")
		id := send(second, "other")
		home.write("/local/q", 0, "writer", gzipRecord(t, []byte(zipped)))
		attribute := "attribute=" + url.QueryEscape("tenant=a=b&c")
		for query, want := range map[string][]string{
			"contains=ORD-3": {zipped},
			"contains=ord":   {first, second, zipped},
			"contains=ord-":  nil,
			"filter=" + url.QueryEscape(`{"total":[{"numeric":[">",10]}]}`): {second, zipped},
			attribute:                               {first},
			attribute + "&attribute=tenant%3Dother": {first, second},
			attribute + "&attribute=key%3DAP8%3D":   {first},
			attribute + "&attribute=key%3Dx":        nil,
			"id=" + strings.ToLower(id):             {second},
			"since=15m":                             {second, zipped},
			"since=15m&until=5m":                    {second},
			"until=" + time.Now().Add(-15*time.Minute).UTC().Format(time.RFC3339): {first},
			"newest=true&limit=2":        {zipped, second, first},
			"newest=true&until=5m":       {second, first},
			"newest=true&contains=:5%7D": {first},
		} {
			others[0].wantFound("q", query, want...)
		}
		for query, want := range map[string]string{
			"since=yesterday": `since is \"yesterday\"`, "until=-5m": "until is", "since=1m&until=1h": "is later than until",
			"filter=%7B": "filter is not a valid", "attribute=tenant": "NAME=VALUE", "newest=yes": "newest is",
			"contains=" + strings.Repeat("x", 4097):                                           "longer than 4096",
			"page_token=" + home.peekMessages("q/messages?newest=true&limit=1").NextPageToken: "another order",
		} {
			if got := home.peek("q/messages?"+query, http.StatusBadRequest, nil); !strings.Contains(got, want) {
				t.Errorf("%.50s: got %s, want %s", query, got, want)
			}
		}
	})
}

func TestSearchSkipsByTime(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := parts{server: func(o *topicd.Options) { o.BlobBytes = 1 }}.virtual(t) // A read by time begins with a whole blob.
		s.create("q", nil)
		for i := range 3 {
			s.write("/local/q", 0, fmt.Sprint("writer", i), numbered(i*300, (i+1)*300, 0)...)
			testcheck.Sleep(time.Hour)
		}
		for query, want := range map[string]string{"since=90m": "m600", "newest=true&until=150m": "m299", "newest=true": "m899"} {
			if page := s.peekMessages("q/messages?limit=1&" + query); len(page.Messages) != 1 || page.Messages[0].Body.Text != want || page.Scanned > 10 {
				t.Errorf("%s: found %+v by reading %d messages, want %s", query, page.Messages, page.Scanned, want)
			}
		}
		for _, query := range []string{"until=150m", "newest=true&since=90m"} {
			if bodies, scanned := s.search("q", query+"&contains=x&limit=1"); len(bodies) > 0 || scanned < 300 || scanned >= 900 {
				t.Errorf("%s: found %q by reading %d messages", query, bodies, scanned)
			}
		}
	})
}

func TestSearchMergesShards(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		s := f.all[0]
		u := s.create("q.fifo", sharded("q.fifo", 3))
		var sent []string
		for i := range 40 {
			sent = append(sent, fmt.Sprintf("m%02d", i))
			s.sendTo(u, i*i%7%3, 3, sent[i])
			testcheck.Sleep(time.Second)
		}
		if got, _ := s.search("q.fifo", "limit=7"); !slices.Equal(slices.Sorted(slices.Values(got)), sent) {
			t.Errorf("the pages have %q", got)
		}
		if page := s.peekMessages("q.fifo/messages?limit=30"); len(page.Messages) != 30 || page.Remaining != 10 {
			t.Errorf("a page has %d messages, and %d remain", len(page.Messages), page.Remaining)
		}
		slices.Reverse(sent)
		for _, at := range f.all {
			at.wantFound("q.fifo", "newest=true&limit=7", sent...)
			at.wantFound("q.fifo", "newest=true&limit=1&contains=3", slices.DeleteFunc(slices.Clone(sent), func(b string) bool { return !strings.Contains(b, "3") })...)
			at.peek("q.fifo/messages?partition=99", http.StatusBadRequest, nil)
		}
	})
}

// A stride of large messages exceeds the bounds of a page, and must neither be lost nor stop the search.
func TestNewestFirstPassesLargeMessages(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	s := newStack(t, nil)
	s.create("q", nil)
	s.write("/local/q", 0, "large", numbered(0, 24, 1<<20)...)
	s.write("/local/q", 0, "small", numbered(24, 90, 3)...)
	var want []string
	for i := 89; i >= 0; i-- {
		want = append(want, fmt.Sprintf("%-3s", fmt.Sprint("m", i)))
	}
	s.wantFound("q", "newest=true&body_limit=3", want...)
}

func TestSearchLeavesHalfOfTheReadQuota(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := parts{profile: topicd.ProfileStrict, consumer: func(o *consumer.Options) { o.ReadQuota = true }}.virtual(t)
		u := s.create("q", nil)
		s.write("/local/q", 0, "writer", numbered(0, 12, 1<<19)...)
		s.messages(u, object{"MaxNumberOfMessages": 1})
		testcheck.Sleep(10 * time.Second)
		began := time.Now()
		s.wantFound("q", "contains=x")
		if took := time.Since(began); took < 4500*time.Millisecond || took > 6*time.Second { // 6 MiB, less a burst of one
			t.Errorf("the search took %v at a write speed of 1 MiB/s", took)
		}
	})
}

func TestDeadLettersShowTheirOrigin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := parts{}.virtual(t)
		s.create("dead", nil)
		u := s.create("source", object{"RedrivePolicy": `{"maxReceiveCount": 1, "deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:dead"}`})
		s.call("SendMessage", object{"QueueUrl": u, "MessageBody": "poison"})
		s.messages(u, object{"VisibilityTimeout": 60})
		testcheck.Sleep(time.Minute + time.Second)
		moved := time.Now().UnixMilli()
		s.messages(u, object{"WaitTimeSeconds": 1})
		s.write("/local/dead", 0, "writer", codec.Undelivered(numbered(0, 1, 0)[0], codec.Origin{Subscription: "arn", Queue: "source", Reason: "why"}))
		var got [][3]string
		page := s.peekMessages("dead/messages")
		for _, m := range page.Messages {
			got = append(got, [3]string{m.DeadLetterSource, m.DeadLetterSubscription, m.DeadLetterReason})
		}
		if diff := cmp.Diff([][3]string{{"source", "", "it was not deleted within maxReceiveCount (receives: 1)"}, {"source", "arn", "why"}}, got); diff != "" {
			t.Fatalf("origins (-want +got):\n%s", diff)
		}
		if m := page.Messages[0]; m.Arrived < moved || m.Arrived > moved+100 || m.Sent > moved-60_000 {
			t.Errorf("it was sent at %d and arrived at %d, but was moved at %d", m.Sent, m.Arrived, moved)
		}
		s.write("/local/dead", 0, "stranger", numbered(1, 2, 0)...)
		s.wantEdit("dead", "redrive?all=true", admin.EditResult{Matched: 3, Changed: 2, NoSource: 1})
		if got, _ := s.search("source", ""); !slices.Equal(slices.Sorted(slices.Values(got)), []string{"m0", "poison"}) {
			t.Errorf("the source has %q", got)
		}
		s.wantFound("dead", "", "m1")
	})
}

// BenchmarkSearch compares searches of 20,000 messages of 1 KiB with only reading them from the topic.
func BenchmarkSearch(b *testing.B) {
	const count = 20_000
	s := assemble(b, nil)
	s.handle("CreateQueue", `"QueueName": "q"`)
	messages := make([]partition.Message, 100)
	for i := range messages {
		messages[i].Record = codec.Record{Codec: codec.Raw, Data: fmt.Appendf(nil, `{"order":"ORD-%03d","pad":"%0996d"}`, i, 0)}
	}
	for range count / len(messages) {
		testcheck.Must(b, s.pool.Write(b.Context(), partition.Topic{Path: "/local/q"}, messages)[0].Err)
	}
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			testcheck.Must(b, ydb.SourceOf(s.conn.Topics(), "/local/q", 0).Tail(b.Context(), 0, time.UnixMilli(0), func(*ydb.Message) {}))
		}
	})
	for name, query := range map[string]string{
		"contains": "contains=ORD-X", "newest": "newest=true&contains=ORD-X", "filter": "filter=" + url.QueryEscape(`{"order":["ORD-X"]}`),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, scanned := s.search("q", query); scanned < count {
					b.Fatalf("only %d messages were read", scanned)
				}
			}
		})
	}
}
