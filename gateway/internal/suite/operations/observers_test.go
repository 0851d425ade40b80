package operations_test

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/mux"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const (
	// The backlog of the readers, which is over 20 seconds of the lower read quota.
	observedMessages = 60
	observedBytes    = 100_000

	observedLatency = 10 * time.Millisecond
	// delaySlack allows for the order in which concurrent calls reach the server.
	delaySlack = 5 * observedLatency
)

// searchRoutes matches the routes whose purpose is to read messages: searches, exports, and the previews of changes.
// The console's page for replays is a search of the deleted messages.
var searchRoutes = regexp.MustCompile(`/(messages|blocked-groups|replay|redrive-warnings|readers/(peek|seek|skip))\b`)

// observedQueue is a queue whose worker keeps up with a Topic API writer. Its topic also has the reader "ledger", the
// queue "audit", which was made of an existing consumer, and the queue "billing". Neither queue has workers, and all three
// are far behind.
type observedQueue struct {
	*teststack.Stack

	mu       sync.Mutex
	end      int64 // of the messages that the topic has sent
	rereads  int   // messages that it has sent again
	handled  int
	maxDelay time.Duration
}

func startObservedQueue(t *testing.T, s *teststack.Stack, speed int) *observedQueue {
	q := &observedQueue{Stack: s, end: observedMessages}
	s.CreateQueue("orders", object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(speed), "YdbMaxActivePartitions": "1"})
	s.CreateQueue("orders@billing", nil)
	s.SubscribeRaw(s.CreateSNSTopic("events", nil), "orders")
	addConsumers(s, "/local/orders", &Ydb_Topic.Consumer{Name: "ledger"}, &Ydb_Topic.Consumer{Name: "audit"})
	for i := range observedMessages {
		s.WriteRecords("/local/orders", 0, fmt.Sprint("backlog-", i), teststack.NumberedRecords(i, i+1, observedBytes)...)
	}
	s.CreateQueue("orders@audit", nil)
	s.Call("PurgeQueue", object{"QueueUrl": "orders"})
	testcheck.Elapse(time.Minute)
	t.Cleanup(s.Control.Intercept(q.noteRead))
	return q
}

