package admin_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
)

// ordersWith creates the queue orders with three messages, and adds consumers to its topic.
func ordersWith(s *teststack.Stack, consumers ...*Ydb_Topic.Consumer) {
	s.T.Helper()
	queue := s.CreateQueue("orders", object{"YdbTopicRetentionSeconds": "3600"})
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", AddConsumers: consumers})
	for range 3 {
		s.Call("SendMessage", object{"QueueUrl": queue, "MessageBody": "m"})
	}
}

// wantUncommitted checks the counts of the consumers of orders. -1 stands for an unknown count.
func wantUncommitted(s *teststack.Stack, when string, want ...int64) {
	s.T.Helper()
	var got []int64
	for _, c := range s.DescribeQueue("orders").Consumers {
		count := int64(-1)
		if c.Uncommitted != nil {
			count = *c.Uncommitted
		}
		got = append(got, count)
	}
	if !slices.Equal(got, want) {
		s.T.Errorf("%s: the counts are %v, want %v", when, got, want)
	}
}

func TestTopicConsumersAreClassified(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		ordersWith(s,
			&Ydb_Topic.Consumer{Name: "analytics"},
			&Ydb_Topic.Consumer{Name: "archive", Important: true},
			&Ydb_Topic.Consumer{Name: "shop", AvailabilityPeriod: durationpb.New(200 * time.Hour)},
			&Ydb_Topic.Consumer{Name: ydb.CompactionConsumer},
		)
		s.CreateQueue("orders@billing", nil)
		s.CreateQueue("orders@shop", nil)
		resp, err := s.Conn.Topics().CommitOffset(t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: "/local/orders", Consumer: "analytics", Offset: 1})
		testcheck.Must(t, ydb.Operation(resp.GetOperation(), err, nil))
		queues := s.QueueNames()

		all := new(int64(3))
		hours := func(n int64) *int64 { return new(n * 3600) }
		want := []admin.TopicConsumer{
			{Name: "ydb-sqs-consumer", Kind: "queue", UsedBy: "orders", Uncommitted: all, KeptSeconds: hours(97), ExpirySeconds: hours(96)},
			{Name: "analytics", Kind: "other", Uncommitted: new(int64(2)), KeptSeconds: hours(1)},
			{Name: "archive", Kind: "other", Uncommitted: all},
			{Name: "billing", Kind: "queue", UsedBy: "orders@billing", Uncommitted: all, KeptSeconds: hours(97), ExpirySeconds: hours(96)},
			{Name: "shop", Kind: "queue", UsedBy: "orders@shop", Uncommitted: all, KeptSeconds: hours(200), ExpirySeconds: hours(96)},
		}
		if diff := cmp.Diff(want, s.DescribeQueue("orders").Consumers); diff != "" {
			t.Errorf("consumers (-want +got):\n%s", diff)
		}
		if after := s.QueueNames(); !slices.Equal(after, queues) {
			t.Errorf("the view has changed the queues from %v to %v", queues, after)
		}

		s.CreateSNSTopic("news", teststack.Attributes{"YdbTopic": "orders"})
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/orders",
			"analytics another application 2 1 h", "3 until committed", "queue orders@shop", "SNS topic news")
	})
}

func TestTopicConsumersUnderAStorageLimit(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 1)
		ordersWith(s, &Ydb_Topic.Consumer{Name: "analytics"}, &Ydb_Topic.Consumer{Name: "audit", AvailabilityPeriod: durationpb.New(97 * time.Hour)})
		s.Call("SetQueueAttributes", teststack.SetAttributesParams("orders", object{"MessageRetentionPeriod": "345600"}))
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", SetRetentionStorageMb: new(int64(50))})

		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/orders",
			"another application 3 until a partition has 50 MiB", "4 d 1 h, and then until a partition has 50 MiB", "4 d, and then they expire")
	})
}

func TestTopicConsumersAreCachedAndBounded(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		var consumers []*Ydb_Topic.Consumer
		for i := range 21 {
			consumers = append(consumers, &Ydb_Topic.Consumer{Name: fmt.Sprint("reader", i)})
		}
		ordersWith(s, consumers...)

		before := s.Control.Calls("DescribeConsumer")
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/orders/partitions")
		if calls := s.Control.Calls("DescribeConsumer") - before; calls >= 20 {
			t.Errorf("a page without consumers has described %d", calls)
		}

		twenty := func(count int64) []int64 { return append(slices.Repeat([]int64{count}, 20), -1, -1) }
		wantUncommitted(s, "at first", twenty(3)...)

		s.Call("SendMessage", object{"QueueUrl": s.QueueURL("orders"), "MessageBody": "m"})
		testcheck.Elapse(9 * time.Second)
		wantUncommitted(s, "after 9 s", twenty(3)...)

		testcheck.Elapse(time.Second)
		wantUncommitted(s, "after 10 s", twenty(4)...)
	})
}

func TestTopicConsumersWhileDescriptionsHang(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		ordersWith(s, &Ydb_Topic.Consumer{Name: "analytics"})
		resume := s.Control.Stall("DescribeConsumer", "/local/orders", 100)

		began := time.Now()
		wantUncommitted(s, "during the stall", -1, -1)
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("the view took %v, want at most 3 s", took)
		}
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/orders", "another application unknown 1 h")

		testcheck.Elapse(10 * time.Second)
		ctx, disconnect := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, disconnect)
		_, err := s.Server.Overview().Describe(ctx, "orders")
		testcheck.Must(t, err)

		resume()
		wantUncommitted(s, "after an abandoned view", 3, 3)
	})
}

