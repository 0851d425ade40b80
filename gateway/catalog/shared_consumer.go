package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// SharedConsumerError means that the queue's consumer is a shared consumer. YDB delivers the
// messages of such a consumer itself, and no other client can read with it.
type SharedConsumerError struct {
	Topic    string // absolute path
	Consumer string
}

func (e *SharedConsumerError) Error() string {
	return fmt.Sprintf("consumer %s of topic %s is a shared consumer, which YDB serves itself: choose another with --consumer, or name the queue TOPIC@CONSUMER", e.Consumer, e.Topic)
}

// Is matches ErrRejected, so that a partly created queue with this consumer is rolled back.
func (e *SharedConsumerError) Is(target error) bool { return target == ErrRejected }

// noteLostOrder warns if the new queue e is a standard queue, although YDB's own SQS serves its topic t as a FIFO
// queue. That service does not require the suffix .fifo. Only the gateway that records the queue calls it.
func (c *creator) noteLostOrder(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) {
	ordered := slices.IndexFunc(t.GetConsumers(), ydb.KeepsOrder)
	if ordered < 0 || e.FIFO || e.SNS != nil {
		return
	}
	c.logger.LogAttrs(ctx, slog.LevelWarn, "a shared consumer of the topic keeps the order of messages, but the queue does not, because it is not a FIFO queue",
		slog.String("queue", e.Name), slog.String("topic", e.Topic), slog.String("shared_consumer", t.GetConsumers()[ordered].GetName()))
}
