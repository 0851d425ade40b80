package pgsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"sqsgate/topicclient"
)

// Options configures a [Sink]. Pool, Reader and Handler are required.
type Options struct {
	// Pool connects to the primary server.
	Pool *pgxpool.Pool
	// Reader says what to read. The Sink sets its Positions, and also uses its Logger.
	Reader topicclient.ReaderOptions
	// Handler stores a batch of one partition in tx, which the Sink commits. It runs for several partitions at once, and can
	// get a message again after a rollback, so it must not change a body or attributes. If its error matches [IsBadRow] or
	// [topicclient.ErrBadMessage], the Sink finds the bad message, and puts it into the table sqsgate_rejects. After any other
	// error, it waits and tries again.
	Handler func(ctx context.Context, tx pgx.Tx, batch []topicclient.Received) error
	// Batch limits each batch. The defaults are 5,000 messages and 2 MiB, so that a backlog needs few transactions.
	Batch topicclient.BatchOptions
	// Timeout limits a transaction, and so the time for which a stalled instance delays its successor. The default is a minute.
	Timeout time.Duration
	// Opened gets the Reader of [Sink.Run], for its metrics.
	Opened func(*topicclient.Reader)
}

// Sink stores the messages of one topic for one consumer. Its methods are safe for concurrent use.
type Sink struct{ opts Options }

// New returns a Sink. It connects to nothing.
func New(opts Options) (*Sink, error) {
	if opts.Pool == nil || opts.Reader.Driver == nil || opts.Reader.Topic == "" || opts.Handler == nil || opts.Timeout < 0 {
		return nil, errors.New("pgsink: Options needs Pool, Reader.Driver, Reader.Topic and Handler, and Timeout must not be negative")
	}
	s := new(Sink)
	if !path.IsAbs(opts.Reader.Topic) {
		opts.Reader.Topic = opts.Reader.Driver.Name() + "/" + opts.Reader.Topic
	}
	opts.Reader.Topic = path.Clean(opts.Reader.Topic)
	opts.Reader.Logger = cmp.Or(opts.Reader.Logger, slog.New(slog.DiscardHandler))
	opts.Reader.Positions = topicclient.Positions{Load: s.loadPosition, Store: s.storePosition}
	opts.Batch.MaxMessages = cmp.Or(opts.Batch.MaxMessages, 5000)
	opts.Batch.MaxBytes = cmp.Or(opts.Batch.MaxBytes, 2<<20) // half of what the Reader fetches ahead
	opts.Timeout = cmp.Or(opts.Timeout, time.Minute)
	s.opts = opts
	return s, nil
}

// Run creates the missing tables, and stores messages until ctx ends. It waits during outages, and otherwise behaves like
// [topicclient.Reader.Consume]. It fails with [topicclient.ErrPosition] rather than skip a message.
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

	reject := func(ctx context.Context, m topicclient.Received, cause error) error {
		return s.pass(ctx, r, []topicclient.Received{m}, cause)
	}
	handle := func(ctx context.Context, batch []topicclient.Received) error { return s.pass(ctx, r, batch, nil) }
	return r.Consume(ctx, topicclient.ConsumeOptions{Handler: handle, BadMessage: reject, Undecodable: reject, Batch: s.opts.Batch})
}

// pass moves a position beyond a batch, and gives the batch to the handler. With a cause, it rejects the only message instead.
func (s *Sink) pass(ctx context.Context, r *topicclient.Reader, batch []topicclient.Received, cause error) error {
	from, to := r.PositionChange(batch[len(batch)-1])
	return s.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		position, err := movePosition(ctx, tx, from, to) // It comes first, because it locks out other instances.
		if err == nil {
			batch, err = withoutRepeats(ctx, tx, position, to, batch)
		}
		switch {
		case err != nil || len(batch) == 0:
			return err
		case cause != nil:
			return insertReject(ctx, tx, to, batch[0], cause)
		}
		return s.opts.Handler(ctx, tx, batch)
	})
}

// transact runs a transaction. The error for a bad row, which a deferred constraint reports only at the commit, matches
// ErrBadMessage.
func (s *Sink) transact(ctx context.Context, work func(context.Context, pgx.Tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.opts.Timeout)
	defer cancel()
	begin := fmt.Sprintf("BEGIN; SET LOCAL idle_in_transaction_session_timeout = %d", min(s.opts.Timeout, 24*time.Hour).Milliseconds())
	err := pgx.BeginTxFunc(ctx, s.opts.Pool, pgx.TxOptions{BeginQuery: begin}, func(tx pgx.Tx) error { return work(ctx, tx) })
	if IsBadRow(err) {
		return fmt.Errorf("%w: %w", topicclient.ErrBadMessage, err)
	}
	return err
}
