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

// DefaultWriter starts the SDK's writer with its defaults, as a baseline for AsyncWriter. It is a Flusher, and chooses the
// codec itself.
func (c *Connection) DefaultWriter(_ context.Context, queue, _ string) (load.TopicWriter, error) {
	return c.startSDKWriter(queue, false)
}

// AckedWriter starts the SDK's writer for one partition as a baseline for Writer, with the codec "raw" or "zstd".
func (c *Connection) AckedWriter(_ context.Context, queue, codec string) (load.TopicWriter, error) {
	return c.startSDKWriter(queue, false, acknowledged(codec)...)
}

// KeyedWriter is AckedWriter for several partitions. It spreads groups evenly, but not over the partitions that a gateway
// would choose.
func (c *Connection) KeyedWriter(_ context.Context, queue, codec string) (load.TopicWriter, error) {
	byKey := topicoptions.WithWriteToManyPartitions(topicoptions.WithWriterPartitionByKey(topicoptions.BoundPartitionChooser()))
	return c.startSDKWriter(queue, true, append([]topicoptions.WriterOption{byKey}, acknowledged(codec)...)...)
}

func acknowledged(codec string) []topicoptions.WriterOption {
	number := topictypes.CodecRaw
	if codec == "zstd" {
		number = topictypes.CodecZstd
	}
	return []topicoptions.WriterOption{
		topicoptions.WithWriterCodec(number),
		topicoptions.WithWriterAddEncoder(topictypes.CodecZstd, newEncoder),
		topicoptions.WithWriterWaitServerAck(true),
	}
}

func (c *Connection) startSDKWriter(queue string, keyed bool, options ...topicoptions.WriterOption) (load.TopicWriter, error) {
	w, err := c.conn.Driver().Topic().StartWriter(c.path(queue), options...)
	if err != nil {
		return nil, fmt.Errorf("writing to topic %s: %w", c.path(queue), err)
	}
	return sdkWriter{w, keyed}, nil
}

// newEncoder returns an encoder with the settings of package topicclient. The SDK reuses it, because it has a Reset method.
func newEncoder(to io.Writer) (io.WriteCloser, error) {
	return zstd.NewWriter(to, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
}

type sdkWriter struct {
	*topicwriter.Writer
	keyed bool
}

// Write passes all messages to the SDK in one call.
func (w sdkWriter) Write(ctx context.Context, messages []load.TopicMessage) error {
	out := make([]topicwriter.Message, len(messages))
	for i, m := range messages {
		out[i] = topicwriter.Message{Data: bytes.NewReader(m.Body), Metadata: map[string][]byte{keyGroup: []byte(m.Group)}}
		if w.keyed {
			out[i].Key = m.Group
		}
	}
	return w.Writer.Write(ctx, out...)
}
