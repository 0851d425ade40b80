package gateway_test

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
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/internal/testsize"
	"sqsgate/topicd"
)

// scraper reads the depth metrics of one gateway.
type scraper struct {
	t        *testing.T
	registry *prometheus.Registry
}

func newScraper(t *testing.T, s *stack, opts gateway.DepthOptions) scraper {
	t.Helper()
	m := s.server.NewDepthMetrics(opts)
	t.Cleanup(m.Close)
	registry := prometheus.NewPedanticRegistry()
	testcheck.Must(t, registry.Register(m))
	return scraper{t, registry}
}

// scrape returns the values of the gauges.
func (s scraper) scrape() map[string]float64 {
	s.t.Helper()
	gauges, _ := s.gather()
	return gauges
}

// gather returns the values by the metric's short name and its label values, such as
// "messages orders visible". It fails if the scrape waits.
func (s scraper) gather() (gauges, counters map[string]float64) {
	s.t.Helper()
	began := time.Now()
	families, err := s.registry.Gather()
	testcheck.Must(s.t, err)
	if waited := time.Since(began); waited > 0 {
		s.t.Errorf("the scrape waited %s", waited)
	}
	gauges = make(map[string]float64)
	counters = make(map[string]float64)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			key := []string{strings.TrimPrefix(family.GetName(), "sqsgate_queue_")}
			for _, label := range m.GetLabel() {
				key = append(key, label.GetValue())
			}
			if m.GetCounter() != nil {
				counters[strings.Join(key, " ")] = m.GetCounter().GetValue()
			} else {
				gauges[strings.Join(key, " ")] = m.GetGauge().GetValue()
			}
		}
	}
	return gauges, counters
}

// refreshed scrapes twice, so that the values are those of the present moment.
func (s scraper) refreshed() map[string]float64 {
	s.t.Helper()
	synctest.Wait()
	s.scrape()
	synctest.Wait()
	return s.scrape()
}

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
func wantAdminDepth(t *testing.T, s *stack, want admin.QueueDepth) {
	t.Helper()
	client := directAdmin(t, s)
	var list admin.QueueList
	fetch(t, client, "http://127.0.0.1/api/queues?depth=true", http.StatusOK, &list)
	q := describeDirectly(t, client, list.Queues[0].Name)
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
func holdOneOfSeven(t *testing.T, s *stack, name string) {
	t.Helper()
	fifo, attributes := strings.HasSuffix(name, ".fifo"), object{"VisibilityTimeout": "600"}
	if fifo {
		attributes["FifoQueue"], attributes["ContentBasedDeduplication"] = "true", "true"
	}
	q := s.create(name, attributes)
	for i := range 7 {
		m := object{"QueueUrl": q, "MessageBody": fmt.Sprint(i)}
		if fifo {
			m["MessageGroupId"] = fmt.Sprint(i)
		}
		s.call("SendMessage", m)
		testcheck.Elapse(time.Second)
	}
	received := s.messages(q, object{"MaxNumberOfMessages": 2})
	s.call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": received[1]["ReceiptHandle"]})
}

func isOpen(s *stack, name string) bool {
	q, _ := s.catalog.Look(name)
	return s.consumer.Open(consumer.Spec{Topic: q.Topic, Consumer: q.Consumer, Incarnation: q.Incarnation})
}

func allDepths() gateway.DepthOptions { return gateway.DepthOptions{MaxQueues: 100} }

func TestDepthOfOpenQueueAndAfterRestart(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	for _, name := range []string{"orders", "orders.fifo"} {
		synctest.Test(t, func(t *testing.T) {
			server := testserver.Start(t, topicd.Options{})
			s := parts{on: server}.assemble(t)
			s.url, s.client = "http://127.0.0.1:9324", &http.Client{Transport: direct{s.handler}}
			holdOneOfSeven(t, s, name)
			want := admin.QueueDepth{Waiting: 5, InFlight: 1, OldestAgeSeconds: 7}
			wantDepth(t, newScraper(t, s, allDepths()).scrape(), name, want)
			wantAdminDepth(t, s, want)

			testcheck.Must(t, s.consumer.Close(t.Context()))
			s = parts{on: server}.assemble(t)
			testcheck.Must(t, s.catalog.Await(t.Context()))
			metrics := newScraper(t, s, allDepths())
			wantDepth(t, metrics.refreshed(), name, want)
			wantAdminDepth(t, s, want)
			testcheck.Elapse(600 * time.Second)
			wantDepth(t, metrics.refreshed(), name, admin.QueueDepth{Waiting: 6, OldestAgeSeconds: 607})
			if isOpen(s, name) {
				t.Error("monitoring opened the queue")
			}
		})
	}
}

func TestDepthWithoutConsumer(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		metrics := newScraper(t, s, allDepths())
		q := s.create("orders", object{"MessageRetentionPeriod": "120"})
		wantDepth(t, metrics.refreshed(), "orders", admin.QueueDepth{})
		s.call("SendMessage", object{"QueueUrl": q, "MessageBody": "later", "DelaySeconds": 60})
		testcheck.Elapse(10 * time.Second)
		wantDepth(t, metrics.refreshed(), "orders", admin.QueueDepth{Delayed: 1, OldestAgeSeconds: 10})
		records := make([]codec.Record, 2500)
		for i := range records {
			records[i] = codec.Record{Codec: codec.Raw, Data: []byte("from the Topic API")}
		}
		s.write("/local/orders", 0, "writer", records...)
		wantDepth(t, metrics.refreshed(), "orders", admin.QueueDepth{Waiting: 2500, Delayed: 1, OldestAgeSeconds: 10})
		testcheck.Elapse(55 * time.Second)
		wantDepth(t, metrics.refreshed(), "orders", admin.QueueDepth{Waiting: 2501, OldestAgeSeconds: 65})
		testcheck.Elapse(60 * time.Second)
		wantDepth(t, metrics.refreshed(), "orders", admin.QueueDepth{Waiting: 2500, OldestAgeSeconds: 115})
		testcheck.Elapse(10 * time.Second)
		wantDepth(t, metrics.refreshed(), "orders", admin.QueueDepth{})
		if isOpen(s, "orders") {
			t.Error("monitoring opened the queue")
		}
	})
}

