package mixed_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/gateway"
	"sqsgate/gateway/declare"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// writeAsEarlierGateway appends a catalog record for the queue q@shop.
func writeAsEarlierGateway(s *teststack.Stack, op, fields string) {
	s.T.Helper()
	record := fmt.Sprintf(`{"v":1,"op":%q,"name":"q@shop","incarnation":"7",%s}`, op, fields)
	s.WriteRecords(teststack.CatalogTopic, 0, op, teststack.TextRecord(record))
}

// runBesideLookup calls test when a gateway of release 0.22 has just looked up a consumer of another application's topic.
func runBesideLookup(
	t *testing.T, opts teststack.Options, shop *Ydb_Topic.Consumer, test func(t *testing.T, s *teststack.Stack),
) {
	t.Helper()
	opts.Log = new(testcheck.Log)
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		testcheck.Elapse(time.Second) // The first scan has ended.
		s.CreateYDBTopic("/local/q", 1)
		addShop(s, shop)
		s.WriteRecords("/local/q", 0, "app", teststack.TextRecord("m"))

		topicID := ydb.TopicID(s.DescribeYDBTopic("/local/q").GetSelf())
		const flags = `"bound":true,"own_journal":true,"flat_journal":true,"foreign":true`
		writeAsEarlierGateway(s, "create", fmt.Sprintf(`%s,"topic_created":%q`, flags, topicID))
		testcheck.Elapse(time.Second)
		test(t, s)
	})
}

// wantShop checks q@shop after two hours, by which time an orphaned queue is restored or removed.
func wantShop(s *teststack.Stack, listed, marked bool) {
	s.T.Helper()
	for _, wait := range []time.Duration{2 * time.Minute, 2 * time.Hour} {
		testcheck.Elapse(wait)
		if got := slices.Contains(s.QueueNames(), "q@shop"); got != listed {
			s.T.Errorf("after %v, the queue is listed: %t, want %t", wait, got, listed)
		}
		if got := ydb.IsQueueConsumer(ydb.ConsumerOf(s.DescribeYDBTopic("/local/q"), "shop")); got != marked {
			s.T.Errorf("after %v, the consumer is marked: %t, want %t", wait, got, marked)
		}
	}
}

func TestEntryOfAMereLookupLeavesTheList(t *testing.T) {
	t.Parallel()
	runBesideLookup(t, teststack.Options{}, &Ydb_Topic.Consumer{Name: "shop"}, func(t *testing.T, s *teststack.Stack) {
		before := s.DescribeYDBTopic("/local/q")
		wantShop(s, false, false)
		s.WantError("ReceiveMessage", object{"QueueUrl": "q@shop"}, http.StatusBadRequest, "call CreateQueue")
		if after := s.DescribeYDBTopic("/local/q"); !proto.Equal(after, before) {
			t.Errorf("the topic has changed from %v to %v", before, after)
		}
		s.CreateQueue("q@shop", nil)
		s.WantDrained("q@shop", "m")
	})
}

func TestEntryThatAnybodyWantsStays(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]func(*teststack.Stack){
		"received from": func(s *teststack.Stack) { s.Receive("q@shop", object{"VisibilityTimeout": 0}) },
		"created":       func(s *teststack.Stack) { s.CreateQueue("q@shop", nil) },
		"claimed":       func(s *teststack.Stack) { writeAsEarlierGateway(s, "set", `"claimed":true`) },
		"attribute":     func(s *teststack.Stack) { setOne(s, "q@shop", "VisibilityTimeout", "5") },
		"tag": func(s *teststack.Stack) {
			s.Call("TagQueue", object{"QueueUrl": "q@shop", "Tags": object{"a": "b"}})
		},
		"dead letters": func(s *teststack.Stack) { s.CreateQueue("jobs", teststack.RedriveTo("q@shop")) },
		"subscribed":   func(s *teststack.Stack) { s.SubscribeRaw(s.CreateSNSTopic("news", nil), "q@shop") },
		"declared":     func(*teststack.Stack) {},
		"marked": func(s *teststack.Stack) {
			mark := []*Ydb_Topic.AlterConsumer{ydb.MarkQueue("shop")}
			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AlterConsumers: mark})
		},
	} {
		t.Run(name, func(t *testing.T) {
			var opts teststack.Options
			if name == "declared" {
				opts.Gateway = func(o *gateway.Options) { o.Declarations = []declare.Queue{{Name: "q@shop"}} }
			}
			runBesideLookup(t, opts, &Ydb_Topic.Consumer{Name: "shop"}, func(_ *testing.T, s *teststack.Stack) {
				want(s)
				wantShop(s, true, true)
				s.WantDrained("q@shop", "m")
			})
		})
	}
}

func TestEntryOfUnknownUseStays(t *testing.T) {
	t.Parallel()
	runBesideLookup(t, teststack.Options{}, &Ydb_Topic.Consumer{Name: "shop"}, func(_ *testing.T, s *teststack.Stack) {
		restore := s.RejectJournal("q@shop", Ydb.StatusIds_UNAUTHORIZED)
		wantShop(s, true, false)
		restore()
		testcheck.Elapse(15 * time.Minute)
		wantShop(s, false, false)
	})
}

