package topicclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	topicapi "sqsgate/internal/ydb"
)

// commitInterval is how long the commits of messages gather before they are sent.
const commitInterval = 5 * time.Millisecond

// ReaderOptions configures a [Reader].
type ReaderOptions struct {
	// Driver is the connection to the database. It is required, and must stay open until the Reader is closed.
	Driver *ydb.Driver

	// Topic is the topic's path, either absolute or relative to the database. It is required.
	Topic string

	// Consumer is the name of the topic consumer. It is required, and must not be a queue's own consumer, whose messages
	// the Reader would delete. The default names of those, ydb-sqs-consumer and sqsgate, are rejected. Readers with the same
	// consumer share the topic's partitions.
	Consumer string

	// AddConsumer adds the consumer if the topic lacks it, which needs the permission to alter the topic. A new consumer
	// begins with the oldest message.
	AddConsumer bool

	// KeepUnread is the availability period of a consumer that AddConsumer adds: how long the topic keeps the messages that
	// it has not committed. The default is seven days. YDB before 25.4 ignores it.
	KeepUnread time.Duration

	// Added is [Consumer].Added, which enables Received.MaySkip.
	Added time.Time

	// SDK has further options for the SDK's reader, such as the decoders of custom codecs.
	SDK []topicoptions.ReaderOption
}

func (o ReaderOptions) validate() error {
	switch {
	case o.Driver == nil:
		return errors.New("ReaderOptions.Driver is required")
	case o.Topic == "":
		return errors.New("ReaderOptions.Topic is required")
	case o.Consumer == "":
		return errors.New("ReaderOptions.Consumer is required")
	case o.Consumer == "ydb-sqs-consumer", o.Consumer == "sqsgate":
		return fmt.Errorf("ReaderOptions.Consumer %q is a queue's own consumer, so reading would delete the queue's messages; choose another name, and set AddConsumer", o.Consumer)
	case o.KeepUnread < 0:
		return errors.New("ReaderOptions.KeepUnread must not be negative")
	}
	return nil
}

// Reader reads, decodes and commits the messages of a topic. It is not safe for concurrent use.
type Reader struct {
	sdk      *topicreader.Reader
	consumer Consumer
	commits  *commits
	// current is the message that was yielded last, unless it is committed.
	current *delivery
}

// delivery is a message with the result of decoding it, which can be done only once.
type delivery struct {
	stored   *topicreader.Message
	received Received
	err      error
}

// OpenReader returns a Reader for an existing topic. If the database is unavailable, it waits until ctx ends.
// Cancelling ctx later does not affect the Reader.
func OpenReader(ctx context.Context, opts ReaderOptions) (*Reader, error) {
	if err := opts.validate(); err != nil {
		return nil, fmt.Errorf("topicclient: %w", err)
	}
	topic := absolute(opts.Driver, opts.Topic)
	if err := requireConsumer(ctx, &opts, topic); err != nil {
		return nil, fmt.Errorf("topicclient: opening %s: %w", topic, err)
	}

	r := &Reader{consumer: Consumer{Driver: opts.Driver, Name: opts.Consumer, Added: opts.Added}, commits: newCommits()}
	defaults := []topicoptions.ReaderOption{ReaderDecoders(), topicoptions.WithReaderCommitTimeLagTrigger(commitInterval), r.commits.option()}
	var err error
	r.sdk, err = opts.Driver.Topic().StartReader(opts.Consumer, topicoptions.ReadTopic(topic), append(defaults, opts.SDK...)...)
	if err != nil {
		return nil, fmt.Errorf("topicclient: opening %s: %w", topic, err)
	}
	return r, nil
}

// requireConsumer makes sure that the topic has the consumer.
func requireConsumer(ctx context.Context, opts *ReaderOptions, topic string) error {
	exists := func() (bool, error) {
		described, err := topicapi.DescribeSettings(ctx, topicapi.Borrow(opts.Driver).Topics(), topic)
		return topicapi.ConsumerOf(described, opts.Consumer) != nil, err
	}
	if found, err := exists(); found || err != nil {
		return err
	}
	if !opts.AddConsumer {
		return fmt.Errorf("the topic has no consumer %q; add it, or set ReaderOptions.AddConsumer", opts.Consumer)
	}

	added := topictypes.Consumer{Name: opts.Consumer, AvailabilityPeriod: new(cmp.Or(opts.KeepUnread, 7*24*time.Hour))}
	err := opts.Driver.Topic().Alter(ctx, topic, topicoptions.AlterWithAddConsumers(added))
	if err == nil {
		return nil
	}
	if found, _ := exists(); found { // Another instance of the application was faster.
		return nil
	}
	return fmt.Errorf("adding the consumer %q: %w", opts.Consumer, err)
}

// Messages yields the messages of the topic, with each group in order. It commits a message when the loop asks for the
// next one. If the loop ends instead, the message stays uncommitted, and the next loop or Reader gets it again. After a
// crash or a reconnection, recently committed messages can also come again. To stop after a message, cancel ctx.
//
// If a message cannot be decoded, Messages yields the error of [Consumer.Decode]. A loop that continues skips that
// message. After any other error, such as that of ctx, the sequence ends. Outages are retried.
func (r *Reader) Messages(ctx context.Context) iter.Seq2[Received, error] {
	return func(yield func(Received, error) bool) {
		for {
			err := r.read(ctx)
			if err == nil {
				if !yield(r.current.received, r.current.err) {
					return
				}
				err = r.commit(ctx)
			}
			if err != nil {
				yield(Received{}, fmt.Errorf("topicclient: reading: %w", withContextError(ctx, err)))
				return
			}
		}
	}
}

// read sets r.current, unless an earlier loop has left a message there whose partition this Reader still has.
func (r *Reader) read(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if r.current != nil && r.current.stored.Context().Err() == nil {
		return nil
	}
	stored, err := r.sdk.ReadMessage(ctx)
	if err != nil {
		return err
	}
	r.current = &delivery{stored: stored}
	r.current.received, r.current.err = r.consumer.Decode(stored)
	return nil
}

func (r *Reader) commit(ctx context.Context) error {
	stored := r.current.stored
	r.current = nil
	r.commits.expect(ctx, stored)
	// The message is handled even if ctx has ended meanwhile. The SDK only queues the commit.
	err := r.sdk.Commit(context.WithoutCancel(ctx), stored)
	if stored.Context().Err() != nil { // The partition's next reader gets the message again.
		return nil
	}
	return err
}

// Close waits until the server has acknowledged the commits, for at most five seconds or until ctx ends, and ends the
// read session. The driver stays open.
func (r *Reader) Close(ctx context.Context) error {
	if err := errors.Join(r.commits.await(ctx, topicapi.ResponseTimeout), r.sdk.Close(ctx)); err != nil {
		return fmt.Errorf("topicclient: closing the reader: %w", err)
	}
	return nil
}