func TestDepthAfterSplit(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		q := s.create("a.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"})
		for i := range 8 {
			if i == 3 {
				testcheck.Must(t, s.control.Split("/local/a.fifo", 0))
			}
			s.call("SendMessage", object{"QueueUrl": q, "MessageBody": fmt.Sprint(i), "MessageGroupId": fmt.Sprint(i)})
			testcheck.Elapse(time.Second)
		}
		metrics, want := newScraper(t, s, allDepths()), admin.QueueDepth{Waiting: 8, OldestAgeSeconds: 8}
		wantDepth(t, metrics.refreshed(), "a.fifo", want)
		testcheck.Must(t, s.consumer.Close(t.Context()))
		wantDepth(t, metrics.refreshed(), "a.fifo", want)
	})
}

// A dead letter keeps its send time, so the oldest message need not be the first.
func TestDepthOfDeadLetters(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		dead := s.create("dead", nil)
		q := s.create("orders", object{
			"VisibilityTimeout": "0",
			"RedrivePolicy":     `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead","maxReceiveCount":1}`,
		})
		s.call("SendMessage", object{"QueueUrl": q, "MessageBody": "old"})
		testcheck.Elapse(30 * time.Second)
		s.call("SendMessage", object{"QueueUrl": dead, "MessageBody": "new"})
		s.messages(q, nil)
		s.messages(q, object{"WaitTimeSeconds": 0})
		testcheck.Elapse(5 * time.Second)
		values := newScraper(t, s, allDepths()).refreshed()
		wantDepth(t, values, "orders", admin.QueueDepth{})
		wantDepth(t, values, "dead", admin.QueueDepth{Waiting: 2, OldestAgeSeconds: 35})
	})
}

func TestDepthBoundAndFilter(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("a", nil)
		s.create("b.fifo", object{"FifoQueue": "true"})
		s.create("c", nil)
		s.create("Filtered", redriveTo("a"))
		values := newScraper(t, s, gateway.DepthOptions{MaxQueues: 2, Filter: regexp.MustCompile("^[a-z]")}).refreshed()
		want := map[string]float64{"info true false a": 1, "info false true b.fifo": 1, "depth_omitted": 1, "depth_unknown": 0, "traffic_omitted": 0}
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
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("a-idle", nil)
		s.messages(s.create("v-open", nil), object{"WaitTimeSeconds": 0})
		s.create("w-empty-dlq", nil)
		s.call("SendMessage", object{"QueueUrl": s.create("x-backlog", redriveTo("w-empty-dlq")), "MessageBody": "m"})
		s.call("SendMessage", object{"QueueUrl": s.create("y-dlq", nil), "MessageBody": "m"})
		s.create("z-idle", redriveTo("y-dlq"))
		order := []string{"y-dlq", "x-backlog", "w-empty-dlq", "v-open", "a-idle"}
		for maxQueues := 1; maxQueues <= len(order); maxQueues++ {
			values := newScraper(t, s, gateway.DepthOptions{MaxQueues: maxQueues}).refreshed()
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
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		for i := range 260 {
			s.messages(s.create(fmt.Sprint("q", i), nil), object{"WaitTimeSeconds": 0})
		}
		s.call("SendMessage", object{"QueueUrl": s.create("z", nil), "MessageBody": "m"})
		metrics := newScraper(t, s, gateway.DepthOptions{MaxQueues: 1})
		if _, exported := metrics.refreshed()["messages z visible"]; exported {
			t.Error("one refresh counted all omitted queues")
		}
		wantDepth(t, metrics.refreshed(), "z", admin.QueueDepth{Waiting: 1})
	})
}

