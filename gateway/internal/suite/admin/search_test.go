package admin_test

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
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

func TestSearchSelects(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		u := f.All[0].CreateQueue("q", nil)
		home, others := f.Owner("q")
		const first, second, zipped = `{"order":"ORD-1","total":5}`, `{"order":"ORD-2","total":50}`, `{"order":"ORD-3","total":500}`
		send := func(body, tenant string) string {
			defer func() { testcheck.Sleep(10 * time.Minute) }()
			return teststack.Text(home.Call("SendMessage", object{"QueueUrl": u, "MessageBody": body, "MessageAttributes": object{
				"tenant": object{"DataType": "String", "StringValue": tenant}, "key": object{"DataType": "Binary", "BinaryValue": "AP8="},
			}})["MessageId"])
		}
		send(first, "a=b&c")
		id := send(second, "other")
		home.WriteRecords("/local/q", 0, "writer", teststack.GzipRecord(t, []byte(zipped)))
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
			others[0].WantFound("q", query, want...)
		}
		for query, want := range map[string]string{
			"since=yesterday": `since is \"yesterday\"`, "until=-5m": "until is", "since=1m&until=1h": "is later than until",
			"filter=%7B": "filter is not a valid", "attribute=tenant": "NAME=VALUE", "newest=yes": "newest is",
			"contains=" + strings.Repeat("x", 4097):                                           "longer than 4096",
			"page_token=" + home.PeekMessages("q/messages?newest=true&limit=1").NextPageToken: "another order",
		} {
			if got := home.AdminGet("q/messages?"+query, http.StatusBadRequest, nil); !strings.Contains(got, want) {
				t.Errorf("%.50s: got %s, want %s", query, got, want)
			}
		}
	})
}

func TestSearchSkipsByTime(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, teststack.Options{Server: func(o *topicd.Options) { o.BlobBytes = 1 }}) // A read by time begins with a whole blob.
		s.CreateQueue("q", nil)
		for i := range 3 {
			s.WriteRecords("/local/q", 0, fmt.Sprint("writer", i), teststack.NumberedRecords(i*300, (i+1)*300, 0)...)
			testcheck.Sleep(time.Hour)
		}
		for query, want := range map[string]string{"since=90m": "m600", "newest=true&until=150m": "m299", "newest=true": "m899"} {
			if page := s.PeekMessages("q/messages?limit=1&" + query); len(page.Messages) != 1 || page.Messages[0].Body.Text != want || page.Scanned > 10 {
				t.Errorf("%s: found %+v by reading %d messages, want %s", query, page.Messages, page.Scanned, want)
			}
		}
		for _, query := range []string{"until=150m", "newest=true&since=90m"} {
			if bodies, scanned := s.Search("q", query+"&contains=x&limit=1"); len(bodies) > 0 || scanned < 300 || scanned >= 900 {
				t.Errorf("%s: found %q by reading %d messages", query, bodies, scanned)
			}
		}
	})
}

func TestSearchMergesShards(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		s := f.All[0]
		u := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 3))
		var sent []string
		for i := range 40 {
			sent = append(sent, fmt.Sprintf("m%02d", i))
			s.SendToShard(u, i*i%7%3, 3, sent[i])
			testcheck.Sleep(time.Second)
		}
		if got, _ := s.Search("q.fifo", "limit=7"); !slices.Equal(slices.Sorted(slices.Values(got)), sent) {
			t.Errorf("the pages have %q", got)
		}
		if page := s.PeekMessages("q.fifo/messages?limit=30"); len(page.Messages) != 30 || page.Remaining != 10 {
			t.Errorf("a page has %d messages, and %d remain", len(page.Messages), page.Remaining)
		}
		slices.Reverse(sent)
		for _, at := range f.All {
			at.WantFound("q.fifo", "newest=true&limit=7", sent...)
			at.WantFound("q.fifo", "newest=true&limit=1&contains=3", slices.DeleteFunc(slices.Clone(sent), func(b string) bool { return !strings.Contains(b, "3") })...)
			at.AdminGet("q.fifo/messages?partition=99", http.StatusBadRequest, nil)
		}
	})
}

