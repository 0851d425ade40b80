package consumer

import (
	"strings"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

// A copy that goes back to the queue of its original names that queue, and the topic's other queues skip it. See ADR 56.

// isForOtherQueue reports whether a record is a copy that this queue may skip.
func (s *Spec) isForOtherQueue(r codec.Record, seqNo int64) bool {
	to, named := codec.RecipientOf(r, s.Topic, seqNo)
	return named && to.MaySkip(s.Consumer, s.Created)
}

// redriven returns the record that a move writes to a queue, unless it makes a dead letter. original is the record of m.
func (r *rules) redriven(partition int64, v move, m *ydb.Message, original codec.Record, to Destination) codec.Record {
	id := ""
	if r.FIFO {
		id = r.deadLetterID(partition, m.Offset)
	}

	record := codec.Redriven(original, id)
	if r.opts.CopiesToAllQueues || !r.isDeadLetterOf(original, to) {
		return record
	}

	return codec.WithRecipient(record, codec.Recipient{
		Topic:          to.Topic,
		Consumer:       to.Consumer,
		SentMillis:     min(codec.Peek(original).SentMillis, m.WriteTime), // A Topic API writer can claim any time.
		ProducerPrefix: r.moveProducer(partition),
		SeqNo:          int64(v.sequence),
	})
}

// isDeadLetterOf reports whether a record was dead-lettered by the given queue.
func (r *rules) isDeadLetterOf(record codec.Record, queue Destination) bool {
	arn := codec.DeadLetterSource(record)
	if arn == "" {
		return false
	}

	// With TargetSources, each message of a deleted source would cost a request to the server.
	name := arn[strings.LastIndexByte(arn, ':')+1:]
	source, exists := r.opts.Resolve(TargetOf(name), "")
	return exists && source == queue
}
