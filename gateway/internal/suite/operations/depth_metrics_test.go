package operations_test

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/depth"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func wantDepth(t *testing.T, values map[string]float64, queue string, want admin.QueueDepth) {
	t.Helper()
	age, found := values["oldest_message_age_seconds "+queue]
	count := func(state string) int64 { return int64(values["messages "+queue+" "+state]) }
	got := admin.QueueDepth{Waiting: count("visible"), InFlight: count("in_flight"), Delayed: count("delayed"), OldestAgeSeconds: float64(int(age))}
	if !found || got != want {
		t.Errorf("%s has %+v (exported: %t), want %+v", queue, got, found, want)
	}
}

// wantAdminDepth checks the first queue of the list, and its description.
func wantAdminDepth(t *testing.T, s *teststack.Stack, want admin.QueueDepth) {
	t.Helper()
	var list admin.QueueList
	s.AdminGetRemote("/api/queues?depth=true", http.StatusOK, &list)
	q := s.DescribeQueue(list.Queues[0].Name)
	if list.Queues[0].Depth == nil || q.OldestAgeSeconds == nil || !q.Counts.Complete {
		t.Fatalf("not counted: %+v, %+v", list, q)
	}
	described := admin.QueueDepth{Waiting: q.Counts.Waiting, InFlight: q.Counts.InFlight, Delayed: q.Counts.Delayed, OldestAgeSeconds: *q.OldestAgeSeconds}
	for _, got := range []admin.QueueDepth{*list.Queues[0].Depth, described} {
		got.OldestAgeSeconds = float64(int(got.OldestAgeSeconds))
		if got != want {
			t.Errorf("the admin API shows %+v, want %+v", got, want)
		}
	}
}

// holdOneOfSeven sends seven messages a second apart, holds the first and deletes the second.
func holdOneOfSeven(t *testing.T, s *teststack.Stack, name string) {
	t.Helper()
	fifo, attributes := strings.HasSuffix(name, ".fifo"), object{"VisibilityTimeout": "600"}
	if fifo {
		attributes["FifoQueue"], attributes["ContentBasedDeduplication"] = "true", "true"
	}
	q := s.CreateQueue(name, attributes)
	for i := range 7 {
		m := object{"QueueUrl": q, "MessageBody": fmt.Sprint(i)}
		if fifo {
			m["MessageGroupId"] = fmt.Sprint(i)
		}
		s.Call("SendMessage", m)
		testcheck.Elapse(time.Second)
	}
	received := s.Receive(q, object{"MaxNumberOfMessages": 2})
	s.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": received[1]["ReceiptHandle"]})
}

func TestDepthOfOpenQueueAndAfterRestart(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	for _, name := range []string{"orders", "orders.fifo"} {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			s := teststack.New(t, teststack.Options{SharedServer: server})
			holdOneOfSeven(t, s, name)
			want := admin.QueueDepth{Waiting: 5, InFlight: 1, OldestAgeSeconds: 7}
			wantDepth(t, teststack.NewScraper(t, s, teststack.AllQueues()).Scrape(), name, want)
			wantAdminDepth(t, s, want)

			testcheck.Must(t, s.Consumer.Close(t.Context()))
			s = teststack.New(t, teststack.Options{SharedServer: server})
			testcheck.Must(t, s.Catalog.Await(t.Context()))
			metrics := teststack.NewScraper(t, s, teststack.AllQueues())
			wantDepth(t, metrics.Refreshed(), name, want)
			wantAdminDepth(t, s, want)
			testcheck.Elapse(600 * time.Second)
			wantDepth(t, metrics.Refreshed(), name, admin.QueueDepth{Waiting: 6, OldestAgeSeconds: 607})
			if teststack.IsLoaded(s, name) {
				t.Error("monitoring opened the queue")
			}
		})
	}
}

func TestDepthWithoutConsumer(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		metrics := teststack.NewScraper(t, s, teststack.AllQueues())
		q := s.CreateQueue("orders", object{"MessageRetentionPeriod": "120"})
		wantDepth(t, metrics.Refreshed(), "orders", admin.QueueDepth{})
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "later", "DelaySeconds": 60})
		testcheck.Elapse(10 * time.Second)
		wantDepth(t, metrics.Refreshed(), "orders", admin.QueueDepth{Delayed: 1, OldestAgeSeconds: 10})
		records := make([]codec.Record, 2500)
		for i := range records {
			records[i] = codec.Record{Codec: codec.Raw, Data: []byte("from the Topic API")}
		}
		s.WriteRecords("/local/orders", 0, "writer", records...)
		wantDepth(t, metrics.Refreshed(), "orders", admin.QueueDepth{Waiting: 2500, Delayed: 1, OldestAgeSeconds: 10})
		testcheck.Elapse(55 * time.Second)
		wantDepth(t, metrics.Refreshed(), "orders", admin.QueueDepth{Waiting: 2501, OldestAgeSeconds: 65})
		testcheck.Elapse(60 * time.Second)
		wantDepth(t, metrics.Refreshed(), "orders", admin.QueueDepth{Waiting: 2500, OldestAgeSeconds: 115})
		testcheck.Elapse(10 * time.Second)
		wantDepth(t, metrics.Refreshed(), "orders", admin.QueueDepth{})
		if teststack.IsLoaded(s, "orders") {
			t.Error("monitoring opened the queue")
		}
	})
}