func TestKeptEntryDoesNotLockOutAReader(t *testing.T) {
	t.Parallel()
	reader := &Ydb_Topic.Consumer{Name: "shop", Attributes: ydb.ReaderMark()}
	runBesideLookup(t, teststack.Options{}, reader, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("jobs", teststack.RedriveTo("q@shop"))
		wantShop(s, true, false)
		create := object{"QueueName": "q@shop"}
		s.WantError("CreateQueue", create, http.StatusBadRequest, "belongs to a topicclient reader")

		s.WantDrained("q@shop", "m")
		testcheck.Elapse(15 * time.Minute)
		wantShop(s, true, true)
	})
}

func TestEntryThatIsTaggedWhileItIsUnlistedReturns(t *testing.T) {
	t.Parallel()
	runBesideLookup(t, teststack.Options{}, &Ydb_Topic.Consumer{Name: "shop"}, func(t *testing.T, s *teststack.Stack) {
		tag := sync.OnceFunc(func() { writeAsEarlierGateway(s, "tag", `"set":{"team":"shop"}`) })
		defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && strings.Contains(fmt.Sprint(p.Message), "forget") {
				tag()
			}
			return topicd.Fault{}
		})()

		wantShop(s, true, true)
		if got := s.CatalogEntry("q@shop").Tags["team"]; got != "shop" {
			t.Errorf("the tag is %q, want shop", got)
		}
	})
}

func TestConsumerOfUnknownOriginIsNotDeleted(t *testing.T) {
	t.Parallel()
	runBesideLookup(t, teststack.Options{}, &Ydb_Topic.Consumer{Name: "shop"}, func(_ *testing.T, s *teststack.Stack) {
		s.Receive("q@shop", nil)
		s.Call("DeleteQueue", object{"QueueUrl": "q@shop"})
		s.WantConsumers("/local/q", "shop")
	})
}

// A snapshot of release 0.23 has such entries too, because that release drops their origin.
func TestEntryOfAnEarlierReleaseTakesNoLaterReadersConsumer(t *testing.T) {
	t.Parallel()
	use := func(s *teststack.Stack) { s.Receive("q@shop", object{"VisibilityTimeout": 0}) }
	claim := func(s *teststack.Stack) { writeAsEarlierGateway(s, "set", `"claimed":true`) }
	timedMark := map[string]string{"_version": "1700000000"}
	for name, c := range map[string]struct {
		marks map[string]string
		then  func(*teststack.Stack)
	}{
		"added":                  {ydb.GatewayMark(), use},
		"used":                   {nil, use},
		"claimed":                {nil, claim},
		"claimed from a reader":  {timedMark, claim},
		"claimed from a gateway": {ydb.GatewayMark(), claim},
	} {
		for _, scanned := range []string{"before the drop", "after the drop", "after the reader"} {
			t.Run(name+"/scanned "+scanned, func(t *testing.T) {
				shop := &Ydb_Topic.Consumer{Name: "shop", Attributes: c.marks}
				runBesideLookup(t, teststack.Options{}, shop, func(_ *testing.T, s *teststack.Stack) {
					scan := func(step string) {
						if step == scanned {
							testcheck.Elapse(30 * time.Second)
						}
					}
					c.then(s)
					scan("before the drop")
					s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", DropConsumers: []string{"shop"}})
					scan("after the drop")
					addShop(s, &Ydb_Topic.Consumer{Name: "shop", Attributes: ydb.ReaderMark()})

					create := object{"QueueName": "q@shop"}
					s.WantError("CreateQueue", create, http.StatusBadRequest, "belongs to a topicclient reader")
					testcheck.Elapse(20 * time.Minute)
					wantShop(s, false, false)
				})
			})
		}
	}
}

// On a cluster, the first scan can take a while to store the origins of all queues.
func TestEntryWithoutAnOriginIsNotLoadedOnAReadersConsumer(t *testing.T) {
	t.Parallel()
	shop := &Ydb_Topic.Consumer{Name: "shop", Attributes: ydb.ReaderMark()}
	runBesideLookup(t, teststack.Options{}, shop, func(_ *testing.T, s *teststack.Stack) {
		s.WantError("ReceiveMessage", object{"QueueUrl": "q@shop"}, http.StatusServiceUnavailable, "")
		wantShop(s, false, false)
	})
}

func TestQueueOnAReadersConsumerSurvivesTheResetOfItsMark(t *testing.T) {
	t.Parallel()
	shop := &Ydb_Topic.Consumer{Name: "shop", Attributes: map[string]string{"_version": "1700000000"}}
	runBesideLookup(t, teststack.Options{}, shop, func(_ *testing.T, s *teststack.Stack) {
		s.Receive("q@shop", object{"VisibilityTimeout": 0})
		wantShop(s, true, true)

		reset := []*Ydb_Topic.AlterConsumer{ydb.ClearReadFrom("shop")}
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AlterConsumers: reset})
		s.WantDrained("q@shop", "m")
		testcheck.Elapse(15 * time.Minute)
		wantShop(s, true, true)

		s.Call("DeleteQueue", object{"QueueUrl": "q@shop"})
		s.WantConsumers("/local/q", "shop")
	})
}
