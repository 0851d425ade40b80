package mixed_test

import (
	"cmp"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const topicRetention = "YdbTopicRetentionSeconds"

func setOne(s *teststack.Stack, queue, attribute, value string) {
	s.T.Helper()
	s.Call("SetQueueAttributes", object{"QueueUrl": queue, "Attributes": object{attribute: value}})
}

// addShop adds a consumer to the topic q, as another application would.
func addShop(s *teststack.Stack, shop *Ydb_Topic.Consumer) {
	s.T.Helper()
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AddConsumers: []*Ydb_Topic.Consumer{shop}})
}

func TestOnlyCreateQueueMakesAQueueOfAConsumer(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string]teststack.Options{
		"defaults":             {},
		"auto_create_consumer": {Catalog: teststack.AutoCreateConsumers},
		"auto_create_queues":   {Gateway: func(o *gateway.Options) { o.AutoCreateQueues = true }},
	} {
		t.Run(name, func(t *testing.T) {
			opts.Log = new(testcheck.Log)
			teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue("q", nil)
				addShop(s, &Ydb_Topic.Consumer{Name: "shop"})
				s.Send("q", "m")
				before := s.DescribeYDBTopic("/local/q")

				for action, params := range map[string]object{
					"GetQueueUrl":        {"QueueName": "q@shop"},
					"GetQueueAttributes": {},
					"ReceiveMessage":     {},
					"SendMessage":        {"MessageBody": "x"},
					"SetQueueAttributes": {"Attributes": object{period: "60"}},
					"TagQueue":           {"Tags": object{"a": "b"}},
					"PurgeQueue":         {},
					"DeleteQueue":        {},
				} {
					params["QueueUrl"] = "q@shop"
					s.WantError(action, params, http.StatusBadRequest, "call CreateQueue or declare the queue")
				}
				source := object{"QueueName": "jobs", "Attributes": teststack.RedriveTo("q@shop")}
				s.WantError("CreateQueue", source, http.StatusBadRequest, "does not exist")
				testcheck.Elapse(time.Minute)
				if got := s.QueueNames(); !slices.Equal(got, []string{"q"}) {
					t.Errorf("the queues are %q, want only q", got)
				}
				if after := s.DescribeYDBTopic("/local/q"); !proto.Equal(after, before) {
					t.Errorf("the topic has changed from %v to %v", before, after)
				}

				s.CreateQueue("q@shop", nil)
				s.WantDrained("q@shop", "m")
			})
		})
	}
}

func TestTwoGatewaysAddOneConsumerAutomatically(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		opts := teststack.Options{SharedServer: server, Catalog: teststack.AutoCreateConsumers}
		s := teststack.New(t, opts)
		other := teststack.New(t, opts)
		testcheck.Elapse(time.Second)
		s.CreateYDBTopic("/local/q", 1)

		var overtaken atomic.Bool
		defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "DescribeTopic" && p.Path == "/local/q" && !overtaken.Swap(true) {
				other.Call("GetQueueUrl", object{"QueueName": "q@shop"})
			}
			return topicd.Fault{}
		})()
		s.Call("GetQueueUrl", object{"QueueName": "q@shop"})
	})
}

func TestQueueOnAConsumerGetsItsAttributesAndTags(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q", 1, "shop")
		attributes := object{
			"VisibilityTimeout":      "7",
			"YdbMinActivePartitions": "2",
			period:                   longestPeriod,
			topicRetention:           "7200",
		}
		tags := object{"team": "shop"}
		for range 2 {
			s.Call("CreateQueue", object{"QueueName": "q@shop", "Attributes": attributes, "tags": tags})
		}

		s.WantStoredAttribute("q@shop", "VisibilityTimeout", "7")
		if got := s.CatalogEntry("q@shop").Tags["team"]; got != "shop" {
			t.Errorf("the tag is %q, want shop", got)
		}
		topic := s.DescribeYDBTopic("/local/q")
		partitions := len(topic.GetPartitions())
		if kept := ydb.KeptUnread(topic, "shop"); kept < 14*day || partitions != 2 {
			t.Errorf("the topic has %d partitions and keeps unread messages for %v, want 2 and 14 days",
				partitions, kept)
		}
		wantTopicPeriod(s, 2*time.Hour)
	})
}

func TestFailedCreateQueueLeavesTheConsumer(t *testing.T) {
	t.Parallel()
	for _, status := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_UNAUTHORIZED} {
		teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
			s.CreateYDBTopic("/local/q", 1, "shop")
			s.QueueNames() // Waits until the catalog exists.
			restore := s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				if alter, ok := p.Message.(*Ydb_Topic.AlterTopicRequest); ok && len(alter.GetDropConsumers()) == 0 {
					f.Status = status
				}
				return f
			})
			defer restore()

			request := catalog.CreateRequest{Name: "q@shop", Attributes: map[string]string{period: longestPeriod}}
			if _, _, err := s.Catalog.Create(t.Context(), request); err == nil {
				t.Errorf("%v: the queue was created without its retention", status)
			}
			testcheck.Elapse(2 * time.Minute)
			s.WantConsumers("/local/q", "shop")
			if got := s.QueueNames(); len(got) > 0 {
				t.Errorf("%v: the queues are %q, want none", status, got)
			}
		})
	}
}

