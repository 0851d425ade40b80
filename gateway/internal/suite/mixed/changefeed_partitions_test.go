package mixed_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// Each reader describes its partition if its first messages are late, as those of a backlog on a cluster are.
func TestChangefeedTakesFewDescriptions(t *testing.T) {
	const name, feed, partitions = "orders/feed", "/local/orders/feed", 24
	for what, use := range map[string]func(s *teststack.Stack, q string){
		"opening": func(s *teststack.Stack, q string) {
			if n := len(s.Drain(q)); n != partitions {
				s.T.Errorf("received %d changes, want %d", n, partitions)
			}
		},
		"counting": func(s *teststack.Stack, q string) { s.WantVisible(q, partitions) },
	} {
		t.Run(what, func(t *testing.T) {
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				testcheck.Must(t, s.Control.CreateChangefeed(feed, partitions))
				for partition := range int64(partitions) {
					testcheck.Must(t, s.Control.AppendChangefeed(feed, partition, []byte("{}")))
				}
				s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: feed, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ydb-sqs-consumer"}}})
				s.Call("GetQueueUrl", object{"QueueName": name})

				var descriptions atomic.Int64
				s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
					if _, describes := p.Message.(*Ydb_Topic.DescribeTopicRequest); describes && p.Path == feed {
						descriptions.Add(1)
						return topicd.Fault{Delay: time.Millisecond}
					}
					if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); m.GetReadResponse() != nil && p.Path == feed {
						return topicd.Fault{Delay: 50 * time.Millisecond}
					}
					return topicd.Fault{}
				})

				use(s, s.QueueURL(name))
				if n, rejected := descriptions.Load(), s.Control.Calls("DescribePartition"); n > 6 || rejected < partitions {
					t.Errorf("%d descriptions of the topic and %d of a partition, want at most 6 and at least %d", n, rejected, partitions)
				}
			})
		})
	}
}

func TestKeysOfAChangefeedAreNeverMisplaced(t *testing.T) {
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		const feed = "/local/orders/feed"
		resp, err := s.Conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path:       feed,
			Attributes: map[string]string{topicd.ChangefeedAttribute: "true"},
			PartitioningSettings: &Ydb_Topic.PartitioningSettings{
				MinActivePartitions: 2, MaxActivePartitions: 4,
				AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
					Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
				},
			},
		})
		testcheck.Must(t, ydb.Operation(resp.GetOperation(), err, nil))

		direct := s.CreateQueue("orders/feed@billing.fifo", object{"FifoQueue": "true"})
		subscribed := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		s.CallSNS("CreateTopic", "Name", "t.fifo",
			"Attributes.entry.1.key", "FifoTopic", "Attributes.entry.1.value", "true",
			"Attributes.entry.2.key", "YdbTopic", "Attributes.entry.2.value", "orders/feed")
		topic, err := s.SNS().Topic(t.Context(), "t.fifo")
		testcheck.Must(t, err)
		s.SubscribeRaw(topic, "q.fifo")

		s.WriteRecords(feed, 0, topicd.ChangefeedProducer, teststack.TextRecord("change", "__key", teststack.GroupInShard(1, 2)))
		wantInOrder(s, direct, "change")
		wantInOrder(s, subscribed, "change")
		if lines := log.Lines("level=WARN", "__key"); len(lines) > 0 {
			t.Errorf("got the warnings %q", lines)
		}
	})
}
