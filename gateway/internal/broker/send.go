package broker

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/internal/sns/entry"
	"sqsgate/partition"
)

// Sent is the result of one message of a send.
type Sent struct {
	MessageID      string
	SequenceNumber string // FIFO only
	Err            error

	partition, offset int64 // known only to the gateway that wrote the message
}

// Send stores messages in order, and returns one result for each. Only a FIFO queue needs its owner
// for that. requestBytes is the size of the buffer that the bodies are slices of, or 0.
func (b *Broker) Send(ctx context.Context, q *Queue, messages []codec.Message, requestBytes int) []Sent {
	if !q.FIFO || len(messages) == 0 {
		return b.write(ctx, q, messages, requestBytes)
	}
	if entry.Is(q.Name) {
		defer b.published.note(q.Name, unknownPartition, 0) // the owner knows the offsets
	}
	// The copy lets the caller keep its messages on the stack.
	return b.dispatchBatch(ctx, q, &operation{kind: opSend, messages: slices.Clone(messages), requestBytes: requestBytes}).sent
}

// write writes messages to the topic.
func (b *Broker) write(ctx context.Context, q *Queue, messages []codec.Message, requestBytes int) []Sent {
	sent := make([]Sent, len(messages))
	records := make([]partition.Message, 0, len(messages))
	for i := range messages {
		record, err := codec.Encode(&messages[i])
		if err != nil {
			sent[i].Err = err
			continue
		}
		records = append(records, partition.Message{Group: messages[i].GroupID, Record: record})
	}
	if len(records) == 0 {
		return sent
	}
	detachBodies(records, requestBytes)
	wait := b.opts.Tracer.StartWait(ctx)
	written := b.Pool.Write(ctx, partition.Topic{Path: q.Topic, FIFO: q.FIFO}, records)
	var failure error
	var last *partition.Result // the highest offset of the current partition
	for i := range sent {
		if sent[i].Err != nil {
			continue
		}
		r := &written[0]
		written = written[1:]
		if r.Err != nil {
			sent[i] = Sent{Err: r.Err, partition: r.Partition, offset: r.Offset}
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
		sent[i] = b.storedAt(q, r.Partition, r.Offset, r.Depth)
	}
	if last != nil {
		b.wrote(q, last)
	}
	wait.End("topic", "write", failure)
	return sent
}

// wrote notifies the consumer of the last message written to a partition.
func (b *Broker) wrote(q *Queue, r *partition.Result) {
	b.Consumer.Wrote(q.Topic, r.Partition, r.Offset)
	if entry.Is(q.Name) {
		b.published.note(q.Name, r.Partition, r.Offset)
	} else if b.Clustered() {
		b.recent.note(q.Topic, r.Partition, r.Offset)
	}
}

// storedAt derives the message ID and sequence number from the position of a stored message.
func (b *Broker) storedAt(q *Queue, partition, offset int64, depth int) Sent {
	sent := Sent{MessageID: codec.SaltedMessageID(b.Database, q.Topic, q.IDSalt, partition, offset), partition: partition, offset: offset}
	if q.FIFO {
		sent.SequenceNumber = codec.SequenceNumber(depth, offset)
	}
	return sent
}

// sendFIFO writes the messages that are not in the deduplication window. A duplicate gets the IDs of
// the original message.
func (b *Broker) sendFIFO(ctx context.Context, q *Queue, messages []codec.Message, requestBytes int) []Sent {
	queue := b.Consumer.Queue(q.spec)
	ids, idOf := distinct(messages, q.spec.Settings.DeduplicationPerGroup)
	if len(ids) == 0 { // earlier versions forward a batch whose entries are all invalid
		return nil
	}
	wait := b.opts.Tracer.StartWait(ctx)
	claims, err := queue.Reserve(ctx, ids)
	wait.End("consumer", "deduplicate", err)
	if err != nil {
		return slices.Repeat([]Sent{{Err: err}}, len(messages))
	}
	// Every reservation is completed, even after an error or a panic.
	written := slices.Repeat([]consumer.Written{{Err: partition.ErrUnavailable}}, len(claims))
	defer func() { queue.Complete(claims, written) }()
	results := make([]Sent, len(claims))
	private := queue.PrivateDeduplication()
	fresh := make([]codec.Message, 0, api.MaxBatchEntries)
	for n := range claims {
		if claims[n].Duplicate {
			results[n] = b.duplicateOf(ctx, q, claims[n])
			continue
		}
		fresh = append(fresh, messages[slices.Index(idOf, n)])
		fresh[len(fresh)-1].PrivateDeduplication = private
	}
	sent := b.write(ctx, q, fresh, requestBytes)
	for n := range claims {
		if !claims[n].Duplicate {
			results[n] = sent[0]
			sent = sent[1:]
			written[n] = consumer.Written{Partition: results[n].partition, Offset: results[n].offset, Err: results[n].Err}
		}
	}
	return pick(results, idOf)
}

// duplicateOf returns the result of a duplicate of the message that holds a reservation.
func (b *Broker) duplicateOf(ctx context.Context, q *Queue, first consumer.Reservation) Sent {
	m, err := b.Pool.MapWith(ctx, q.Topic, first.Partition)
	if err != nil {
		return Sent{Err: err}
	}
	return b.storedAt(q, first.Partition, first.Offset, m.Depth(first.Partition))
}

// distinct returns the deduplication IDs of messages without repeats, and the index of each message's ID.
func distinct(messages []codec.Message, perGroup bool) (ids []consumer.DeduplicationID, idOf []int) {
	ids = make([]consumer.DeduplicationID, 0, len(messages))
	idOf = make([]int, len(messages))
	for i := range messages {
		id := consumer.DeduplicationID{ID: messages[i].DeduplicationID, Group: messages[i].GroupID}
		idOf[i] = slices.IndexFunc(ids, func(seen consumer.DeduplicationID) bool {
			return seen.ID == id.ID && (!perGroup || seen.Group == id.Group)
		})
		if idOf[i] < 0 {
			idOf[i] = len(ids)
			ids = append(ids, id)
		}
	}
	return ids, idOf
}

// entrySlack is how many bytes of a request are expected for each message besides its body.
const entrySlack = 256

// detachBodies copies the bodies of messages out of the request of requestBytes that they are
// slices of, if they are only a small part of it. The producers and the embedded server's cache
// count only the bodies, but would keep the whole request alive with its escapes, its padding and
// its rejected or duplicate entries. Ordinary requests are not copied.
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
