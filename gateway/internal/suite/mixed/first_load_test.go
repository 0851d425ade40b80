package mixed_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/gateway/admin"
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
	askForPeriod  = "Set MessageRetentionPeriod with SetQueueAttributes"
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

func wantPeriodRequired(s *teststack.Stack, queue string) {
	s.T.Helper()
	s.WantError("ReceiveMessage", object{"QueueUrl": queue}, http.StatusBadRequest, askForPeriod)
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
		{name: "looked up", queue: "q@shop", consumers: []string{"shop"}},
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
					SharedServer: app.server, Log: new(testcheck.Log), Catalog: func(o *catalog.Options) { o.AutoCreateConsumer = c.autoCreate },
				})
				if c.create != nil {
					s.CreateQueue(c.queue, c.create)
				}
				if c.declare {
					s.Declare(teststack.DeclaredQueue(c.queue, nil))
				}

				s.QueueAttributes(c.queue)
				wantPeriodRequired(s, c.queue)
				testcheck.Elapse(time.Minute)
				s.WantError("ReceiveMessage", object{"QueueUrl": c.queue}, http.StatusBadRequest, "dead-letter queue needs at least as long")

				setOne(s, c.queue, period, longestPeriod)
				wantInAnyOrder(s, c.queue, "new", "old")
			})
		})
	}
}

func TestEveryLoadingActionAsksForAPeriod(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		app.createTopic("q.fifo", teststack.DefaultConsumer)
		app.WriteRecords("/local/q.fifo", 2, "earlier", teststack.TextRecord("old"))
		app.createBacklog("q", teststack.DefaultConsumer)
		f := teststack.NewFleet(t, teststack.FleetOptions{Server: app.server, Tasks: true, Log: new(testcheck.Log)}, "a", "b")
		f.All[0].CreateQueue("source", teststack.RedriveTo("q"))

		for _, s := range f.All {
			for action, params := range map[string]object{
				"ReceiveMessage":       {"QueueUrl": "q", "WaitTimeSeconds": 20},
				"StartMessageMoveTask": {"SourceArn": s.QueueAttributes("q")["QueueArn"]},
				"SendMessage":          {"QueueUrl": "q.fifo", "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "d"},
			} {
				s.WantError(action, params, http.StatusBadRequest, askForPeriod)
			}
			w := s.AdminDo(admin.Options{}, http.MethodPost, "q/messages/delete?all=true")
			if w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), askForPeriod) {
				t.Errorf("an operator's delete returns %d %s", w.Code, w.Body)
			}
		}

		f.All[0].Send("q", "sent")
		setOne(f.All[0].Stack, "q", period, longestPeriod)
		wantInAnyOrder(f.All[1].Stack, "q", "new", "old", "sent")
		setOne(f.All[1].Stack, "q.fifo", period, longestPeriod)
		f.All[0].WantDrained("q.fifo", "old")
	})
}

func TestShardedAndSplitQueueAsksForAPeriod(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		resp, err := app.Conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: "/local/q", RetentionPeriod: durationpb.New(14 * day),
			PartitioningSettings: &Ydb_Topic.PartitioningSettings{
				MinActivePartitions: 2, MaxActivePartitions: 10,
				AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP},
			},
		})
		testcheck.Must(t, ydb.Operation(resp.GetOperation(), err, nil))
		app.WriteRecords("/local/q", 1, "earlier", teststack.TextRecord("old"))
		testcheck.Must(t, app.server.Control.Split("/local/q", 1))
		app.clock.Set(0)

		s := app.startGateway(t)
		s.CreateQueue("q", object{"YdbShards": "2"})
		wantPeriodRequired(s, "q")
		s.WantError("ReceiveMessage", object{"QueueUrl": "q", "WaitTimeSeconds": 20}, http.StatusBadRequest, askForPeriod)

		setOne(s, "q", period, longestPeriod)
		s.WantDrained("q", "old")
	})
}

// The client's gateway has admitted the queue while it had no old message, and so acts like one without the check.
func TestQueueOwnerAsksForAPeriodToo(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		app.createTopic("q", teststack.DefaultConsumer)
		app.clock.Set(0)
		f := teststack.NewFleet(t, teststack.FleetOptions{Server: app.server, Gateway: teststack.ShortTimeout, Log: new(testcheck.Log)}, "a", "b")
		f.All[0].QueueAttributes("q")
		_, others := f.Owner("q")

		f.OnPeer.Store(new(teststack.PeerFilter(func(*teststack.FleetMember, string, []byte) error { return http.ErrServerClosed })))
		others[0].WantError("ReceiveMessage", object{"QueueUrl": "q"}, http.StatusServiceUnavailable, "")
		f.OnPeer.Store(nil)

		app.clock.Set(-5 * day)
		app.WriteRecords("/local/q", 1, "earlier", teststack.TextRecord("old"))
		app.clock.Set(0)
		wantPeriodRequired(others[0].Stack, "q")
	})
}

