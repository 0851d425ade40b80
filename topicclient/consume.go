package topicclient

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"
)

// The pause after a handler's failure doubles from the first value to the last.
const (
	firstRetryPause = 100 * time.Millisecond
	lastRetryPause  = 30 * time.Second
)

// ConsumeOptions configures [Reader.Consume].
type ConsumeOptions struct {
	// Handler gets a batch of one partition. It is required. If it returns nil, the batch is committed. After an error, it
	// gets the same messages again, perhaps with later ones, after a pause that grows from 0.1 to 30 seconds. It may keep and
	// rearrange the batch, but a retry has the same bodies and attribute maps, so it must not change those. A panic is not
	// recovered.
	//
	// Its context ends with that of Consume, or when the Reader has lost the partition. It also ends if the call has taken ten
	// minutes, and a handover or a reconnection waits for it. That limit doubles each time.
	Handler func(ctx context.Context, batch []Received) error

	// Undecodable is called instead of Handler for a message that cannot be decoded, with the message's position and an
	// error that matches [ErrUndecodable]. It returns nil to skip the message, and is retried like Handler. Without it,
	// Consume returns that error, and leaves the message uncommitted.
	Undecodable func(ctx context.Context, m Received, err error) error

	// Batch limits each batch.
	Batch BatchOptions

	// Concurrency is the most partitions that are handled at once. The default is 16.
	Concurrency int
}

func (o ConsumeOptions) withDefaults() ConsumeOptions {
	o.Batch = o.Batch.withDefaults()
	o.Concurrency = cmp.Or(o.Concurrency, 16)
	return o
}

func (o ConsumeOptions) validate() error {
	switch {
	case o.Handler == nil:
		return errors.New("ConsumeOptions.Handler is required")
	case o.Concurrency < 0:
		return errors.New("ConsumeOptions.Concurrency must not be negative")
	}
	return o.Batch.validate()
}

// Consume runs a handler for the batches of several partitions at once. Each partition has one batch at a time, and the
// partitions of a split wait for their parent, so each group stays in order. A failing handler holds up only its own
// partition, and those that it has split into.
//
// Consume retries outages, and returns nil once ctx has ended and the running handlers have returned. After a crash or a
// reconnection, recently committed messages can come again.
func (r *Reader) Consume(ctx context.Context, opts ConsumeOptions) error {
	opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return readingError(ctx, err)
	}
	r.inbox.setConcurrency(opts.Concurrency)
	defer r.inbox.setConcurrency(0)

	dispatching, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var handlers sync.WaitGroup
	slots := make(chan struct{}, opts.Concurrency)
	for dispatching.Err() == nil {
		slots <- struct{}{}
		c, err := r.inbox.awaitClaim(dispatching, opts.Batch, false)
		if err != nil {
			stop(err)
			break
		}
		handlers.Go(func() {
			defer func() { <-slots }()
			r.handle(ctx, c, &opts, stop)
		})
	}
	handlers.Wait()

	if cause := context.Cause(dispatching); !errors.Is(cause, context.Cause(ctx)) {
		return readingError(ctx, cause)
	}
	return nil
}

// handle passes one batch to the application. It calls stop if Consume must end.
func (r *Reader) handle(ctx context.Context, c claim, opts *ConsumeOptions, stop func(error)) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.ctx, func() { cancel(nil) })()
	r.inbox.allowInterrupt(c, cancel)

	var b batch
	result := abandoned
	defer func() { r.settle(&b, result) }()
	r.fill(&b, c, opts.Batch)

	var err error
	switch {
	case len(b.messages) == 0:
	case b.err == nil:
		err = opts.Handler(ctx, b.messages)
	case opts.Undecodable != nil:
		err = opts.Undecodable(ctx, b.messages[0], b.err)
	default:
		stop(b.err)
		return
	}

	if err == nil {
		result = finished
	} else if ctx.Err() == nil || errors.Is(context.Cause(ctx), errInterrupted) {
		result = failed
		r.warn("the handler has failed; its partition waits for a retry",
			slog.Int64("partition", c.partition), slog.Int64("offset", c.entries[0].stored.Offset), slog.Any("error", errors.Join(err, context.Cause(ctx))))
	}
}