func TestDepthAfterSplit(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("a.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		for i := range 8 {
			if i == 3 {
				testcheck.Must(t, s.Control.Split("/local/a.fifo", 0))
			}
			s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": fmt.Sprint(i), "MessageGroupId": fmt.Sprint(i)})
			testcheck.Elapse(time.Second)
		}
		metrics, want := teststack.NewScraper(t, s, teststack.AllQueues()), admin.QueueDepth{Waiting: 8, OldestAgeSeconds: 8}
		wantDepth(t, metrics.Refreshed(), "a.fifo", want)
		testcheck.Must(t, s.Consumer.Close(t.Context()))
		wantDepth(t, metrics.Refreshed(), "a.fifo", want)
	})
}

// A dead letter keeps its send time, so the oldest message need not be the first.
func TestDepthOfDeadLetters(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		dead := s.CreateQueue("dead", nil)
		q := s.CreateQueue("orders", object{
			"VisibilityTimeout": "0",
			"RedrivePolicy":     `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead","maxReceiveCount":1}`,
		})
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "old"})
		testcheck.Elapse(30 * time.Second)
		s.Call("SendMessage", object{"QueueUrl": dead, "MessageBody": "new"})
		s.Receive(q, nil)
		s.Receive(q, object{"WaitTimeSeconds": 0})
		testcheck.Elapse(5 * time.Second)
		values := teststack.NewScraper(t, s, teststack.AllQueues()).Refreshed()
		wantDepth(t, values, "orders", admin.QueueDepth{})
		wantDepth(t, values, "dead", admin.QueueDepth{Waiting: 2, OldestAgeSeconds: 35})
	})
}

func TestDepthBoundAndFilter(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("a", nil)
		s.CreateQueue("b.fifo", object{"FifoQueue": "true"})
		s.CreateQueue("c", nil)
		s.CreateQueue("Filtered", teststack.RedriveTo("a"))
		values := teststack.NewScraper(t, s, depth.Options{MaxQueues: 2, Filter: regexp.MustCompile("^[a-z]")}).Refreshed()
		want := map[string]float64{"info true false a": 1, "info false true b.fifo": 1, "depth_omitted": 1, "depth_unknown": 0, "traffic_omitted": 0, "reader_omitted": 0}
		for _, name := range []string{"a", "b.fifo"} {
			want["retention_seconds "+name] = 345600
			for _, key := range []string{"messages %s visible", "messages %s in_flight", "messages %s delayed", "oldest_message_age_seconds %s"} {
				want[fmt.Sprintf(key, name)] = 0
			}
		}
		if diff := cmp.Diff(want, values); diff != "" {
			t.Errorf("metrics (-want +got):\n%s", diff)
		}
	})
}

func TestDepthExportsImportantQueuesFirst(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("a-idle", nil)
		s.Receive(s.CreateQueue("v-open", nil), object{"WaitTimeSeconds": 0})
		s.CreateQueue("w-empty-dlq", nil)
		s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("x-backlog", teststack.RedriveTo("w-empty-dlq")), "MessageBody": "m"})
		s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("y-dlq", nil), "MessageBody": "m"})
		s.CreateQueue("z-idle", teststack.RedriveTo("y-dlq"))
		order := []string{"y-dlq", "x-backlog", "w-empty-dlq", "v-open", "a-idle"}
		for maxQueues := 1; maxQueues <= len(order); maxQueues++ {
			values := teststack.NewScraper(t, s, depth.Options{MaxQueues: maxQueues}).Refreshed()
			for i, name := range order {
				if _, exported := values["messages "+name+" visible"]; exported != (i < maxQueues) {
					t.Errorf("with room for %d queues, %s is exported: %t", maxQueues, name, exported)
				}
			}
			if got := values["depth_omitted"]; got != float64(6-maxQueues) {
				t.Errorf("with room for %d queues, %v are omitted", maxQueues, got)
			}
		}
	})
}

// More queues are omitted than one refresh counts, and the last of them has the only message.
func TestDepthFindsBacklogAmongOmittedQueues(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for i := range 260 {
			s.Receive(s.CreateQueue(fmt.Sprint("q", i), nil), object{"WaitTimeSeconds": 0})
		}
		s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("z", nil), "MessageBody": "m"})
		metrics := teststack.NewScraper(t, s, depth.Options{MaxQueues: 1})
		if _, exported := metrics.Refreshed()["messages z visible"]; exported {
			t.Error("one refresh counted all omitted queues")
		}
		wantDepth(t, metrics.Refreshed(), "z", admin.QueueDepth{Waiting: 1})
	})
}

