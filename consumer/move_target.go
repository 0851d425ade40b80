package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

// errUnfit means that a target topic is known to reject a message, so that no write was tried. Finding such messages by
// writing them would cost several round trips each, and delay every other move of the partition.
var errUnfit = errors.New("the message does not fit the topic")

// targetTopic is what the topic of a target queue accepts.
type targetTopic struct {
	codecs []int32 // empty = all
}

// checkTarget makes sure that the target topic is a queue: without the consumer the queue's clients would not find the
// messages.
func (r *topicClient) checkTarget(ctx context.Context, to Destination) (targetTopic, error) {
	topic, err := ydb.DescribeSettings(ctx, r.topics, to.Topic)
	if err == nil && ydb.ConsumerOf(topic, to.Consumer) == nil {
		// The DescribeTopic response may predate the consumer, so only the server's error proves that the consumer is
		// missing.
		_, err = ydb.Describe(ctx, r.topics, ydb.DescribeRequest{Path: to.Topic, Consumer: to.Consumer})
	}
	if ydb.Missing(err) {
		return targetTopic{}, fmt.Errorf("%w: %w", errNoTarget, err)
	}
	return targetTopic{codecs: topic.GetSupportedCodecs().GetCodecs()}, err
}

// check returns an error that wraps errUnfit if the topic would reject the record.
func (t targetTopic) check(r *codec.Record) error {
	if len(t.codecs) > 0 && !slices.Contains(t.codecs, r.Codec) {
		return fmt.Errorf("%w: its codec is %d, and the topic supports only %v", errUnfit, r.Codec, t.codecs)
	}
	if !r.Fits() {
		return fmt.Errorf("%w: its metadata exceeds YDB's limit of %d bytes or 1,000 items", errUnfit, codec.MaxMetadataBytes)
	}
	return nil
}
