package broker

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/internal/ydb"
)

// TopicLog reads the messages of a queue's topic, whatever their state in the queue. It works at any gateway, and also
// for a deleted queue whose topic remains.
type TopicLog struct {
	broker *Broker
	queue  *Queue
}

// NewTopicLog returns the TopicLog of q.
func NewTopicLog(b *Broker, q *catalog.Queue) TopicLog {
	return TopicLog{broker: b, queue: b.QueueOf(q)}
}

// LogEntry locates a message in a topic.
type LogEntry struct {
	consumer.Position
	Written time.Time // zero if there is no message
}

// FirstSince returns, for each span, the first message that was written at or after since, or else the span's end.
func (l TopicLog) FirstSince(ctx context.Context, spans []consumer.Span, since time.Time) ([]LogEntry, error) {
	entries := make([]LogEntry, len(spans))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(consumer.ConcurrentSearches)
	for i, span := range spans {
		e := &entries[i]
		e.Position = consumer.Position{Partition: span.Partition, Offset: span.End}
		if span.From < span.End {
			reads.Go(func() (err error) {
				e.Offset, e.Written, err = l.broker.Consumer.FirstSince(ctx, l.queue.wholeSpec(), span, since)
				return err
			})
		}
	}
	return entries, reads.Wait()
}

// nextOffsets implements catalog.Options.NextOffsets.
func (l TopicLog) nextOffsets(ctx context.Context, d *ydb.Description) (catalog.Offsets, error) {
	var spans []consumer.Span
	for _, p := range d.Partitions {
		spans = append(spans, consumer.Span{Partition: p.ID, From: p.FirstUncommitted(), End: p.End})
	}

	found, err := l.FirstSince(ctx, spans, d.ReadFrom)
	next := catalog.Offsets{}
	for _, e := range found {
		next[e.Partition] = e.Offset
	}
	return next, err
}

// Message returns a message as a search shows it, but without a state.
func (l TopicLog) Message(ctx context.Context, e LogEntry, bodyLimit int) (*operator.Message, error) {
	decoder, err := codec.NewDecoder(codec.DecoderOptions{MaxBytes: peekDecodedBytes})
	if err != nil {
		return nil, err
	}

	var found consumer.Found
	err = l.broker.Consumer.Records(ctx, l.queue.wholeSpec(), e.Partition, []int64{e.Offset}, func(_ int64, r codec.Record) {
		found.Messages = append(found.Messages, consumer.Peeked{Position: e.Position, Written: e.Written, Record: r})
	})
	if err != nil {
		return nil, err
	}
	if len(found.Messages) == 0 {
		return nil, fmt.Errorf("the topic has just removed offset %d of partition %d", e.Offset, e.Partition)
	}
	return &l.broker.pageOf(l.queue, &forward.Peek{BodyLimit: bodyLimit}, &found, decoder).Entries[0].Message, nil
}