func TestDeadLetterQueueOfSubscription(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("undelivered", nil)
		s.CreateQueue("orders", nil)
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("events")...)
		s.CallSNS("Subscribe", teststack.SubscribeParams("events", "orders", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("undelivered"))...)
		values := teststack.NewScraper(t, s, teststack.AllQueues()).Refreshed()
		if values["info true false undelivered"] != 1 || values["info false false orders"] != 1 {
			t.Errorf("metrics: %v", values)
		}
		q, err := s.Server.Overview().Describe(t.Context(), "undelivered")
		testcheck.Must(t, err)
		want := admin.DeadLetter{Sources: []string{}, Subscriptions: []admin.Subscription{{Topic: "events", Queue: "orders"}}}
		if diff := cmp.Diff(want, q.DeadLetter); diff != "" {
			t.Errorf("dead_letter (-want +got):\n%s", diff)
		}
	})
}

// Scrapes keep no queue open. Each costs an idle queue one DescribeConsumer call and nothing else.
func TestDepthCostWhenIdle(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute }}, func(t *testing.T, s *teststack.Stack) {
		metrics := teststack.NewScraper(t, s, teststack.AllQueues())
		for _, name := range []string{"used", "backlog"} {
			s.Call("SendMessage", object{"QueueUrl": s.CreateQueue(name, object{"VisibilityTimeout": "1"}), "MessageBody": "a"})
		}
		s.Receive(s.QueueURL("used"), nil)
		for range 8 {
			metrics.Scrape()
			testcheck.Elapse(15 * time.Second)
		}
		if teststack.IsLoaded(s, "used") {
			t.Error("scrapes kept the queue open")
		}
		values := metrics.Refreshed()
		wantDepth(t, values, "used", admin.QueueDepth{Waiting: 1, OldestAgeSeconds: 120})
		wantDepth(t, values, "backlog", admin.QueueDepth{Waiting: 1, OldestAgeSeconds: 120})
		synctest.Wait()
		var mu sync.Mutex
		calls := make(map[string]int)
		defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			mu.Lock()
			defer mu.Unlock()
			if p.Direction == topicd.FromClient && (strings.Contains(p.Path, "used") || strings.Contains(p.Path, "backlog")) && p.Method != "DescribeTopic" {
				calls[p.Method]++ // DescribeTopic is the catalog's periodic refresh.
			}
			return topicd.Fault{}
		})()
		metrics.Scrape()
		testcheck.Elapse(10 * time.Minute)
		mu.Lock()
		defer mu.Unlock()
		if want := map[string]int{"DescribeConsumer": 2}; !maps.Equal(calls, want) {
			t.Errorf("calls in the ten minutes after a scrape: %v, want %v", calls, want)
		}
	})
}

func TestStaleDepthIsNotExported(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		metrics := teststack.NewScraper(t, s, teststack.AllQueues())
		holdOneOfSeven(t, s, "open")
		s.Call("SendMessage", object{"QueueUrl": s.CreateQueue("closed", nil), "MessageBody": "a"})
		metrics.Refreshed()
		synctest.Wait()
		restore := s.Control.Intercept(func(p topicd.Passing) topicd.Fault { return topicd.Fault{Drop: p.Method == "DescribeConsumer"} })
		testcheck.Elapse(time.Minute)
		wantDepth(t, metrics.Scrape(), "closed", admin.QueueDepth{Waiting: 1})
		testcheck.Elapse(4 * time.Minute)
		want := map[string]float64{"info false false closed": 1, "info false false open": 1, "depth_omitted": 0, "depth_unknown": 2}
		maps.Copy(want, map[string]float64{"retention_seconds closed": 345600, "retention_seconds open": 345600, "traffic_omitted": 0, "reader_omitted": 0})
		if diff := cmp.Diff(want, metrics.Scrape()); diff != "" {
			t.Errorf("metrics (-want +got):\n%s", diff)
		}
		restore()
		testcheck.Elapse(time.Minute)
		wantDepth(t, metrics.Refreshed(), "closed", admin.QueueDepth{Waiting: 1, OldestAgeSeconds: 360})
	})
}

func TestOnlyTheOwnerExportsDepth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		holdOneOfSeven(t, f.All[0].Stack, "orders")
		owner, others := f.Owner("orders")
		want := admin.QueueDepth{Waiting: 5, InFlight: 1, OldestAgeSeconds: 7}
		wantDepth(t, teststack.NewScraper(t, owner.Stack, teststack.AllQueues()).Refreshed(), "orders", want)
		values := teststack.NewScraper(t, others[0].Stack, teststack.AllQueues()).Refreshed()
		if want := map[string]float64{"depth_omitted": 0, "depth_unknown": 0, "traffic_omitted": 0, "reader_omitted": 0}; !maps.Equal(values, want) {
			t.Errorf("the other gateway exports %v", values)
		}
		wantAdminDepth(t, others[0].Stack, want)
	})
}
