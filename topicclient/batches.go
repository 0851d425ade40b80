package topicclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"sqsgate/codec"
)

// BatchOptions says when a batch is complete. A batch has at least one message.
type BatchOptions struct {
	// MaxMessages is the most messages in a batch. The default is 1,000.
	MaxMessages int

	// MaxBytes limits the uncompressed bodies and the attributes of a batch. A larger message is a batch by itself. The
	// default is 4 MiB.
	MaxBytes int

	// MaxWait is how long a message may wait in the Reader for its batch to fill. By default, a batch has the messages
	// that have already arrived. A split also ends the wait, and so does a buffer that is full, or of which the
	// partition has an eighth, or 4 MiB.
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
// A message that cannot be decoded comes in a batch of its own, with its stored bytes as the body, and with an error that matches
// [ErrUndecodable]. A loop that continues skips that message. After any other error, such as that of ctx, the sequence
// ends. Outages are retried.
//
// The partitions take turns to begin a batch. The application may keep and rearrange a batch. A message that the same
// Reader yields again can share its body with the first delivery.
func (r *Reader) Batches(ctx context.Context, opts BatchOptions) iter.Seq2[[]Received, error] {
	opts = opts.withDefaults()
	return func(yield func([]Received, error) bool) {
		defer r.inbox.beginLoop()()
		var b batch
		defer func() { r.settle(ctx, &b, abandoned) }()

		err := opts.validate()
		for err == nil {
			var c claim
			if c, err = r.inbox.awaitClaim(ctx, opts, true); err != nil {
				break
			}
			for found := true; found && r.fill(ctx, &b, c, opts); {
				c, found = r.inbox.claimMore(opts.MaxMessages - len(b.messages))
			}
			if len(b.messages) > 0 && !yield(b.messages, b.err) {
				return
			}
			r.settle(ctx, &b, b.success())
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
	first    Received // as it was before the application got the messages
	bytes    int
	err      error // why its only message cannot be decoded
	unpacker unpacker
	expected int // the size of the previous batch, because further claims may follow the first
}

// success returns the result of a batch that the application has passed.
func (b *batch) success() batchResult {
	if b.err != nil {
		return skipped
	}
	return finished
}

// fill decodes the messages of a claim into a batch, and reports whether the batch has room for more. The buffer keeps only
// the stored bytes, so every attempt decodes them again.
func (r *Reader) fill(ctx context.Context, b *batch, next claim, opts BatchOptions) (hasRoom bool) {
	b.claims = append(b.claims, next)
	c := &b.claims[len(b.claims)-1]
	r.loadPosition(ctx, c)
	for ; c.used < len(c.entries) && !c.positionFailed; c.used++ {
		e := &c.entries[c.used]
		if e.encoded == nil || e.offset < c.stored || e.writtenAt < c.readFrom { // The server finds that time only roughly.
			continue
		}
		m, err := r.decode(&b.unpacker, c.partition, e)
		if m.CopyForOther {
			continue
		}

		size := m.size()
		if len(b.messages) > 0 && (b.err != nil || err != nil || b.bytes+size > opts.MaxBytes) {
			return false
		}
		if b.messages == nil {
			b.messages = make([]Received, 0, max(b.expected, 1+min(len(c.entries)-1, opts.MaxBytes/max(1, size))))
			b.first = m
		}
		b.messages = append(b.messages, m)
		b.bytes += size
		b.err = err
		c.stored = e.offset + 1
	}
	return len(b.messages) < opts.MaxMessages && b.err == nil
}

// decode converts a buffered message. It leaves out the content of a copy for another consumer.
func (r *Reader) decode(u *unpacker, partition int64, e *fetched) (Received, error) {
	record := &u.record
	m := Received{Partition: partition, Offset: e.offset, WrittenAt: time.UnixMilli(e.writtenAt).UTC()}
	seqNo, err := e.unpack(record)
	m.CopyForOther = r.consumer.isCopyForOther(*record, r.topic, seqNo)
	if err == nil && !m.CopyForOther {
		m.Message, err = r.contentOf(u)
	}
	if err != nil {
		err = undecodable(&m, r.topic, err)
		m.Message, _ = u.messageOf(codec.Record{ProducerID: record.ProducerID, Metadata: record.Metadata}, record.Data) // Only an envelope can fail.
		m.Codec = record.Codec
	}
	if r.positions.Load != nil && strings.HasSuffix(r.topic, ".fifo") {
		m.Deduplication = deduplicationOf(*record, &m)
	}
	return m, err
}

func (r *Reader) contentOf(u *unpacker) (_ Message, err error) {
	record := u.record
	if record.Codec == codec.Envelope {
		return u.messageOf(record, nil)
	}
	body := record.Data
	if record.Codec != codec.Raw {
		if body, err = r.decoder.Decompress(body, codec.Encodings{}.Name(record.Codec)); err != nil {
			return Message{}, err
		}
	}
	return u.messageOf(codec.Record{ProducerID: record.ProducerID, Metadata: record.Metadata}, body)
}

// settle records the outcome of a batch, and empties it.
func (r *Reader) settle(ctx context.Context, b *batch, result batchResult) {
	for i := range b.claims {
		if result >= skipped {
			r.storePosition(ctx, &b.claims[i], result == skipped)
		}
	}

	switch result {
	case abandoned:
	case divided, blocked:
		r.counters.failures.Add(1)
	case skipped:
		r.counters.skipped.Add(1)
	case finished:
		r.counters.handled.Add(int64(len(b.messages)))
		r.counters.bytes.Add(int64(b.bytes))
	}
	r.inbox.settle(b, result)
	*b = batch{claims: b.claims[:0], unpacker: b.unpacker, expected: len(b.messages)}
}
