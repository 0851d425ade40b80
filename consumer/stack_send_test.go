package consumer_test

import (
	"context"
	"errors"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition"
)

// writeFunc is the callback with which Queue.Send stores records.
type writeFunc = func([]partition.Message) []partition.Result

// sendResult is the result of one message of Queue.Send.
type sendResult struct {
	consumer.Written
	duplicate bool // The message was acknowledged without a write.
}

var errWriteFailed = errors.New("the write failed")

// failWrite is a writeFunc that stores nothing.
func failWrite(records []partition.Message) []partition.Result {
	return slices.Repeat([]partition.Result{{Err: errWriteFailed}}, len(records))
}

// writeTo returns a writeFunc that stores all records in one partition.
func (s *stack) writeTo(id int64) writeFunc {
	return func(records []partition.Message) []partition.Result { return s.store(id, codec.Raw, records) }
}

// sendWith passes messages to Queue.Send, as the gateway does. Send decides which IDs are private.
func sendWith(ctx context.Context, q *consumer.Queue, write writeFunc, messages ...message) []sendResult {
	batch := make([]codec.Message, len(messages))
	for i, m := range messages {
		batch[i] = codec.Message{Body: []byte(m.body), GroupID: m.group, DeduplicationID: m.deduplication, DelaySeconds: -1}
	}

	stored := make(map[consumer.Written]bool)
	written := q.Send(ctx, batch, func(records []partition.Message) []partition.Result {
		results := write(records)
		for _, r := range results {
			stored[consumer.Written{Partition: r.Partition, Offset: r.Offset, Err: r.Err}] = true
		}
		return results
	})

	results := make([]sendResult, len(written))
	for i, w := range written {
		results[i] = sendResult{Written: w, duplicate: w.Err == nil && !stored[w]}
	}
	return results
}

// sendTo sends messages that must all be acknowledged, and stores the new ones in a partition.
func (s *stack) sendTo(q *consumer.Queue, id int64, messages ...message) []sendResult {
	s.t.Helper()
	results := sendWith(s.t.Context(), q, s.writeTo(id), messages...)
	for _, r := range results {
		testcheck.Must(s.t, r.Err)
	}
	return results
}

// probe sends a message to find out whether its ID is a duplicate. A new ID stays free, because its write fails.
func (s *stack) probe(q *consumer.Queue, id, group string) sendResult {
	s.t.Helper()
	r := sendWith(s.t.Context(), q, failWrite, message{body: "probe", group: group, deduplication: id})[0]
	if !errors.Is(r.Err, errWriteFailed) {
		testcheck.Must(s.t, r.Err)
	}
	return r
}
