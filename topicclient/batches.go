package topicclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"
)

// BatchOptions says when a batch is complete. A batch has at least one message.
type BatchOptions struct {
	// MaxMessages is the most messages in a batch. The default is 1,000.
	MaxMessages int

	// MaxBytes limits the uncompressed bodies and the attributes of a batch. A larger message is a batch by itself. The
	// default is 4 MiB.
	MaxBytes int

	// MaxWait is how long a message may wait in the Reader for its batch to fill. By default, a batch has the messages
	// that have already arrived. A full buffer or a split also ends the wait.
	MaxWait time.Duration
}

func (o BatchOptions) withDefaults() BatchOptions {
	o.MaxMessages = cmp.Or(o.MaxMessages, 1000)
	o.MaxBytes = cmp.Or(o.MaxBytes, 4<<20)
	return o
}

func (o BatchOptions) validate() error {
	if o.MaxMessages < 0 || o.MaxBytes < 0 || o.MaxWait < 0 {
		return errors.New("the fields of BatchOptions must not be negative")
	}
	return nil
}

// Batches yields the messages of the topic in batches, with each group in order. A batch can span partitions. It is
// committed when the loop asks for the next one, so save it before you continue. If the loop ends instead, the batch stays
// uncommitted, and the next loop or Reader gets its messages again. After a crash or a reconnection, recently committed
// messages can also come again. To stop after a batch, cancel ctx.
//
// A message that cannot be decoded comes in a batch of its own, with only its position, and with an error that matches
// [ErrUndecodable]. A loop that continues skips that message. After any other error, such as that of ctx, the sequence
// ends. Outages are retried.
//
// The application may keep and rearrange a batch. A message that the same Reader yields again shares its body and its
// attributes with the first delivery.
func (r *Reader) Batches(ctx context.Context, opts BatchOptions) iter.Seq2[[]Received, error] {
	opts = opts.withDefaults()
	return func(yield func([]Received, error) bool) {
		var b batch
		defer func() { r.settle(&b, abandoned) }()

		err := opts.validate()
		for err == nil {
			var c claim
			if c, err = r.inbox.awaitClaim(ctx, opts, true); err != nil {
				break
			}
			for found := true; found && r.fill(&b, c, opts); {
				c, found = r.inbox.claimMore(opts.MaxMessages - len(b.messages))
			}
			if len(b.messages) > 0 && !yield(b.messages, b.err) {
				return
			}
			r.settle(&b, finished)
		}
		yield(nil, readingError(ctx, err))
	}
}

// Messages is [Reader.Batches] for one message at a time. It commits a message when the loop asks for the next one, so
// do not use it to collect messages that you save later.
func (r *Reader) Messages(ctx context.Context) iter.Seq2[Received, error] {
	return func(yield func(Received, error) bool) {
		for messages, err := range r.Batches(ctx, BatchOptions{MaxMessages: 1}) {
			var m Received
			if len(messages) > 0 {
				m = messages[0]
			}
			if !yield(m, err) {
				return
			}
		}
	}
}

func readingError(ctx context.Context, err error) error {
	return fmt.Errorf("topicclient: reading: %w", withContextError(ctx, err))
}

// batch is what the application gets in one call or one turn of its loop.
type batch struct {
	claims   []claim
	messages []Received
	bytes    int
	err      error // why its only message cannot be decoded
}

// fill decodes the messages of a claim into a batch, and reports whether the batch has room for more.
func (r *Reader) fill(b *batch, first claim, opts BatchOptions) (hasRoom bool) {
	b.claims = append(b.claims, first)
	c := &b.claims[len(b.claims)-1]
	for ; c.used < len(c.entries); c.used++ {
		stored := c.entries[c.used].stored
		if c.used == len(c.decoded) {
			m, err := r.consumer.Decode(stored)
			c.decoded = append(c.decoded, decoded{m, err})
		}
		if stored.WrittenAt.Before(r.startAt) { // The server finds that time only roughly.
			continue
		}

		next := &c.decoded[c.used]
		size := next.message.size()
		if len(b.messages) > 0 && (b.err != nil || next.err != nil || b.bytes+size > opts.MaxBytes) {
			return false
		}
		if b.messages == nil {
			b.messages = make([]Received, 0, min(len(c.entries), 1+opts.MaxBytes/max(1, size)))
		}
		b.messages = append(b.messages, next.message)
		b.bytes += size
		b.err = next.err
	}
	return len(b.messages) < opts.MaxMessages && b.err == nil
}

// settle records the outcome of a batch, and empties it.
func (r *Reader) settle(b *batch, result batchResult) {
	switch {
	case result == failed:
		r.counters.failures.Add(1)
	case result == finished && b.err != nil:
		r.counters.skipped.Add(1)
	case result == finished:
		r.counters.handled.Add(int64(len(b.messages)))
		r.counters.bytes.Add(int64(b.bytes))
	}
	r.inbox.settle(b.claims, result)
	*b = batch{claims: b.claims[:0]}
}