func TestDeadLetterQueueOfSubscription(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("undelivered", nil)
		s.create("orders", nil)
		s.sns("CreateTopic", newTopic("events")...)
		s.sns("Subscribe", newSubscription("events", "orders", "RedrivePolicy", deadLettersTo("undelivered"))...)
		values := newScraper(t, s, allDepths()).refreshed()
		if values["info true false undelivered"] != 1 || values["info false false orders"] != 1 {
			t.Errorf("metrics: %v", values)
		}
		q, err := s.server.Overview().Describe(t.Context(), "undelivered")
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
	inBubble(t, parts{consumer: func(o *consumer.Options) { o.IdleAfter = time.Minute }}, func(t *testing.T, s *stack) {
		metrics := newScraper(t, s, allDepths())
		for _, name := range []string{"used", "backlog"} {
			s.call("SendMessage", object{"QueueUrl": s.create(name, object{"VisibilityTimeout": "1"}), "MessageBody": "a"})
		}
		s.messages(s.urlOf("used"), nil)
		for range 8 {
			metrics.scrape()
			testcheck.Elapse(15 * time.Second)
		}
		if isOpen(s, "used") {
			t.Error("scrapes kept the queue open")
		}
		values := metrics.refreshed()
		wantDepth(t, values, "used", admin.QueueDepth{Waiting: 1, OldestAgeSeconds: 120})
		wantDepth(t, values, "backlog", admin.QueueDepth{Waiting: 1, OldestAgeSeconds: 120})
		synctest.Wait()
		var mu sync.Mutex
		calls := make(map[string]int)
		defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			mu.Lock()
			defer mu.Unlock()
			if p.Direction == topicd.FromClient && (strings.Contains(p.Path, "used") || strings.Contains(p.Path, "backlog")) && p.Method != "DescribeTopic" {
				calls[p.Method]++ // DescribeTopic is the catalog's periodic refresh.
			}
			return topicd.Fault{}
		})()
		metrics.scrape()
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
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		metrics := newScraper(t, s, allDepths())
		holdOneOfSeven(t, s, "open")
		s.call("SendMessage", object{"QueueUrl": s.create("closed", nil), "MessageBody": "a"})
		metrics.refreshed()
		synctest.Wait()
		restore := s.control.Intercept(func(p topicd.Passing) topicd.Fault { return topicd.Fault{Drop: p.Method == "DescribeConsumer"} })
		testcheck.Elapse(time.Minute)
		wantDepth(t, metrics.scrape(), "closed", admin.QueueDepth{Waiting: 1})
		testcheck.Elapse(4 * time.Minute)
		want := map[string]float64{"info false false closed": 1, "info false false open": 1, "depth_omitted": 0, "depth_unknown": 2}
		maps.Copy(want, map[string]float64{"retention_seconds closed": 345600, "retention_seconds open": 345600, "traffic_omitted": 0})
		if diff := cmp.Diff(want, metrics.scrape()); diff != "" {
			t.Errorf("metrics (-want +got):\n%s", diff)
		}
		restore()
		testcheck.Elapse(time.Minute)
		wantDepth(t, metrics.refreshed(), "closed", admin.QueueDepth{Waiting: 1, OldestAgeSeconds: 360})
	})
}

func TestOnlyTheOwnerExportsDepth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		holdOneOfSeven(t, f.all[0].stack, "orders")
		owner, others := f.home("orders")
		want := admin.QueueDepth{Waiting: 5, InFlight: 1, OldestAgeSeconds: 7}
		wantDepth(t, newScraper(t, owner.stack, allDepths()).refreshed(), "orders", want)
		values := newScraper(t, others[0].stack, allDepths()).refreshed()
		if want := map[string]float64{"depth_omitted": 0, "depth_unknown": 0, "traffic_omitted": 0}; !maps.Equal(values, want) {
			t.Errorf("the other gateway exports %v", values)
		}
		wantAdminDepth(t, others[0].stack, want)
	})
}