func TestReadQuotaWarning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, topic string
		quota       bool
		inUse       int
		behind      time.Duration
		want        bool
	}{
		{"four queues", "orders", true, 4, 15 * time.Second, true},
		{"four FIFO queues", "orders.fifo", true, 4, 15 * time.Second, true},
		{"one of them unused", "orders", true, 3, 15 * time.Second, false},
		{"no lag", "orders", true, 4, 2 * time.Second, false},
		{"no quota", "orders", false, 4, 15 * time.Second, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, teststack.Options{Consumer: func(o *consumer.Options) { o.ReadQuota = c.quota }}, func(t *testing.T, s *teststack.Stack) {
				fifo := strings.HasSuffix(c.topic, ".fifo")
				var attributes object
				if fifo {
					attributes = object{"FifoQueue": "true"}
				}
				for i, suffix := range []string{"", "@a", "@b", "@c"} {
					queue := s.CreateQueue(c.topic+suffix, attributes)
					if i < c.inUse {
						s.Receive(queue, object{"WaitTimeSeconds": 0})
					}
				}

				// Over a minute, that is 60% of the write speed.
				s.WriteRecords("/local/"+c.topic, 0, "writer", codec.Record{Codec: codec.Raw, Data: make([]byte, 36_000)})
				s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/" + c.topic, SetPartitionWriteSpeedBytesPerSecond: new(int64(1000))})
				testcheck.Elapse(c.behind)

				warnings := strings.Join(s.DescribeQueue(c.topic).Warnings, "\n")
				for text, want := range map[string]bool{
					"read quota": c.want, "the 4 queues": c.want, "with SNS": c.want, "add partitions": c.want, "lose their order": fifo,
					"up_utilization_percent to 40": c.want, "add the partitions in YDB": fifo,
				} {
					if strings.Contains(warnings, text) != want {
						t.Errorf("the warnings are %q; want %q in them: %t", warnings, text, want)
					}
				}
			})
		})
	}
}

func TestTopicConsumersShowRemovedMessages(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		committed := map[string]int64{"behind": 1, "done": 3, "shop": 2}
		ordersWith(s, &Ydb_Topic.Consumer{Name: "behind"}, &Ydb_Topic.Consumer{Name: "done"}, &Ydb_Topic.Consumer{Name: "idle"}, &Ydb_Topic.Consumer{Name: "shop"})
		for name, offset := range committed {
			resp, err := s.Conn.Topics().CommitOffset(t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: "/local/orders", Consumer: name, Offset: offset})
			testcheck.Must(t, ydb.Operation(resp.GetOperation(), err, nil))
		}
		removed := func() map[string][2]int64 {
			counts := make(map[string][2]int64)
			for _, c := range s.DescribeQueue("orders").Consumers {
				if c.Removed+c.MaybeRemoved > 0 {
					counts[c.Name] = [2]int64{c.Removed, c.MaybeRemoved}
				}
			}
			return counts
		}
		if got := removed(); len(got) > 0 {
			t.Errorf("the topic has all messages, but these count as removed: %v", got)
		}

		testcheck.Must(t, s.Control.Expire("/local/orders"))
		testcheck.Elapse(10 * time.Second) // The counts are cached.

		want := map[string][2]int64{"behind": {2, 0}, "idle": {0, 3}, "shop": {1, 0}}
		if diff := cmp.Diff(want, removed()); diff != "" {
			t.Errorf("removed messages (-want +got):\n%s", diff)
		}
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/orders",
			"behind another application The topic has removed 2 messages that this consumer had not committed.",
			"done another application 0",
			"idle another application In partitions where it has never committed, the topic has removed 3 messages")

		top, _, _ := strings.Cut(s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/orders"), `class="tiles"`)
		for text, want := range map[string]bool{
			"The consumer behind can no longer read 2 messages.": true, "Restart its reader": true, "The consumer idle": false, "The consumer done": false,
		} {
			if strings.Contains(teststack.PageText(top), text) != want {
				t.Errorf("the top of the page is %q; want %q in it: %t", teststack.PageText(top), text, want)
			}
		}
	})
}

func TestConsumersCountOnlyWhatAQueueWillDeliver(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		const page = "/ui/queues/orders"
		ordersWith(s, &Ydb_Topic.Consumer{Name: "ledger"})
		s.CreateQueue("orders@audit", nil)
		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, page, "this queue 3 ")

		v.Post(page, "do", "delete", "confirm", "orders")
		created := v.Post("/ui/", "do", "create", "name", "orders")
		v.WantPage(http.StatusOK, created, "It starts empty", "this queue 0 ", "ledger another application 3 ")
		v.WantPage(http.StatusOK, page+"@audit", "this queue 3 ", "queue orders 0 ")

		s.Send("orders", "new", "newer")
		testcheck.Elapse(10 * time.Second)
		wantUncommitted(s, "after two sends", 2, 5, 5)
		v.WantPage(http.StatusOK, page, "this queue 2 ")

		v.Post(page, "do", "purge", "confirm", "orders")
		v.WantPage(http.StatusOK, page, "this queue 0 ")
	})
}