func TestDeleteQueueKeepsAConsumerThatNoGatewayHasAdded(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*catalog.Options){
		"defaults":                      nil,
		"keep_existing_topics is false": func(o *catalog.Options) { o.DropExistingTopics = true },
		"auto_create_consumer":          teststack.AutoCreateConsumers,
	} {
		t.Run(name, func(t *testing.T) {
			opts := teststack.Options{Catalog: change, Log: new(testcheck.Log)}
			teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
				s.CreateYDBTopic("/local/orders", 1, "counted", "limited", "received")
				s.CreateYDBTopic("/local/single", 1, "shop")
				s.CreateQueue("single@shop", nil)
				s.QueueAttributes(s.CreateQueue("orders@counted", nil))
				s.CreateQueue("orders@limited", object{period: "60"})
				s.Receive(s.CreateQueue("orders@received", nil), nil)
				s.CreateQueue("orders@created", nil)
				if name == "auto_create_consumer" {
					s.QueueAttributes("orders@automatic")
				}

				testcheck.Elapse(time.Second)
				for _, queue := range s.QueueNames() {
					s.Call("DeleteQueue", object{"QueueUrl": queue})
				}
				testcheck.Elapse(time.Minute)

				if left := s.QueueNames(); len(left) > 0 {
					t.Errorf("the catalog still has %q", left)
				}
				s.WantConsumers("/local/single", "shop")
				s.WantConsumers("/local/orders", "counted", "limited", "received")
				for _, c := range s.DescribeYDBTopic("/local/orders").GetConsumers() {
					if c.GetReadFrom().GetSeconds() != 0 {
						t.Errorf("the consumer %v still has a mark", c)
					}
				}
			})
		})
	}
}

func TestTopicPeriodFallsOnlyIfNoOtherApplicationCanNeedIt(t *testing.T) {
	t.Parallel()
	const kept = 14 * day
	create := func(s *teststack.Stack) { s.CreateQueue("q@shop", nil) }
	createWithPeriod := func(s *teststack.Stack) { s.CreateQueue("q@shop", object{period: defaultPeriod}) }
	createAndDelete := func(s *teststack.Stack) {
		url := s.CreateQueue("q@shop", nil)
		s.Call("DeleteQueue", object{"QueueUrl": url})
	}
	available := &Ydb_Topic.Consumer{Name: "shop", AvailabilityPeriod: durationpb.New(kept)}
	for name, c := range map[string]struct {
		shop   *Ydb_Topic.Consumer
		then   func(s *teststack.Stack)
		setter string
		want   time.Duration
	}{
		"no queue":             {want: kept},
		"queue":                {then: create, want: kept},
		"set through its name": {then: create, setter: "q@shop", want: kept},
		"deleted queue":        {then: createAndDelete, want: kept},
		"important":            {shop: &Ydb_Topic.Consumer{Name: "shop", Important: true}, then: create, want: day},
		"own availability":     {shop: available, then: create, want: day},
		"period set":           {then: createWithPeriod, want: day},
	} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
				s.CreateQueue("q", nil)
				s.CreateQueue("q@billing", nil)
				addShop(s, cmp.Or(c.shop, &Ydb_Topic.Consumer{Name: "shop"}))
				if c.then != nil { // A queue can get an availability period.
					c.then(s)
				}
				retention := durationpb.New(kept)
				s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", SetRetentionPeriod: retention})

				setOne(s, cmp.Or(c.setter, "q"), topicRetention, "86400")
				wantTopicPeriod(s, c.want)
			})
		})
	}
}

func TestClaimedConsumerKeepsItsAvailabilityPeriod(t *testing.T) {
	t.Parallel()
	const kept = 14 * 24 * time.Hour
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		addShop(s, &Ydb_Topic.Consumer{Name: "shop", AvailabilityPeriod: durationpb.New(kept)})
		s.CreateQueue("q@shop", nil)

		setOne(s, "q@shop", topicRetention, "3600")
		if got := ydb.KeptFor(s.DescribeYDBTopic("/local/q"), "shop"); got != kept {
			t.Errorf("its unread messages are kept for %v, want %v", got, kept)
		}
	})
}

func TestDeleteDialogSaysWhetherTheConsumerStays(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q", 1, "shop")
		s.CreateQueue("q@shop", nil)

		v := s.OpenConsole(console.Options{})
		s.Receive("q@shop", nil)
		v.WantPage(http.StatusOK, "/ui/queues/q@shop", "Only the queue's attributes and tags are deleted")
		s.CreateQueue("q@added", nil)
		v.WantPage(http.StatusOK, "/ui/queues/q@added", "Only the consumer added is removed")
	})
}
