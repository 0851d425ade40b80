package mixed_test

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const (
	day           = 24 * time.Hour
	period        = "MessageRetentionPeriod"
	defaultPeriod = "345600"
	longestPeriod = "1209600"
)

// pastApplication is another application, on a topic server whose clock begins six days in the past.
type pastApplication struct {
	*teststack.Stack
	server *testserver.Server
	clock  *testfault.Clock
}

func runInThePast(t *testing.T, test func(t *testing.T, app *pastApplication)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		clock := new(testfault.Clock)
		clock.Set(-6 * day)
		server := testserver.Start(t, topicd.Options{Clock: clock})
		test(t, &pastApplication{&teststack.Stack{T: t, Conn: server.Conn}, server, clock})
	})
}

// createTopic creates a topic of three partitions that keeps messages for 14 days.
func (a *pastApplication) createTopic(name string, consumers ...string) {
	a.CreateYDBTopic("/local/"+name, 3, consumers...)
	a.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/" + name, SetRetentionPeriod: durationpb.New(14 * day)})
}

// createBacklog creates a topic whose middle partition has the message "old", and whose first one has "new". The clock is
// right afterwards.
func (a *pastApplication) createBacklog(name string, consumers ...string) {
	a.createTopic(name, consumers...)
	a.WriteRecords("/local/"+name, 1, "earlier", teststack.TextRecord("old"))
	a.clock.Set(0)
	a.WriteRecords("/local/"+name, 0, "later", teststack.TextRecord("new"))
}

func (a *pastApplication) startGateway(t *testing.T) *teststack.Stack {
	return teststack.New(t, teststack.Options{SharedServer: a.server, Log: new(testcheck.Log)})
}

func wantInAnyOrder(s *teststack.Stack, queue string, sorted ...string) {
	s.T.Helper()
	if got := slices.Sorted(slices.Values(s.Drain(queue))); !slices.Equal(got, sorted) {
		s.T.Errorf("%s delivers %q, want %q", queue, got, sorted)
	}
}

func TestBacklogSurvivesEveryWayToBecomeAQueue(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, queue string
		consumers   []string
		create      object
		declare     bool
		autoCreate  bool
	}{
		{name: "discovered", queue: "q", consumers: []string{teststack.DefaultConsumer}},
		{name: "created", queue: "q", create: object{}},
		{name: "created on its consumer", queue: "q@shop", consumers: []string{"shop"}, create: object{}},
		{name: "receive-only", queue: "q@c.fifo", create: object{"FifoQueue": "true"}},
		{name: "declared", queue: "q", declare: true},
		{name: "consumer added automatically", queue: "q@c", autoCreate: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			runInThePast(t, func(t *testing.T, app *pastApplication) {
				app.createBacklog("q", c.consumers...)
				s := teststack.New(t, teststack.Options{
					SharedServer: app.server,
					Log:          new(testcheck.Log),
					Catalog:      func(o *catalog.Options) { o.AutoCreateConsumer = c.autoCreate },
				})
				if c.create != nil {
					s.CreateQueue(c.queue, c.create)
				}
				if c.declare {
					s.Declare(teststack.DeclaredQueue(c.queue, nil))
				}

				s.WantVisible(c.queue, 2)
				s.Receive(c.queue, object{"VisibilityTimeout": 0})
				testcheck.Elapse(time.Minute)
				wantInAnyOrder(s, c.queue, "new", "old")
			})
		})
	}
}

func TestShardedAndSplitQueueDeliversOldMessages(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		const scaleUp = Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP
		resp, err := app.Conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: "/local/q", RetentionPeriod: durationpb.New(14 * day),
			PartitioningSettings: &Ydb_Topic.PartitioningSettings{
				MinActivePartitions: 2, MaxActivePartitions: 10,
				AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{Strategy: scaleUp},
			},
		})
		testcheck.Must(t, ydb.Operation(resp.GetOperation(), err, nil))
		app.WriteRecords("/local/q", 1, "earlier", teststack.TextRecord("old"))
		testcheck.Must(t, app.server.Control.Split("/local/q", 1))
		app.clock.Set(0)

		s := app.startGateway(t)
		s.CreateQueue("q", object{"YdbShards": "2"})
		s.WantDrained("q", "old")
	})
}

func TestOnlyAPeriodThatSomeoneHasSetExpiresMessages(t *testing.T) {
	t.Parallel()
	for way, set := range map[string]func(*teststack.Stack, string){
		"SetQueueAttributes": func(s *teststack.Stack, value string) { setOne(s, "q", period, value) },
		"declaration": func(s *teststack.Stack, value string) {
			s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{period: value}))
		},
	} {
		for value, want := range map[string][]string{defaultPeriod: {"new"}, longestPeriod: {"new", "old"}} {
			t.Run(way+"/"+value, func(t *testing.T) {
				runInThePast(t, func(t *testing.T, app *pastApplication) {
					app.createBacklog("q", teststack.DefaultConsumer)
					opts := teststack.FleetOptions{Server: app.server, Log: new(testcheck.Log)}
					f := teststack.NewFleet(t, opts, "a", "b")
					f.All[0].Receive("q", object{"VisibilityTimeout": 0})
					owner, others := f.Owner("q")

					set(others[0].Stack, value)
					testcheck.Elapse(time.Minute)
					wantInAnyOrder(owner.Stack, "q", want...)
				})
			})
		}
	}
}