// run writes and handles messages until ctx ends.
func (q *observedQueue) run(ctx context.Context) {
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		for i := 0; teststack.Sleep(ctx, 200*time.Millisecond); i++ {
			q.WriteRecords("/local/orders", 0, fmt.Sprint("writer-", i), teststack.TextRecord(time.Now().Format(time.RFC3339Nano)))
		}
	})

	for ctx.Err() == nil {
		for _, m := range q.Receive("orders", object{"WaitTimeSeconds": 1}) {
			written, err := time.Parse(time.RFC3339Nano, teststack.Text(m["Body"]))
			testcheck.Must(q.T, err)
			q.mu.Lock()
			q.handled++
			q.maxDelay = max(q.maxDelay, time.Since(written))
			q.mu.Unlock()
			q.Call("DeleteMessage", object{"QueueUrl": "orders", "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
}

// noteRead counts the messages that are read in addition to the one read that the worker needs.
func (q *observedQueue) noteRead(p topicd.Passing) topicd.Fault {
	response, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
	if p.Path != "/local/orders" {
		return topicd.Fault{}
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	for _, data := range response.GetReadResponse().GetPartitionData() {
		for _, batch := range data.GetBatches() {
			for _, m := range batch.GetMessageData() {
				if m.GetOffset() < q.end {
					q.rereads++
				}
				q.end = max(q.end, m.GetOffset()+1)
			}
		}
	}
	return topicd.Fault{}
}

// measure returns what has happened since its last call, once the worker has had time for several more messages.
func (q *observedQueue) measure() (rereads, handled int, maxDelay time.Duration) {
	testcheck.Sleep(time.Second)
	q.mu.Lock()
	defer q.mu.Unlock()
	defer func() {
		q.rereads = 0
		q.handled = 0
		q.maxDelay = 0
	}()
	return q.rereads, q.handled, q.maxDelay
}

// observer is one request that changes nothing.
type observer struct {
	name string
	call func()
}

// observers returns a request for each route of the admin port and each SQS action that only reads. The commands make no
// other requests.
func (q *observedQueue) observers(t *testing.T) (all []observer) {
	metrics := q.Server.NewDepthMetrics(teststack.AllQueues())
	t.Cleanup(metrics.Close)
	registry := prometheus.NewRegistry()
	registry.MustRegister(metrics)
	pages, err := q.Server.NewConsole(console.Options{})
	testcheck.Must(t, err)
	t.Cleanup(pages.Close)
	port := admin.New(admin.Options{Gatherer: registry, Queues: q.Server.Unserved, API: q.Server.Overview(), Console: pages, Local: true})

	routes := append(readOnlyRoutes(t, port, pages), "/api/queues?depth=true")
	for _, queue := range []string{"orders", "orders@audit", "orders@billing"} {
		for _, route := range routes {
			path := pathOfRoute(route, queue)
			if searchRoutes.MatchString(path) || (queue != "orders" && !strings.Contains(path, queue)) {
				continue
			}
			all = append(all, observer{path, func() {
				w := httptest.NewRecorder()
				port.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil))
				if w.Code >= http.StatusBadRequest {
					t.Errorf("GET %s: status %d: %.300s", path, w.Code, teststack.PageText(w.Body.String()))
				}
			}})
		}
	}

	// GetQueueAttributes is left out for billing, because it loads a queue that has been used, as a receive does.
	for _, queue := range []string{"orders", "orders@audit"} {
		params := object{"QueueUrl": queue, "QueueName": queue, "AttributeNames": []string{"All"}, "SourceArn": "arn:aws:sqs:us-east-1:000000000000:" + queue}
		for _, action := range q.Server.Actions() {
			if strings.HasPrefix(action, "Get") || strings.HasPrefix(action, "List") {
				all = append(all, observer{action + " " + queue, func() { q.Call(action, params) }})
			}
		}
	}
	return all
}

// readOnlyRoutes returns the routes that accept GET, from the routers of the admin port and the console.
func readOnlyRoutes(t *testing.T, port http.Handler, pages *console.Console) (routes []string) {
	router := (*mux.Router)(reflect.ValueOf(port).Elem().FieldByName("next").Elem().UnsafePointer())
	testcheck.Must(t, router.Walk(func(route *mux.Route, _ *mux.Router, _ []*mux.Route) error {
		methods, _ := route.GetMethods() // A route without methods accepts GET.
		template, err := route.GetPathTemplate()
		if (methods == nil || slices.Contains(methods, http.MethodGet)) && template != "/api/" {
			routes = append(routes, template)
		}
		return err
	}))

	// An http.ServeMux has no method that lists its patterns. Those that this index omits end in a slash, and serve files.
	for _, patterns := range reflect.ValueOf(pages).Elem().FieldByName("mux").Elem().FieldByName("index").FieldByName("segments").Seq2() {
		for _, pattern := range patterns.Seq2() {
			routes = append(routes, strings.TrimPrefix(pattern.Elem().FieldByName("str").String(), "GET "))
		}
	}

	if !slices.Contains(routes, "/metrics") || !slices.Contains(routes, "/ui/queues/{name}/partitions") {
		t.Fatalf("the routes %q are incomplete", routes)
	}
	slices.Sort(routes)
	return slices.Compact(routes)
}

// pathOfRoute replaces the variables of a route, and adds the parameters that it requires.
func pathOfRoute(route, queue string) string {
	if strings.Contains(route, "/topics/") {
		queue = "events"
	}
	if strings.Contains(route, "readers/") {
		route += "?reader=ledger"
	}
	path := regexp.MustCompile(`\{name[^}]*\}`).ReplaceAllString(route, queue)
	return regexp.MustCompile(`\{list:([^}]*)\}|\{\$\}`).ReplaceAllString(path, "$1")
}

func TestObserversDelayNoMessage(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{
		Profile:  topicd.ProfileCloud,
		Log:      new(testcheck.Log),
		Server:   func(o *topicd.Options) { o.Latency = observedLatency },
		Consumer: func(o *consumer.Options) { o.ReadQuota = true },
	}
	for _, speed := range []int{128 << 10, 1 << 20} {
		t.Run(fmt.Sprint(speed), func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
				q := startObservedQueue(t, s, speed)
				ctx, stop := context.WithCancel(t.Context())
				var running sync.WaitGroup
				defer running.Wait()
				defer stop()
				running.Go(func() { q.run(ctx) })

				testcheck.Sleep(5 * time.Second)
				q.measure()
				_, _, usual := q.measure()
				if usual == 0 || usual > time.Second {
					t.Fatalf("without observers, the longest delay is %s", usual)
				}

				for i, o := range q.observers(t) {
					for _, reader := range []string{"ledger", "audit"} { // No age that is known stays valid.
						commitOffset(s, reader, 0, int64(i/2))
					}
					o.call()
					if rereads, handled, delay := q.measure(); rereads > 0 || handled == 0 || delay > usual+delaySlack {
						t.Errorf("%s: %d messages were read, and the worker got %d within %s; want no reads, and the usual delay of %s",
							o.name, rereads, handled, delay, usual)
					}
				}
			})
		})
	}
}

