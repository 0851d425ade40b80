package topic

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/cmd/sqsload/load"
	"sqsgate/topicclient"
)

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

// Writer starts a writer of package topicclient.
func (c *Connection) Writer(ctx context.Context, queue, codec string) (load.TopicWriter, error) {
	options := topicclient.WriterOptions{Driver: c.conn.Driver(), Topic: c.path(queue)}
	options.Logger = slog.New(slog.DiscardHandler) // Throttling is expected, and the report counts it.
	switch codec {
	case "gzip":
		options.Compression = topicclient.Gzip
	case "zstd":
		options.Compression = topicclient.Zstd
	}

	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	w, err := topicclient.OpenWriter(ctx, options)
	if err != nil {
		return nil, err
	}
	return writer{w}, nil
}

type writer struct{ *topicclient.Writer }

// Write passes all messages to the library in one call.
func (w writer) Write(ctx context.Context, messages []load.TopicMessage) error {
	out := make([]topicclient.Message, len(messages))
	for i, m := range messages {
		out[i] = topicclient.Message{Body: m.Body, GroupID: m.Group, DeduplicationID: m.DeduplicationID, Attributes: m.Attributes, AttributeTypes: m.AttributeTypes}
	}
	return w.Writer.Write(ctx, out...)
}

// Reader starts a reader of the SDK.
func (c *Connection) Reader(_ context.Context, queue, consumer string) (load.TopicReader, error) {
	r, err := c.conn.Driver().Topic().StartReader(consumer, topicoptions.ReadTopic(c.path(queue)),
		topicoptions.WithReaderCommitMode(topicoptions.CommitModeSync), topicclient.ReaderDecoders())
	if err != nil {
		return nil, fmt.Errorf("reading topic %s: %w", c.path(queue), err)
	}
	return &reader{Reader: r, consumer: topicclient.Consumer{Driver: c.conn.Driver(), Name: consumer}}, nil
}

type reader struct {
	*topicreader.Reader
	consumer topicclient.Consumer
	last     *topicreader.Batch
}

// Read returns the messages of one partition.
func (r *reader) Read(ctx context.Context) (messages []load.TopicMessage, err error) {
	if r.last, err = r.ReadMessagesBatch(ctx); err != nil {
		return nil, err
	}
	for _, stored := range r.last.Messages {
		m, err := r.consumer.Decode(stored)
		if err != nil {
			return nil, err
		}
		messages = append(messages, load.TopicMessage{Body: m.Body, Attributes: m.Attributes})
	}
	return messages, nil
}

// Commit waits for the server's response.
func (r *reader) Commit(ctx context.Context) (committed bool, err error) {
	err = r.Reader.Commit(ctx, r.last)
	if errors.Is(err, topicreader.ErrCommitToExpiredSession) {
		return false, nil
	}
	return err == nil, err
}