// A stride of large messages exceeds the bounds of a page, and must neither be lost nor stop the search.
func TestNewestFirstPassesLargeMessages(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	s := teststack.Serve(t, teststack.Options{})
	s.CreateQueue("q", nil)
	s.WriteRecords("/local/q", 0, "large", teststack.NumberedRecords(0, 24, 1<<20)...)
	s.WriteRecords("/local/q", 0, "small", teststack.NumberedRecords(24, 90, 3)...)
	var want []string
	for i := 89; i >= 0; i-- {
		want = append(want, fmt.Sprintf("%-3s", fmt.Sprint("m", i)))
	}
	s.WantFound("q", "newest=true&body_limit=3", want...)
}

func TestSearchLeavesHalfOfTheReadQuota(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, teststack.Options{Profile: topicd.ProfileStrict, Consumer: func(o *consumer.Options) { o.ReadQuota = true }})
		u := s.CreateQueue("q", nil)
		s.WriteRecords("/local/q", 0, "writer", teststack.NumberedRecords(0, 12, 1<<19)...)
		s.Receive(u, object{"MaxNumberOfMessages": 1})
		testcheck.Sleep(10 * time.Second)
		began := time.Now()
		s.WantFound("q", "contains=x")
		if took := time.Since(began); took < 4500*time.Millisecond || took > 6*time.Second { // 6 MiB, less a burst of one
			t.Errorf("the search took %v at a write speed of 1 MiB/s", took)
		}
	})
}

func TestDeadLettersShowTheirOrigin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, teststack.Options{})
		s.CreateQueue("dead", nil)
		u := s.CreateQueue("source", object{"RedrivePolicy": `{"maxReceiveCount": 1, "deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:dead"}`})
		s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "poison"})
		s.Receive(u, object{"VisibilityTimeout": 60})
		testcheck.Sleep(time.Minute + time.Second)
		moved := time.Now().UnixMilli()
		s.Receive(u, object{"WaitTimeSeconds": 1})
		s.WriteRecords("/local/dead", 0, "writer", codec.Undelivered(teststack.NumberedRecords(0, 1, 0)[0], codec.Origin{Subscription: "arn", Queue: "source", Reason: "why"}))
		var got [][3]string
		page := s.PeekMessages("dead/messages")
		for _, m := range page.Messages {
			got = append(got, [3]string{m.DeadLetterSource, m.DeadLetterSubscription, m.DeadLetterReason})
		}
		if diff := cmp.Diff([][3]string{{"source", "", "it was not deleted within maxReceiveCount (receives: 1)"}, {"source", "arn", "why"}}, got); diff != "" {
			t.Fatalf("origins (-want +got):\n%s", diff)
		}
		if m := page.Messages[0]; m.Arrived < moved || m.Arrived > moved+100 || m.Sent > moved-60_000 {
			t.Errorf("it was sent at %d and arrived at %d, but was moved at %d", m.Sent, m.Arrived, moved)
		}
		s.WriteRecords("/local/dead", 0, "stranger", teststack.NumberedRecords(1, 2, 0)...)
		s.WantEdit("dead", "redrive?all=true", admin.EditResult{Matched: 3, Changed: 2, NoSource: 1})
		if got, _ := s.Search("source", ""); !slices.Equal(slices.Sorted(slices.Values(got)), []string{"m0", "poison"}) {
			t.Errorf("the source has %q", got)
		}
		s.WantFound("dead", "", "m1")
	})
}

// BenchmarkSearch compares searches of 20,000 messages of 1 KiB with only reading them from the topic.
func BenchmarkSearch(b *testing.B) {
	const count = 20_000
	s := teststack.New(b, teststack.Options{})
	s.CallRaw("CreateQueue", `"QueueName": "q"`)
	messages := make([]partition.Message, 100)
	for i := range messages {
		messages[i].Record = codec.Record{Codec: codec.Raw, Data: fmt.Appendf(nil, `{"order":"ORD-%03d","pad":"%0996d"}`, i, 0)}
	}
	for range count / len(messages) {
		testcheck.Must(b, s.Pool.Write(b.Context(), partition.Topic{Path: "/local/q"}, messages)[0].Err)
	}
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			testcheck.Must(b, ydb.SourceOf(s.Conn.Topics(), "/local/q", 0).Tail(b.Context(), 0, time.UnixMilli(0), func(*ydb.Message) {}))
		}
	})
	for name, query := range map[string]string{
		"contains": "contains=ORD-X", "newest": "newest=true&contains=ORD-X", "filter": "filter=" + url.QueryEscape(`{"order":["ORD-X"]}`),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, scanned := s.Search("q", query); scanned < count {
					b.Fatalf("only %d messages were read", scanned)
				}
			}
		})
	}
}