// Before YDB 25.4, only a stored period keeps messages for longer than the topic's day.
func TestCreateQueueStoresTheDefaultPeriodThatItNames(t *testing.T) {
	t.Parallel()
	old := teststack.Options{Profile: topicd.Profile244, Log: new(testcheck.Log)}
	teststack.Run(t, old, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q", 1, teststack.DefaultConsumer)
		s.CreateQueue("q", nil)
		s.CreateQueue("q", object{period: "86400"}) // The queue reports that period.
		s.WantStoredAttribute("q", period, "")
		wantTopicPeriod(s, day)

		s.CreateQueue("q", object{period: defaultPeriod})
		s.WantStoredAttribute("q", period, defaultPeriod)
		wantTopicPeriod(s, 4*day+time.Hour)
	})
}

func TestCreateQueueNoticesThatTheTopicWasJustShortened(t *testing.T) {
	t.Parallel()
	old := teststack.Options{Profile: topicd.Profile244, Log: new(testcheck.Log)}
	teststack.Run(t, old, func(_ *testing.T, s *teststack.Stack) {
		keep := func(d time.Duration) {
			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", SetRetentionPeriod: durationpb.New(d)})
		}
		s.CreateYDBTopic("/local/q", 1, teststack.DefaultConsumer)
		keep(7 * day)
		s.CreateQueue("q", object{period: defaultPeriod})
		wantTopicPeriod(s, 7*day)

		keep(day)
		testcheck.Elapse(10 * time.Second)
		s.CreateQueue("q", object{period: defaultPeriod})
		wantTopicPeriod(s, 4*day+time.Hour)
	})
}

// A client must repeat the call after an outage, but can use the queue without the gateway's permission to alter the topic.
func TestCreateQueueThatCannotRaiseTheTopicsRetention(t *testing.T) {
	t.Parallel()
	for status, want := range map[Ydb.StatusIds_StatusCode]int{
		Ydb.StatusIds_UNAVAILABLE:  http.StatusServiceUnavailable,
		Ydb.StatusIds_UNAUTHORIZED: http.StatusOK,
	} {
		old := teststack.Options{Profile: topicd.Profile244, Log: new(testcheck.Log)}
		teststack.Run(t, old, func(t *testing.T, s *teststack.Stack) {
			s.CreateYDBTopic("/local/q", 1, teststack.DefaultConsumer)
			s.CreateQueue("q", nil)
			s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				if p.Method == "AlterTopic" {
					f.Status = status
				}
				return f
			})

			request := s.Request("CreateQueue", object{"QueueName": "q", "Attributes": object{period: defaultPeriod}})
			got, err := s.Do(t.Context(), request)
			testcheck.Must(t, err)
			if got.Status != want {
				t.Errorf("after %v, CreateQueue has the status %d, want %d", status, got.Status, want)
			}
			wantTopicPeriod(s, day)
		})
	}
}

// Services and tools repeat CreateQueue with the attributes that the queue reports.
func TestCreateQueueThatMatchesTheQueueExpiresNothing(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		app.createBacklog("q", teststack.DefaultConsumer)
		s := app.startGateway(t)
		s.WantVisible("q", 2)

		s.CreateQueue("q", object{period: defaultPeriod})
		s.WantStoredAttribute("q", period, "")
		testcheck.Elapse(time.Minute)
		wantInAnyOrder(s, "q", "new", "old")
	})
}

func TestDefaultPeriodExpiresMessagesOnAGatewaysTopic(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		s := app.startGateway(t)
		s.CreateQueue("q", object{"YdbTopicRetentionSeconds": longestPeriod})
		addShop(s, &Ydb_Topic.Consumer{Name: "shop"})
		app.WriteRecords("/local/q", 0, "earlier", teststack.TextRecord("old"))
		s.StopCatalog()
		app.clock.Set(0)
		app.WriteRecords("/local/q", 0, "later", teststack.TextRecord("new"))

		s = app.startGateway(t)
		s.WantDrained("q", "new")

		// A queue that was never loaded has expired nothing yet.
		setOne(s, s.CreateQueue("q@shop", nil), period, longestPeriod)
		s.WantDrained("q@shop", "old", "new")
	})
}

func TestOldDeadLetterDoesNotExpireOnArrival(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		app.createBacklog("q")
		sent := time.Now()
		s := app.startGateway(t)
		s.CreateQueue("dead", nil)
		s.CreateQueue("q", object{"RedrivePolicy": teststack.RedrivePolicy("dead", 1)})

		testcheck.Elapse(time.Minute)
		for range 4 {
			s.Receive("q", object{"VisibilityTimeout": 0, "MaxNumberOfMessages": 10})
			testcheck.Elapse(time.Second)
		}

		renewed := map[string]bool{}
		letters := s.Receive("dead", object{"MaxNumberOfMessages": 10, "AttributeNames": []string{"SentTimestamp"}})
		for _, m := range letters {
			millis, err := strconv.ParseInt(teststack.Text(teststack.Nested(m, "Attributes")["SentTimestamp"]), 10, 64)
			testcheck.Must(t, err)
			renewed[teststack.Text(m["Body"])] = millis > sent.Add(time.Second).UnixMilli()
		}
		if want := map[string]bool{"old": true, "new": false}; !maps.Equal(renewed, want) {
			t.Errorf("the dead letters have a new SentTimestamp: %v, want %v", renewed, want)
		}
	})
}

func TestOldMessageIsNotSaidToExpire(t *testing.T) {
	t.Parallel()
	teststack.RunWithExistingTopic(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		q := s.DescribeQueue("q")
		warnings := strings.Join(q.Warnings, "; ")
		if !strings.Contains(warnings, "the topic decides") || strings.Contains(warnings, "about to expire") {
			t.Errorf("the warnings are %q, want only that the topic decides", warnings)
		}
		if got := q.Consumers[0].ExpirySeconds; got != nil {
			t.Errorf("messages are said to expire after %d s", *got)
		}
	})
}
