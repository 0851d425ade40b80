package mixed_test

import (
	"cmp"
	"net/http"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
)

const topicRetention = "YdbTopicRetentionSeconds"

func setOne(s *teststack.Stack, queue, attribute, value string) {
	s.T.Helper()
	s.Call("SetQueueAttributes", object{"QueueUrl": queue, "Attributes": object{attribute: value}})
}

// lookUpShop adds a consumer to the gateway's own topic q as another application would, and looks it up.
func lookUpShop(s *teststack.Stack, shop *Ydb_Topic.Consumer) {
	s.T.Helper()
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AddConsumers: []*Ydb_Topic.Consumer{shop}})
	s.Call("GetQueueUrl", object{"QueueName": "q@shop"})
}

func TestTopicPeriodFallsOnlyForConsumersInUse(t *testing.T) {
	t.Parallel()
	const day, kept = 24 * time.Hour, 14 * 24 * time.Hour
	for name, c := range map[string]struct {
		shop   *Ydb_Topic.Consumer
		then   func(s *teststack.Stack)
		setter string
		want   time.Duration
	}{
		"looked up":            {want: kept},
		"set through its name": {setter: "q@shop", want: kept},
		"important":            {shop: &Ydb_Topic.Consumer{Name: "shop", Important: true}, want: day},
		"own availability":     {shop: &Ydb_Topic.Consumer{Name: "shop", AvailabilityPeriod: durationpb.New(kept)}, want: day},
		"received from":        {then: func(s *teststack.Stack) { s.Receive("q@shop", nil) }, want: day},
		"period set":           {then: func(s *teststack.Stack) { setOne(s, "q@shop", "MessageRetentionPeriod", "345600") }, want: day},
		"check fails": {want: kept, then: func(s *teststack.Stack) {
			s.Receive("q@shop", nil)
			s.RejectJournal("q@shop", Ydb.StatusIds_UNAUTHORIZED)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			log := new(testcheck.Log)
			teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue("q", nil)
				s.CreateQueue("q@billing", nil)
				lookUpShop(s, cmp.Or(c.shop, &Ydb_Topic.Consumer{Name: "shop"})) // The lookup can add an availability period.
				s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", SetRetentionPeriod: durationpb.New(kept)})
				if c.then != nil {
					c.then(s)
				}

				setOne(s, cmp.Or(c.setter, "q"), topicRetention, "86400")
				if got := s.DescribeYDBTopic("/local/q").GetRetentionPeriod().AsDuration(); got != c.want {
					t.Errorf("the topic keeps messages for %v, want %v", got, c.want)
				}
				if got := log.Lines("keeping the retention of a topic", "queue=q@shop"); (len(got) == 1) != (c.want == kept) {
					t.Errorf("the warnings are %q", got)
				}
			})
		})
	}
}

func TestNewQueueKeepsThePeriodForALookedUpConsumer(t *testing.T) {
	t.Parallel()
	teststack.RunWithExistingTopic(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.Call("GetQueueUrl", object{"QueueName": "q@shop"})
		s.CreateQueue("q@billing", object{topicRetention: "86400"})
		if got := s.DescribeYDBTopic("/local/q").GetRetentionPeriod().AsDuration(); got != 14*24*time.Hour {
			t.Errorf("the topic keeps messages for %v, want 14 days", got)
		}
	})
}

func TestLookedUpConsumerKeepsItsAvailabilityPeriod(t *testing.T) {
	t.Parallel()
	const kept = 14 * 24 * time.Hour
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		lookUpShop(s, &Ydb_Topic.Consumer{Name: "shop", AvailabilityPeriod: durationpb.New(kept)})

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
		v.WantPage(http.StatusOK, "/ui/queues/q@shop", "Only the queue's attributes and tags are deleted")
		s.Receive("q@shop", nil)
		v.WantPage(http.StatusOK, "/ui/queues/q@shop", "Only the consumer shop is removed")
	})
}
