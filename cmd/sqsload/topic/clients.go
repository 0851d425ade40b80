package topic

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/klauspost/compress/zstd"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/cmd/sqsload/load"
)

// keyGroup is the metadata item that an SQS client sees as the group of a message.
const keyGroup = "__key"

const maxOriginal = 16 << 20 // bytes of a message after decompression

// AddConsumer adds a consumer, which begins with the oldest message.
func (c *Connection) AddConsumer(ctx context.Context, queue, consumer string) error {
	topic := c.path(queue)
	err := c.conn.Driver().Topic().Alter(ctx, topic, topicoptions.AlterWithAddConsumers(topictypes.Consumer{Name: consumer}))
	if err != nil {
		return fmt.Errorf("adding a consumer to topic %s: %w", topic, err)
	}
	return nil
}

// DropConsumers removes consumers that AddConsumer has added.
func (c *Connection) DropConsumers(ctx context.Context, queue string, consumers []string) error {
	topic := c.path(queue)
	if err := c.conn.Driver().Topic().Alter(ctx, topic, topicoptions.AlterWithDropConsumers(consumers...)); err != nil {
		return fmt.Errorf("dropping consumers of topic %s: %w", topic, err)
	}
	return nil
}

func (c *Connection) path(queue string) string {
	return path.Join(c.conn.Database(), c.options.Root, queue)
}

// Writer starts a writer of the SDK.
func (c *Connection) Writer(_ context.Context, queue, producer, codec string) (load.TopicWriter, error) {
	options := []topicoptions.WriterOption{topicoptions.WithWriterProducerID(producer), topicoptions.WithWriterWaitServerAck(true)}
	switch codec {
	case "gzip":
		options = append(options, topicoptions.WithWriterCodec(topictypes.CodecGzip))
	case "zstd":
		options = append(options, topicoptions.WithWriterCodec(topictypes.CodecZstd), topicoptions.WithWriterAddEncoder(topictypes.CodecZstd, encoder))
	default:
		options = append(options, topicoptions.WithWriterCodec(topictypes.CodecRaw))
	}
	w, err := c.conn.Driver().Topic().StartWriter(c.path(queue), options...)
	if err != nil {
		return nil, fmt.Errorf("writing to topic %s: %w", c.path(queue), err)
	}
	return &writer{w}, nil
}

func encoder(to io.Writer) (io.WriteCloser, error) {
	return zstd.NewWriter(to, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(zstd.MinWindowSize))
}

type writer struct{ *topicwriter.Writer }

// Write passes all messages to the SDK in one call.
func (w *writer) Write(ctx context.Context, messages []load.TopicMessage) error {
	out := make([]topicwriter.Message, 0, len(messages))
	for _, m := range messages {
		one := topicwriter.Message{Data: bytes.NewReader(m.Body)}
		if m.Group != "" {
			one.Metadata = map[string][]byte{keyGroup: []byte(m.Group)}
		}
		out = append(out, one)
	}
	return w.Writer.Write(ctx, out...)
}

// Reader starts a reader of the SDK.
func (c *Connection) Reader(_ context.Context, queue, consumer string) (load.TopicReader, error) {
	r, err := c.conn.Driver().Topic().StartReader(consumer, topicoptions.ReadTopic(c.path(queue)),
		topicoptions.WithReaderCommitMode(topicoptions.CommitModeSync), topicoptions.WithAddDecoder(topictypes.CodecZstd, decoder))
	if err != nil {
		return nil, fmt.Errorf("reading topic %s: %w", c.path(queue), err)
	}
	return &reader{Reader: r}, nil
}

func decoder(from io.Reader) (io.Reader, error) {
	return zstd.NewReader(from, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxOriginal))
}

type reader struct {
	*topicreader.Reader
	last *topicreader.Batch
}

// Read returns the messages of one partition.
func (r *reader) Read(ctx context.Context) (bodies [][]byte, err error) {
	if r.last, err = r.ReadMessagesBatch(ctx); err != nil {
		return nil, err
	}
	for _, m := range r.last.Messages {
		body, err := io.ReadAll(io.LimitReader(m, maxOriginal))
		if err != nil {
			return nil, fmt.Errorf("decoding a message: %w", err)
		}
		bodies = append(bodies, body)
	}
	return bodies, nil
}

// Commit waits for the server's response.
func (r *reader) Commit(ctx context.Context) (committed bool, err error) {
	err = r.Reader.Commit(ctx, r.last)
	if errors.Is(err, topicreader.ErrCommitToExpiredSession) {
		return false, nil
	}
	return err == nil, err
}
