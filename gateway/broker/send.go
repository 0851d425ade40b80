package broker

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/sns/entry"
	"sqsgate/partition"
)

// Sent is the result of one message of a send.
type Sent struct {
	MessageID      string
	SequenceNumber string // FIFO only
	Err            error

	partition, end int64 // see forward.Sent
}

// Send stores messages in order, and returns one result for each. Any gateway writes to a standard
// queue itself, but a FIFO send runs at the gateway that owns the queue. requestBytes is the size of
// the buffer that the bodies are slices of, or 0. opts applies to each shard's messages separately.
func (b *Broker) Send(ctx context.Context, q *Queue, messages []codec.Message, requestBytes int, opts partition.WriteOptions) []Sent {
	if !q.FIFO || len(messages) == 0 {
		return b.write(ctx, q, messages, requestBytes, opts)
	}
	if entry.Is(q.Name) {
		defer b.published.note(q.asSNSTopic(), unknownPartition, 0) // only the topic's owner knows the offsets
	}
	// The copy lets the caller keep its messages on the stack.
	op := &operation{kind: opSend, messages: slices.Clone(messages), requestBytes: requestBytes, writeOptions: opts}
	sent := b.dispatchBatch(ctx, q, op).sent
	if b.Clustered() && !entry.Is(q.Name) {
		b.noteSent(q, sent)
	}
	return sent
}

// noteSent records the offsets of sent FIFO messages, which another gateway may have written, so that this gateway's
// next receives and message counts include them.
func (b *Broker) noteSent(q *Queue, sent []Sent) {
	for i := range sent {
		if m := &sent[i]; m.Err == nil {
			b.recent.note(q.topicKey, m.partition, m.end-1)
		}
	}
}

// write writes messages to the topic, and returns their IDs.
func (b *Broker) write(ctx context.Context, q *Queue, messages []codec.Message, requestBytes int, opts partition.WriteOptions) []Sent {
	sent := make([]Sent, len(messages))
	records := make([]partition.Message, 0, len(messages))
	for i := range messages {
		record, err := q.spec.Encode(&messages[i], nil)
		if err != nil {
			sent[i].Err = err
			continue
		}
		records = append(records, partition.Message{Group: messages[i].GroupID, Record: record})
	}
	if len(records) == 0 {
		return sent
	}
	results := b.store(ctx, q, records, requestBytes, opts)
	for i := range sent {
		if sent[i].Err != nil {
			continue
		}
		if r := &results[0]; r.Err != nil {
			sent[i].Err = r.Err
		} else {
			sent[i] = b.storedAt(q, r.Partition, r.Offset)
		}
		results = results[1:]
	}
	return sent
}

// store writes records to the topic, and notifies the consumer.
func (b *Broker) store(ctx context.Context, q *Queue, records []partition.Message, requestBytes int, opts partition.WriteOptions) []partition.Result {
	detachBodies(records, requestBytes)
	wait := b.opts.Tracer.StartWait(ctx)
	results := b.Pool.WriteWith(ctx, partition.Topic{Path: q.Topic, FIFO: q.FIFO}, records, opts)
	var failure error
	var last *partition.Result // the highest offset of the current partition
	for i := range results {
		r := &results[i]
		if r.Err != nil {
			failure = cmp.Or(failure, r.Err)
			continue
		}
		if last != nil && r.Partition != last.Partition {
			b.wrote(q, last)
			last = nil
		}
		if last == nil || r.Offset > last.Offset {
			last = r
		}
	}
	if last != nil {
		b.wrote(q, last)
	}
	wait.End("topic", "write", failure)
	return results
}

// wrote notifies the consumer of the last message written to a partition, so that the next receive finds it.
func (b *Broker) wrote(q *Queue, r *partition.Result) {
	b.Consumer.Wrote(q.Topic, r.Partition, r.Offset)
	if entry.Is(q.Name) {
		b.published.note(q.asSNSTopic(), r.Partition, r.Offset)
	} else {
		b.recent.note(q.topicKey, r.Partition, r.Offset)
	}
}

// storedAt derives the message ID and sequence number from the position of a stored message.
func (b *Broker) storedAt(q *Queue, partition, offset int64) Sent {
	sent := Sent{MessageID: q.MessageID(b.Database, partition, offset), partition: partition, end: offset + 1}
	if q.FIFO {
		sent.SequenceNumber = q.SequenceNumber(partition, offset)
	}
	return sent
}

// sendFIFO writes the messages that are not in the deduplication window. A duplicate gets the IDs of
// the original message.
func (b *Broker) sendFIFO(ctx context.Context, q *Queue, messages []codec.Message, requestBytes int, opts partition.WriteOptions) []Sent {
	unique, indexOf := distinct(messages, q.spec.DeduplicatesPerGroup())
	if len(unique) == 0 { // A forwarded batch can be empty.
		return nil
	}

	wait := b.opts.Tracer.StartWait(ctx)
	wrote := false
	var stored int64
	write := func(fresh []partition.Message) []partition.Result {
		wait.End("consumer", "deduplicate", nil)
		wrote = true
		results := b.store(ctx, q, fresh, requestBytes, opts)
		stored += countStored(results)
		return results
	}

	var written []consumer.Written
	if opts.Resent {
		written = b.Consumer.Queue(q.spec).Resend(ctx, unique, write)
	} else {
		written = b.Consumer.Queue(q.spec).Send(ctx, unique, write)
	}
	if !wrote {
		wait.End("consumer", "deduplicate", written[0].Err)
	}
	b.noteDeduplication(q, written, indexOf, stored)

	results := make([]Sent, len(written))
	for i, first := range written {
		results[i] = b.sentAs(q, first)
	}
	return pick(results, indexOf)
}

// sentAs builds the result of a FIFO send from the stored message's position. For a duplicate, that is the original's position.
func (b *Broker) sentAs(q *Queue, first consumer.Written) Sent {
	if first.Err != nil {
		return Sent{Err: first.Err}
	}
	return b.storedAt(q, first.Partition, first.Offset)
}

// distinct drops the messages that repeat a deduplication ID within a batch. unique[indexOf[i]] stands for messages[i].
func distinct(messages []codec.Message, perGroup bool) (unique []codec.Message, indexOf []int) {
	unique = make([]codec.Message, 0, len(messages))
	indexOf = make([]int, len(messages))
	for i := range messages {
		m := &messages[i]
		indexOf[i] = slices.IndexFunc(unique, func(seen codec.Message) bool {
			return seen.DeduplicationID == m.DeduplicationID && (!perGroup || seen.GroupID == m.GroupID)
		})
		if indexOf[i] < 0 {
			indexOf[i] = len(unique)
			unique = append(unique, *m)
		}
	}
	return unique, indexOf
}

// entrySlack is how many bytes of a request are expected for each message besides its body.
const entrySlack = 256

// detachBodies copies message bodies out of the request buffer if the buffer is much larger than they are, for example
// because of escapes, padding or rejected entries. A body that points into the buffer keeps all of it alive, but the
// producers and the embedded server's cache charge only the body to their memory limits.
func detachBodies(messages []partition.Message, requestBytes int) {
	used := 0
	for i := range messages {
		used += len(messages[i].Record.Data) + entrySlack
	}
	if requestBytes <= used+used/2 {
		return
	}
	for i := range messages {
		messages[i].Record.Data = bytes.Clone(messages[i].Record.Data)
	}
}
