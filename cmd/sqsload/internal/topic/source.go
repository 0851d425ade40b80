package topic

import (
	"context"
	"encoding/hex"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/cmd/sqsload/series"
	"sqsgate/internal/ydb"
)

// source is the topic of one queue. One goroutine uses it.
type source struct {
	topics   Ydb_Topic_V1.TopicServiceClient
	path     string
	consumer string // empty: not found yet
}

// Partitions describes the topic, and the queue's consumer if the topic has one.
func (s *source) Partitions(ctx context.Context) ([]series.Partition, error) {
	if s.consumer == "" {
		topic, err := ydb.DescribeSettings(ctx, s.topics, s.path)
		if err != nil {
			return nil, err
		}
		s.consumer = queueConsumer(topic)
	}
	d, err := ydb.Describe(ctx, s.topics, ydb.DescribeRequest{Path: s.path, Stats: true, Consumer: s.consumer})
	if err != nil {
		return nil, err
	}
	out := make([]series.Partition, len(d.Partitions))
	for i := range d.Partitions {
		p := &d.Partitions[i]
		out[i] = series.Partition{
			ID:        p.ID,
			From:      hex.EncodeToString(p.From),
			To:        hex.EncodeToString(p.To),
			Parents:   p.Parents,
			Active:    p.Active,
			End:       p.End,
			Committed: p.Committed,
		}
		if s.consumer == "" {
			out[i].Committed = series.Unknown
		}
	}
	return out, nil
}

// queueConsumer finds the consumer that backs the queue, by the gateway's default names.
func queueConsumer(t *Ydb_Topic.DescribeTopicResult) string {
	for _, name := range []string{"sqsgate", "ydb-sqs-consumer"} {
		if ydb.ConsumerOf(t, name) != nil {
			return name
		}
	}
	return ""
}
