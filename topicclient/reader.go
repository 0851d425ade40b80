package topicclient

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"

	topicapi "sqsgate/internal/ydb"
)

var errReaderClosed = errors.New("the reader is closed")

// Reader reads, decodes and commits the messages of a topic. Run only one of [Reader.Batches], [Reader.Messages] and
// [Reader.Consume] at a time. Its other methods are safe for concurrent use.
//
// When another Reader of the consumer needs a partition, this one hands it over as soon as the application has finished
// the partition's current batch, and the server has stored the commit.
type Reader struct {
	consumer Consumer
	topic    string    // absolute
	startAt  time.Time // earlier messages are committed, but not delivered
	log      *slog.Logger

	inbox    *inbox
	counters readerCounters

	*sessionLoop // The pointer keeps Reader comparable, which is part of its API.
}

// sessionLoop controls the goroutine that opens a Reader's read sessions.
type sessionLoop struct {
	sdkOptions []topicoptions.ReaderOption

	stop    func()
	stopped chan struct{} // closed when run has returned
}

// OpenReader returns a Reader for an existing topic. If the database is unavailable, it waits until ctx ends.
// Cancelling ctx later does not affect the Reader, which reads ahead until it is closed.
func OpenReader(ctx context.Context, opts ReaderOptions) (*Reader, error) {
	opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return nil, fmt.Errorf("topicclient: %w", err)
	}
	r := &Reader{
		consumer:    Consumer{Driver: opts.Driver, Name: opts.Consumer, Added: opts.Added},
		topic:       absolute(opts.Driver, opts.Topic),
		log:         opts.Logger,
		inbox:       newInbox(opts.BufferBytes),
		sessionLoop: &sessionLoop{sdkOptions: slices.Clone(opts.SDK), stopped: make(chan struct{})},
	}
	if err := r.open(ctx, &opts); err != nil {
		return nil, fmt.Errorf("topicclient: opening %s: %w", r.topic, withContextError(ctx, err))
	}
	return r, nil
}

func (r *Reader) open(ctx context.Context, opts *ReaderOptions) error {
	setup := consumerSetup{opts: opts, topic: r.topic}
	topic, err := setup.run(ctx)
	if err != nil {
		return err
	}
	if began := topicapi.ReaderBegan(topic, opts.Consumer); began.After(r.consumer.Added) {
		r.consumer.Added = began
	}
	if topicapi.ConsumerOf(topic, opts.Consumer).GetReadFrom().GetSeconds() == opts.StartAt.Unix() { // Otherwise the consumer was added with another time.
		r.startAt = opts.StartAt.Truncate(time.Millisecond) // Write times have milliseconds.
	}

	session, err := r.startSession()
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(context.Background())
	r.stop = stop
	go func() {
		defer close(r.stopped)
		r.inbox.end(r.run(running, session))
	}()
	return nil
}

func (r *Reader) warn(message string, attributes ...slog.Attr) {
	attributes = append(attributes, slog.String("topic", r.topic), slog.String("consumer", r.consumer.Name))
	r.log.LogAttrs(context.Background(), slog.LevelWarn, message, attributes...) //nolint:sloglint // Each caller has a constant message.
}

// Close waits until the server has acknowledged the commits, for at most five seconds or until ctx ends, and ends the
// read session. A batch that the application still has stays uncommitted. The driver stays open.
func (r *Reader) Close(ctx context.Context) error {
	r.inbox.end(errReaderClosed)
	committing, cancel := context.WithTimeout(ctx, topicapi.ResponseTimeout)
	defer cancel()
	err := r.inbox.awaitCommits(committing)

	r.stop()
	select {
	case <-r.stopped:
	case <-ctx.Done():
	}
	if err != nil {
		return fmt.Errorf("topicclient: closing the reader: waiting for the last commits: %w", err)
	}
	return nil
}
