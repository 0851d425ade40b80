package topicclient

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"sqsgate/internal/liblog"
)

// stopTimeout is how long the running handlers may go on after the context of Consume has ended.
const stopTimeout = 30 * time.Second

// ErrBadMessage is what a handler of [Reader.Consume] wraps in its error if the batch has a message that it can never handle,
// such as one that violates a constraint. It need not know which one. Do not use it for an outage.
var ErrBadMessage = errors.New("the batch has a bad message")

// ConsumeOptions configures [Reader.Consume].
type ConsumeOptions struct {
	// Handler gets a batch of one partition. It is required. If it returns nil, the batch is committed. It may keep and
	// rearrange the batch, but a retry can have the same bodies, so it must not change those. A panic is not recovered.
	//
	// After any error, it gets the first half of the batch at once, and then the second. Once both have succeeded, each
	// success doubles the size again. If a single message fails, its partition waits, and Handler gets it again after a
	// pause that grows from 0.1 to 30 seconds. The log and [Reader.Stats] name that message. The errors are logged, so
	// they should not contain bodies.
	//
	// Its context ends 30 seconds after that of Consume, or when the Reader has lost the partition. A handover of the
	// partition waits for the call, so give the handler's own calls a deadline.
	Handler func(ctx context.Context, batch []Received) error

	// BadMessage is called for a message for which Handler has returned [ErrBadMessage] in a batch of its own, with that error.
	// It returns nil to skip the message, typically after it has stored it elsewhere. After an error, Handler gets the
	// message again. Without BadMessage, the partition waits as it does after any other error.
	BadMessage func(ctx context.Context, m Received, err error) error

	// Undecodable is called instead of Handler for a message that cannot be decoded, with its stored bytes as the body and an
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
// partitions of a split wait for their parent, so each group stays in order. A slow, failing or hanging handler holds up
// only its own partition, and those that it has split into, within the limit of ReaderOptions.BufferBytes.
//
// Consume retries outages, and returns nil once ctx has ended and the running handlers have returned. After a crash or a
// reconnection, recently committed messages can come again.
func (r *Reader) Consume(ctx context.Context, opts ConsumeOptions) error {
	opts = opts.withDefaults()
	if err := opts.validate(); err != nil {
		return readingError(ctx, err)
	}
	defer r.inbox.beginLoop()()

	dispatching, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	handling, interrupt := context.WithCancel(context.WithoutCancel(ctx))
	defer interrupt()
	var handlers sync.WaitGroup
	slots := make(chan struct{}, opts.Concurrency)
	for {
		select {
		case slots <- struct{}{}:
		case <-dispatching.Done():
		}
		c, err := r.inbox.awaitClaim(dispatching, opts.Batch, false)
		if err != nil {
			stop(err)
			break
		}
		handlers.Go(func() {
			defer func() { <-slots }()
			r.handle(handling, c, &opts, stop)
		})
	}
	defer time.AfterFunc(stopTimeout, interrupt).Stop()
	handlers.Wait()

	if cause := context.Cause(dispatching); !errors.Is(cause, context.Cause(ctx)) {
		return readingError(ctx, cause)
	}
	return nil
}

// handle passes one batch to the application. It calls stop if Consume must end.
func (r *Reader) handle(ctx context.Context, c claim, opts *ConsumeOptions, stop func(error)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()

	var b batch
	result := abandoned
	defer func() { r.settle(ctx, &b, result) }()
	r.fill(ctx, &b, c, opts.Batch)
	if b.err != nil && opts.Undecodable == nil {
		stop(b.err)
		return
	}

	result, err := opts.call(ctx, &b)
	if err == nil {
		return
	}
	if ctx.Err() != nil {
		result = abandoned
		return
	}
	attrs := []slog.Attr{
		slog.Int64("partition", c.partition), slog.Int64("offset", b.first.Offset), slog.Int("messages", len(b.messages)),
	}
	attrs = append(attrs, liblog.ErrorAttrs(err)...)
	if result == divided {
		r.batchWarnings.Do(func() { r.warn("the handler has failed for a batch; trying its first half", attrs...) })
	} else {
		c.waitWarnings.Do(func() { r.warn("the handler has failed for a message; its partition waits", attrs...) })
	}
}

// call runs the application's functions for a batch. It returns an error unless the batch can be committed.
func (o *ConsumeOptions) call(ctx context.Context, b *batch) (batchResult, error) {
	if len(b.messages) == 0 {
		return finished, nil
	}
	skip, cause := o.Undecodable, b.err
	if cause == nil {
		skip, cause = o.BadMessage, o.Handler(ctx, b.messages)
		switch {
		case cause == nil:
			return finished, nil
		case len(b.messages) > 1:
			return divided, cause
		case skip == nil || !errors.Is(cause, ErrBadMessage) || ctx.Err() != nil:
			return blocked, cause
		}
	}
	if err := skip(ctx, b.first, cause); err != nil {
		return blocked, err
	}
	return skipped, nil
}
