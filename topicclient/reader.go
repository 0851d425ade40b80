package topicclient

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"golang.org/x/time/rate"

	"sqsgate/codec"
	topicapi "sqsgate/internal/ydb"
)

// warningInterval separates the warnings of one kind that a Reader could otherwise log for each batch.
const warningInterval = 10 * time.Second

// Reader reads, decodes and commits the messages of a topic. Run only one of [Reader.Batches], [Reader.Messages] and
// [Reader.Consume] at a time. Its other methods are safe for concurrent use.
//
// When another Reader of the consumer needs a partition, this one hands it over as soon as the application has finished
// the partition's current batch, and the server has stored the commit. Before YDB 26.1, a slow partition may finish its
// buffered messages first.
type Reader struct {
	consumer  Consumer
	topics    Ydb_Topic_V1.TopicServiceClient
	topic     string    // absolute
	startAt   time.Time // ReaderOptions.StartAt, if this Reader has added the consumer
	positions Positions
	decoder   *codec.Decoder
	log       *slog.Logger

	addedConsumer bool
	topicID       string   // is set only with positions
	loaded        sync.Map // by partition, the Position before its present batch
	beginning     beginning

	// These limit the warnings about divided batches, and about positions that are ahead of a new consumer.
	batchWarnings, aheadWarnings rate.Sometimes

	inbox    *inbox
	counters readerCounters

	goroutines sync.WaitGroup // those that a session does not wait for
	stop       func()
	stopped    chan struct{} // closed when all goroutines have ended
}

// OpenReader returns a Reader for an existing topic. If the database is unavailable, it waits until ctx ends.
// Cancelling ctx later does not affect the Reader, which reads ahead until it is closed.
func OpenReader(ctx context.Context, opts ReaderOptions) (*Reader, error) {
	r, err := newReader(&opts)
	if err != nil {
		return nil, err
	}
	if err := r.open(ctx, &opts); err != nil {
		return nil, fmt.Errorf("topicclient: opening %s: %w", r.topic, withContextError(ctx, err))
	}
	return r, nil
}

// newReader completes the options, and returns a Reader without a session.
func newReader(opts *ReaderOptions) (*Reader, error) {
	*opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return nil, fmt.Errorf("topicclient: %w", err)
	}
	decoder, err := opts.newDecoder()
	if err != nil {
		return nil, fmt.Errorf("topicclient: %w", err)
	}
	topic := absolute(opts.Driver, opts.Topic)
	return &Reader{
		consumer:  Consumer{Driver: opts.Driver, Name: opts.Consumer},
		topics:    topicapi.Borrow(opts.Driver).Topics(),
		topic:     topic,
		positions: opts.Positions,
		decoder:   decoder,
		log:       opts.Logger.With(slog.String("topic", topic), slog.String("consumer", opts.Consumer)),
		inbox:     newInbox(opts.BufferBytes),
		stopped:   make(chan struct{}),

		beginning:     beginning{turn: make(chan struct{}, 1), startAt: opts.StartAt},
		batchWarnings: rate.Sometimes{Interval: warningInterval},
		aheadWarnings: rate.Sometimes{Interval: warningInterval},
	}, nil
}

func (r *Reader) open(ctx context.Context, opts *ReaderOptions) error {
	if r.positions.Load != nil {
		if err := r.openPositions(ctx, opts); err != nil {
			return err
		}
	}
	setup := consumerSetup{opts: opts, topic: r.topic}
	if err := setup.run(ctx); err != nil {
		return err
	}
	r.addedConsumer = setup.added
	if setup.added {
		r.startAt = opts.StartAt
	}

	running, stop := context.WithCancel(context.Background())
	r.stop = stop
	go func() {
		defer close(r.stopped)
		r.inbox.end(r.run(running))
		r.goroutines.Wait()
	}()
	return nil
}

func (r *Reader) warn(message string, attributes ...slog.Attr) {
	r.log.LogAttrs(context.Background(), slog.LevelWarn, message, attributes...) //nolint:sloglint // Each caller has a constant message.
}

// Close waits until the server has acknowledged the commits, for at most five seconds or until ctx ends, and ends the
// read session. A batch that the application still has stays uncommitted. The driver stays open. Afterwards, reading
// fails with [ErrClosed].
func (r *Reader) Close(ctx context.Context) error {
	r.inbox.update(func() { r.inbox.err = ErrClosed })
	committing, cancel := context.WithTimeout(ctx, topicapi.ResponseTimeout)
	defer cancel()
	err := r.inbox.awaitNone(committing, (*assignment).owesCommit)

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
