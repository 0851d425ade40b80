package pgsink

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"sqsgate/internal/liblog"
	"sqsgate/topicclient"
)

// Options configures a [Sink]. Pool, Reader and Handler are required.
type Options struct {
	// Pool connects to the primary server. The Sink closes a connection that may be the cause of a failure.
	Pool *pgxpool.Pool
	// Reader says what to read. The Sink sets its Positions, and also uses its Logger.
	Reader topicclient.ReaderOptions
	// Handler stores a batch of one partition in tx, which the Sink commits. It runs for several partitions at once,
	// and can get a message again after a rollback, so it must not change a body or attributes.
	//
	// After an error, the Sink halves the batch until the failing message is alone. That message's partition then
	// waits, and continues in order once the handler succeeds. The log has the error and, as skip_sql, a statement that
	// lets the running Sink pass that one message without storing it.
	//
	// If the error matches [topicclient.ErrBadMessage], the Sink instead rejects the message: it logs it, puts it into
	// the table sqsgate_rejects, and goes on. So it does with a message that cannot be decoded.
	Handler func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error
	// Reject reports whether to reject a message for which Handler or the commit has failed with this error. It may be
	// called concurrently. Later messages overtake a reject, so set it only if their order does not matter. With
	// [IsBadRow], a wrong constraint rejects healthy messages too. By default, the partition waits.
	Reject func(error) bool
	// Batch limits each batch. The defaults are 5,000 messages and 2 MiB, so that a backlog needs few transactions.
	Batch topicclient.BatchOptions
	// Timeout limits a transaction, and so the time for which a stalled instance delays its successor. The default is a
	// minute.
	Timeout time.Duration
	// Opened gets the Reader of [Sink.Run], for its metrics. They count the rejects as skipped messages.
	Opened func(*topicclient.Reader)
}

// Sink stores the messages of one topic for one consumer. Its methods are safe for concurrent use.
type Sink struct {
	opts Options
	log  *slog.Logger
}

// New returns a Sink. It connects to nothing.
func New(opts Options) (*Sink, error) {
	if opts.Pool == nil || opts.Reader.Driver == nil || opts.Reader.Topic == "" || opts.Handler == nil {
		return nil, errors.New("pgsink: Options needs Pool, Reader.Driver, Reader.Topic and Handler")
	}
	if opts.Timeout < 0 {
		return nil, errors.New("pgsink: Options.Timeout must not be negative")
	}
	s := new(Sink)
	if !path.IsAbs(opts.Reader.Topic) {
		opts.Reader.Topic = opts.Reader.Driver.Name() + "/" + opts.Reader.Topic
	}
	opts.Reader.Topic = path.Clean(opts.Reader.Topic)
	opts.Reader.Logger = liblog.OrDefault(opts.Reader.Logger)
	opts.Reader.Positions = topicclient.Positions{Load: s.loadPosition, Store: s.storePosition}
	opts.Batch.MaxMessages = cmp.Or(opts.Batch.MaxMessages, 5000)
	opts.Batch.MaxBytes = cmp.Or(opts.Batch.MaxBytes, 2<<20) // half of what the Reader fetches ahead
	opts.Timeout = cmp.Or(opts.Timeout, time.Minute)
	s.opts = opts
	topic := slog.String("topic", opts.Reader.Topic)
	consumer := slog.String("consumer", opts.Reader.Consumer)
	s.log = opts.Reader.Logger.With(topic, consumer)
	return s, nil
}

// Run creates the missing tables, and stores messages until ctx ends. It waits during outages, and otherwise behaves
// like [topicclient.Reader.Consume]. It fails with [topicclient.ErrPosition] rather than skip a message.
func (s *Sink) Run(ctx context.Context) error {
	if err := s.awaitTables(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	r, err := topicclient.OpenReader(ctx, s.opts.Reader)
	if err != nil {
		return err
	}
	defer r.Close(context.WithoutCancel(ctx)) //nolint:errcheck // The positions make up for a lost commit.
	if s.opts.Opened != nil {
		s.opts.Opened(r)
	}

	var pruning sync.WaitGroup
	defer pruning.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	pruning.Go(func() { s.prune(ctx) })

	rejects := rejectLog{log: s.log}
	defer rejects.flush()
	reject := func(ctx context.Context, m topicclient.Received, cause error) error {
		inserted, err := s.reject(ctx, r, m, cause)
		if inserted {
			rejects.note(m, cause)
		}
		return err
	}
	handle := func(ctx context.Context, batch []topicclient.Received) error { return s.handle(ctx, r, batch) }
	consume := topicclient.ConsumeOptions{Handler: handle, BadMessage: reject, Undecodable: reject, Batch: s.opts.Batch}
	return r.Consume(ctx, consume)
}