func TestNamingTheDefaultPeriodIsAChoice(t *testing.T) {
	t.Parallel()
	for way, name := range map[string]func(*teststack.Stack){
		"SetQueueAttributes": func(s *teststack.Stack) { setOne(s, "q", period, defaultPeriod) },
		"CreateQueue":        func(s *teststack.Stack) { s.CreateQueue("q", object{period: defaultPeriod}) },
		"declaration": func(s *teststack.Stack) {
			s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{period: defaultPeriod}))
		},
	} {
		for state, consumers := range map[string][]string{"created": nil, "discovered": {teststack.DefaultConsumer}} {
			t.Run(way+"/"+state, func(t *testing.T) {
				runInThePast(t, func(t *testing.T, app *pastApplication) {
					app.createBacklog("q", consumers...)
					s := app.startGateway(t)
					s.CreateQueue("q", nil)
					wantPeriodRequired(s, "q")

					name(s)
					s.WantDrained("q", "new")
				})
			})
		}
	}
}

func TestQueueThatWouldExpireNoBacklogNeedsNoPeriod(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testing.T, *pastApplication){
		"old and empty topic": func(_ *testing.T, app *pastApplication) { app.createTopic("q", teststack.DefaultConsumer) },
		"skipped by read_from": func(_ *testing.T, app *pastApplication) {
			app.createTopic("q", teststack.DefaultConsumer)
			app.WriteRecords("/local/q", 1, "earlier", teststack.TextRecord("old"))
			skip := &Ydb_Topic.AlterConsumer{Name: teststack.DefaultConsumer, SetReadFrom: timestamppb.New(time.Now().Add(-5 * day))}
			app.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AlterConsumers: []*Ydb_Topic.AlterConsumer{skip}})
		},
		"young topic": func(_ *testing.T, app *pastApplication) {
			app.clock.Set(-4*day + time.Minute)
			app.createTopic("q", teststack.DefaultConsumer)
			app.clock.Set(-6 * day) // The message is as old as a dead letter can be.
			app.WriteRecords("/local/q", 1, "earlier", teststack.TextRecord("old"))
		},
		"own topic": func(t *testing.T, app *pastApplication) {
			s := app.startGateway(t)
			s.CreateQueue("q", object{"YdbTopicRetentionSeconds": longestPeriod})
			app.WriteRecords("/local/q", 0, "earlier", teststack.TextRecord("old"))
			s.StopCatalog()
		},
		"loaded while it was empty": func(t *testing.T, app *pastApplication) {
			app.createTopic("q")
			s := app.startGateway(t)
			s.Receive(s.CreateQueue("q", nil), nil)
			testcheck.Must(t, s.Consumer.Close(t.Context()))
			s.StopCatalog()
			app.WriteRecords("/local/q", 1, "earlier", teststack.TextRecord("old"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			runInThePast(t, func(t *testing.T, app *pastApplication) {
				prepare(t, app)
				app.clock.Set(-4*day + time.Hour)
				app.WriteRecords("/local/q", 0, "later", teststack.TextRecord("recent"))
				app.clock.Set(0)

				app.startGateway(t).WantDrained("q", "recent")
			})
		})
	}
}

func TestUnknownBacklogIsNotExpired(t *testing.T) {
	t.Parallel()
	runInThePast(t, func(t *testing.T, app *pastApplication) {
		app.createBacklog("q")
		s := app.startGateway(t)
		s.CreateQueue("q", nil)

		restore := s.RejectJournal("q", Ydb.StatusIds_UNAUTHORIZED)
		s.WantError("ReceiveMessage", object{"QueueUrl": "q"}, http.StatusServiceUnavailable, "")
		restore()
		wantPeriodRequired(s, "q")

		reads := s.Control.Calls("StreamRead")
		for range 20 {
			wantPeriodRequired(s, "q")
		}
		if n := s.Control.Calls("StreamRead") - reads; n > 0 {
			t.Errorf("the repeated receives have opened %d read streams, want none", n)
		}
	})
}

func TestPurgeNeedsNoChosenPeriod(t *testing.T) {
	t.Parallel()
	teststack.RunWithExistingTopic(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.WantError("ReceiveMessage", object{"QueueUrl": "q"}, http.StatusBadRequest, period)
		s.Call("PurgeQueue", object{"QueueUrl": "q"})
		s.Send("q", "after")
		s.WantDrained("q", "after")
	})
}
