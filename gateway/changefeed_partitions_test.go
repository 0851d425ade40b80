package gateway_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// Each reader describes its partition if its first messages are late, as those of a backlog on a cluster are.
func TestChangefeedTakesFewDescriptions(t *testing.T) {
	const name, feed, partitions = "orders/feed", "/local/orders/feed", 24
	for what, use := range map[string]func(s *stack, q string){
		"opening": func(s *stack, q string) {
			if n := len(s.drain(q)); n != partitions {
				s.t.Errorf("received %d changes, want %d", n, partitions)
			}
		},
		"counting": func(s *stack, q string) { s.wantVisible(q, partitions) },
	} {
		t.Run(what, func(t *testing.T) {
			inBubble(t, parts{}, func(t *testing.T, s *stack) {
				testcheck.Must(t, s.control.CreateChangefeed(feed, partitions))
				for partition := range int64(partitions) {
					testcheck.Must(t, s.control.AppendChangefeed(feed, partition, []byte("{}")))
				}
				s.alter(&Ydb_Topic.AlterTopicRequest{Path: feed, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ydb-sqs-consumer"}}})
				s.call("GetQueueUrl", object{"QueueName": name})

				var descriptions atomic.Int64
				s.control.Intercept(func(p topicd.Passing) topicd.Fault {
					if _, describes := p.Message.(*Ydb_Topic.DescribeTopicRequest); describes && p.Path == feed {
						descriptions.Add(1)
						return topicd.Fault{Delay: time.Millisecond}
					}
					if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); m.GetReadResponse() != nil && p.Path == feed {
						return topicd.Fault{Delay: 50 * time.Millisecond}
					}
					return topicd.Fault{}
				})

				use(s, s.urlOf(name))
				if n, rejected := descriptions.Load(), s.control.Calls("DescribePartition"); n > 6 || rejected < partitions {
					t.Errorf("%d descriptions of the topic and %d of a partition, want at most 6 and at least %d", n, rejected, partitions)
				}
			})
		})
	}
}

func TestKeysOfAChangefeedAreNeverMisplaced(t *testing.T) {
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		const feed = "/local/orders/feed"
		resp, err := s.conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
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

		direct := s.create("orders/feed@billing.fifo", object{"FifoQueue": "true"})
		subscribed := s.create("q.fifo", object{"FifoQueue": "true"})
		s.sns("CreateTopic", "Name", "t.fifo",
			"Attributes.entry.1.key", "FifoTopic", "Attributes.entry.1.value", "true",
			"Attributes.entry.2.key", "YdbTopic", "Attributes.entry.2.value", "orders/feed")
		topic, err := s.fanOuts().Topic(t.Context(), "t.fifo")
		testcheck.Must(t, err)
		s.subscribeRaw(topic, "q.fifo")

		s.write(feed, 0, topicd.ChangefeedProducer, textRecord("change", "__key", groupIn(1, 2)))
		s.wantInOrder(direct, "change")
		s.wantInOrder(subscribed, "change")
		if lines := log.Lines("level=WARN", "__key"); len(lines) > 0 {
			t.Errorf("got the warnings %q", lines)
		}
	})
}