func TestCountsThatSpareTheReadQuota(t *testing.T) {
	t.Parallel()
	for _, profile := range []topicd.Profile{topicd.Profile244, topicd.ProfileCloud} {
		opts := teststack.Options{Profile: profile, Log: new(testcheck.Log), Consumer: func(o *consumer.Options) { o.ReadQuota = true }}
		teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
			s.CreateQueue("orders", nil)
			s.CreateQueue("orders@billing", object{"MessageRetentionPeriod": "3600"})
			metrics := teststack.NewScraper(t, s, teststack.AllQueues())
			want := func(visible, delayed, age float64) {
				t.Helper()
				testcheck.Elapse(time.Minute)
				gauges := metrics.Refreshed()
				got := [3]float64{
					gauges["messages orders@billing visible"], gauges["messages orders@billing delayed"],
					gauges["oldest_message_age_seconds orders@billing"],
				}
				if want := [3]float64{visible, delayed, age}; got != want {
					t.Errorf("%s: the visible and delayed messages and the age are %v, want %v", profile, got, want)
				}
			}
			useOrders := func() { s.Receive("orders", object{"VisibilityTimeout": 43200}) }

			s.Send("orders", strings.Repeat("x", observedBytes))
			s.Call("SendMessage", object{"QueueUrl": "orders", "MessageBody": "later", "DelaySeconds": 900})
			useOrders()
			want(2, 0, 60)

			s.Send("orders", "third")
			useOrders()
			want(3, 0, 120)

			testcheck.Elapse(time.Hour)
			useOrders()
			want(0, 0, 0)
			if teststack.IsLoaded(s, "orders@billing") {
				t.Error("monitoring has loaded the queue")
			}
		})
	}
}

// runWithReadQuota runs a test on a cluster that reports the age of a backlog.
func runWithReadQuota(t *testing.T, test func(t *testing.T, s *teststack.Stack)) {
	t.Helper()
	opts := teststack.Options{Profile: topicd.ProfileCloud, Log: new(testcheck.Log), Consumer: func(o *consumer.Options) {
		o.ReadQuota = true
		o.IdleAfter = 10 * time.Minute
	}}
	teststack.Run(t, opts, test)
}

// wantBilling lets some time pass, and checks the visible messages of "orders@billing" and their age while "orders" is in use.
func wantBilling(t *testing.T, s *teststack.Stack, metrics teststack.Scraper, after time.Duration, visible, age float64) {
	t.Helper()
	testcheck.Elapse(after)
	s.Receive("orders", object{"VisibilityTimeout": 43200})
	gauges := metrics.Refreshed()
	got := [2]float64{gauges["messages orders@billing visible"], math.Floor(gauges["oldest_message_age_seconds orders@billing"])}
	if want := [2]float64{visible, age}; got != want {
		t.Errorf("after %s, the visible messages and their age are %v, want %v", after, got, want)
	}
}

func TestIdleQueueDoesNotCountAFewCopiesForAnother(t *testing.T) {
	t.Parallel()
	runWithReadQuota(t, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("dead", nil)
		s.CreateQueue("orders", teststack.RedriveTo("dead"))
		s.CreateQueue("orders@billing", nil)
		testcheck.Elapse(time.Minute)
		s.Send("orders", "first")
		s.Send("orders", "second")
		s.FailAll("orders")
		s.Send("orders", strings.Repeat("x", observedBytes)) // The day's sum proves that the tablet has not restarted since.
		s.Call("PurgeQueue", object{"QueueUrl": "orders@billing"})
		testcheck.Elapse(2 * time.Hour)

		metrics := teststack.NewScraper(t, s, teststack.AllQueues())
		for range 2 {
			if moved, err := s.MoveRound("dead", "", 1); moved != 1 || err != nil {
				t.Fatalf("%d messages were redriven: %v", moved, err)
			}
			wantBilling(t, s, metrics, 30*time.Second, 0, 0)
			wantBilling(t, s, metrics, 2*time.Hour, 0, 0)
		}

		s.Send("orders", "third")
		wantBilling(t, s, metrics, time.Minute, 1, 60)
		if teststack.IsLoaded(s, "orders@billing") {
			t.Error("the queue is loaded")
		}
	})
}

