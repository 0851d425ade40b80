package topic

import (
	"context"
	"errors"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/topicclient"
)

// ReadFunc reads, decodes and commits the messages of a queue's topic until ctx ends, which is no error. It calls handle
// for each message.
type ReadFunc func(c *Connection, ctx context.Context, queue, consumer string, handle func()) error

// WithConsumer adds a consumer for the duration of a call.
func (c *Connection) WithConsumer(ctx context.Context, queue, consumer string, use func() error) error {
	topics := c.conn.Driver().Topic()
	if err := topics.Alter(ctx, c.path(queue), topicoptions.AlterWithAddConsumers(topictypes.Consumer{Name: consumer})); err != nil {
		return err
	}
	if err := use(); err != nil {
		return err
	}
	return topics.Alter(ctx, c.path(queue), topicoptions.AlterWithDropConsumers(consumer))
}

// ReadWithSDK is a ReadFunc on the SDK's batch reader, with its defaults and the decoding of package topicclient.
func (c *Connection) ReadWithSDK(ctx context.Context, queue, consumer string, handle func()) error {
	r, err := c.conn.Driver().Topic().StartReader(consumer, topicoptions.ReadTopic(c.path(queue)), topicclient.ReaderDecoders())
	if err != nil {
		return err
	}
	decoder := topicclient.Consumer{Driver: c.conn.Driver(), Name: consumer}
	for err == nil {
		err = readSDKBatch(ctx, r, decoder, handle)
	}
	return errors.Join(unlessEnded(ctx, err), r.Close(context.WithoutCancel(ctx)))
}

func readSDKBatch(ctx context.Context, r *topicreader.Reader, decoder topicclient.Consumer, handle func()) error {
	batch, err := r.ReadMessagesBatch(ctx)
	if err != nil {
		return err
	}
	for _, stored := range batch.Messages {
		if _, err := decoder.Decode(stored); err != nil {
			return err
		}
		handle()
	}
	return r.Commit(context.WithoutCancel(ctx), batch)
}

// ReadBatches is a ReadFunc on topicclient.Reader.Batches.
func (c *Connection) ReadBatches(ctx context.Context, queue, consumer string, handle func()) error {
	return c.withReader(ctx, queue, consumer, func(r *topicclient.Reader) error {
		for batch, err := range r.Batches(ctx, topicclient.BatchOptions{}) {
			if err != nil {
				return err
			}
			for range batch {
				handle()
			}
		}
		return nil
	})
}

// ReadMessages is a ReadFunc on topicclient.Reader.Messages.
func (c *Connection) ReadMessages(ctx context.Context, queue, consumer string, handle func()) error {
	return c.withReader(ctx, queue, consumer, func(r *topicclient.Reader) error {
		for _, err := range r.Messages(ctx) {
			if err != nil {
				return err
			}
			handle()
		}
		return nil
	})
}

// ReadInParallel is a ReadFunc on topicclient.Reader.Consume, which calls handle from several goroutines.
func (c *Connection) ReadInParallel(ctx context.Context, queue, consumer string, handle func()) error {
	return c.withReader(ctx, queue, consumer, func(r *topicclient.Reader) error {
		return r.Consume(ctx, topicclient.ConsumeOptions{Handler: func(_ context.Context, batch []topicclient.Received) error {
			for range batch {
				handle()
			}
			return nil
		}})
	})
}

func (c *Connection) withReader(ctx context.Context, queue, consumer string, use func(*topicclient.Reader) error) error {
	r, err := topicclient.OpenReader(ctx, topicclient.ReaderOptions{Driver: c.conn.Driver(), Topic: c.path(queue), Consumer: consumer})
	if err != nil {
		return err
	}
	return errors.Join(unlessEnded(ctx, use(r)), r.Close(context.WithoutCancel(ctx)))
}

func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}
