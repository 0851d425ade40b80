package topic

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/cmd/sqsload/load"
)

// keyGroup is the metadata item that an SQS client sees as the group of a message.
const keyGroup = "__key"

// KeyedWriter starts the SDK's keyed writer as a baseline for Writer, with the codec "raw" or "zstd". It spreads groups
// evenly, but not over the partitions that a gateway would choose.
func (c *Connection) KeyedWriter(_ context.Context, queue, codec string) (load.TopicWriter, error) {
	number := topictypes.CodecRaw
	if codec == "zstd" {
		number = topictypes.CodecZstd
	}

	w, err := c.conn.Driver().Topic().StartWriter(c.path(queue),
		topicoptions.WithWriteToManyPartitions(topicoptions.WithWriterPartitionByKey(topicoptions.BoundPartitionChooser())),
		topicoptions.WithWriterCodec(number),
		topicoptions.WithWriterAddEncoder(topictypes.CodecZstd, newEncoder),
		topicoptions.WithWriterWaitServerAck(true),
	)
	if err != nil {
		return nil, fmt.Errorf("writing to topic %s: %w", c.path(queue), err)
	}
	return keyedWriter{w}, nil
}

// newEncoder returns an encoder with the settings of package topicclient. The SDK reuses it, because it has a Reset method.
func newEncoder(to io.Writer) (io.WriteCloser, error) {
	return zstd.NewWriter(to, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
}

type keyedWriter struct{ *topicwriter.Writer }

// Write passes all messages to the SDK in one call.
func (w keyedWriter) Write(ctx context.Context, messages []load.TopicMessage) error {
	out := make([]topicwriter.Message, len(messages))
	for i, m := range messages {
		out[i] = topicwriter.Message{Key: m.Group, Data: bytes.NewReader(m.Body), Metadata: map[string][]byte{keyGroup: []byte(m.Group)}}
	}
	return w.Writer.Write(ctx, out...)
}