func TestIdleQueueIsNotReadIfTheSumsMayOmitItsBacklog(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		restarts bool
		age      time.Duration // of the backlog when it is counted
	}{
		"the minute's sum is reset":  {restarts: true, age: 10 * time.Second},
		"the hour's sum is reset":    {restarts: true, age: 10 * time.Minute},
		"the day's sum is reset":     {restarts: true, age: time.Hour},
		"the minute's sum has waned": {age: 56 * time.Second},
	} {
		for _, wasRead := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/read before=", wasRead), func(t *testing.T) {
				runWithReadQuota(t, func(t *testing.T, s *teststack.Stack) {
					s.CreateQueue("orders", nil)
					s.CreateQueue("orders@billing", nil)
					s.Send("orders", "old")
					s.Call("PurgeQueue", object{"QueueUrl": "orders@billing"})
					testcheck.Elapse(20 * time.Minute)
					if teststack.IsLoaded(s, "orders@billing") {
						t.Fatal("the queue is still loaded")
					}

					// A description begins one of the server's minutes, at whose end the backlog is written.
					_, err := ydb.Describe(t.Context(), s.Conn.Topics(), ydb.DescribeRequest{Path: "/local/orders", Stats: true})
					testcheck.Must(t, err)
					testcheck.Elapse(58 * time.Second)

					metrics := teststack.NewScraper(t, s, teststack.AllQueues())
					visible := 6.0
					if wasRead {
						s.Send("orders", "small")
						wantBilling(t, s, metrics, time.Second, 1, 1)
						visible++
					}
					for range 5 {
						s.Send("orders", strings.Repeat("x", observedBytes))
					}
					if c.restarts {
						s.Control.RestartPartition("/local/orders", 0, false)
					}
					s.Send("orders", "last")
					s.Call("PurgeQueue", object{"QueueUrl": "orders"})
					testcheck.Elapse(c.age)
					s.Receive("orders", object{"WaitTimeSeconds": 0})

					before := s.Control.ChargedReadBytes("/local/orders")
					if got := metrics.Refreshed()["messages orders@billing visible"]; got != visible {
						t.Errorf("%v messages are visible, want %v", got, visible)
					}
					if read := s.Control.ChargedReadBytes("/local/orders") - before; read != 0 {
						t.Errorf("the count has read %d bytes, want none", read)
					}
				})
			})
		}
	}
}

func TestAgeOfARecreatedIdleQueue(t *testing.T) {
	t.Parallel()
	runWithReadQuota(t, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("orders", nil)
		s.CreateQueue("orders@billing", nil)
		s.Send("orders", "for the predecessor")
		testcheck.Elapse(time.Hour)
		s.Call("DeleteQueue", object{"QueueUrl": "orders@billing"})
		s.CreateQueue("orders@billing", nil)

		s.Send("orders", strings.Repeat("x", observedBytes))
		wantBilling(t, s, teststack.NewScraper(t, s, teststack.AllQueues()), time.Minute, 1, 60)
	})
}

func TestCountsAreExactWhileNoQueueOfTheTopicIsInUse(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.ReadQuota = true }}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("orders", nil)
		s.CreateQueue("orders@billing", nil)
		s.Call("SendMessage", object{"QueueUrl": "orders", "MessageBody": "later", "DelaySeconds": 900})
		if got := s.DescribeQueue("orders@billing").Counts; got.Waiting != 0 || got.Delayed != 1 {
			t.Errorf("the counts are %+v, want one delayed message", got)
		}
	})
}

func TestTransactionsHideNoMessageOfAnIdleQueue(t *testing.T) {
	t.Parallel()
	runWithReadQuota(t, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("orders", nil)
		s.CreateQueue("orders@billing", object{"MessageRetentionPeriod": "3600"})
		testcheck.Must(t, s.Control.WriteInTransactions("/local/orders"))
		testcheck.Elapse(61 * time.Minute)

		s.Send("orders", strings.Repeat("x", observedBytes))
		metrics := teststack.NewScraper(t, s, teststack.AllQueues())
		wantBilling(t, s, metrics, time.Minute, 1, 60)
		wantBilling(t, s, metrics, 9*time.Minute, 1, 605) // It includes an empty long poll.
	})
}
