package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/partition"
)

// A replay is a task that resends copies of deleted messages. It writes through its own idempotent producers
// (partition.Lanes), and derives each copy's sequence number from the original's partition and offset. A gateway that
// takes over the task can therefore repeat any part without causing duplicates. The sequence numbers, routing keys and
// producer IDs are a stored format; see the catalog's FORMAT.md.
const (
	offsetBits     = 44
	replayProducer = "replay/"
	// replayRun is how many consecutive messages without a group share a producer.
	replayRun = 128
	// replayClockLead is how far the clock that started a task may be ahead of the server's.
	replayClockLead = time.Hour
)

// Copier resends copies of deleted messages for one replay task. It is not safe for concurrent use.
type Copier struct {
	broker   *Broker
	to       *Queue
	lanes    *partition.Lanes
	producer string
	earliest int64 // no copy was written before this time, ms; 0 unless the task was resumed
	tried    bool  // an earlier attempt may have written some of the next copies
	// toOwnQueue means that the copies go to the queue that held the originals. A dead letter then keeps its source, and
	// other queues on the same topic skip the copies.
	toOwnQueue bool
}

// NewCopier returns a Copier, which the caller must close. Pass resumed=true if an earlier run of the task may have
// sent copies.
func (b *Broker) NewCopier(t *catalog.Task, to *Queue, resumed bool) *Copier {
	producer := replayProducer + t.ID
	lanes := b.Pool.Lanes(to.Topic, producer)
	lanes.FailWhenDiskFull()
	c := &Copier{broker: b, to: to, lanes: lanes, producer: producer, tried: resumed, toOwnQueue: to.Incarnation == t.Incarnation}
	if resumed {
		c.earliest = t.Started - replayClockLead.Milliseconds()
	} else {
		task := *t
		lanes.ConfirmOwnerWith(func(ctx context.Context) error { return b.Catalog.ConfirmTaskOwner(ctx, task) })
	}
	return c
}

// Copy sends copies of messages that Peek has found, unless they were copied already, and returns their number.
// The entries must be in order of position, also across calls. If the destination rejects a copy, Copy returns the
// number sent and a *consumer.UnmovableError.
func (c *Copier) Copy(ctx context.Context, entries []PageEntry) (int, error) {
	var list []partition.Numbered
	for _, run := range byPartition(entries) {
		id := run[0].Message.Partition
		offsets := make([]int64, len(run))
		for i := range run {
			offsets[i] = run[i].Message.Offset
		}
		err := c.broker.Consumer.Records(ctx, run[0].shard.spec, id, offsets, func(offset int64, r codec.Record) {
			if !strings.HasPrefix(r.ProducerID, c.producer+"/") { // Skip this replay's own copies, which the search finds once a client deletes them.
				i, _ := slices.BinarySearch(offsets, offset)
				list = append(list, c.numbered(id, offset, r, run[i].Message.Arrived))
			}
		})
		if err != nil {
			return 0, err
		}
	}
	err := c.lanes.Write(ctx, list)
	rejection, rejected := errors.AsType[*partition.RejectedError](err)
	if err != nil && !rejected {
		c.tried = true
		return 0, err
	}

	for id, offset := range c.lanes.Last() {
		c.broker.wrote(c.to, &partition.Result{Partition: id, Offset: offset})
	}
	if rejected {
		return c.countSent(ctx, list, rejection.Number), &consumer.UnmovableError{Reason: rejection.Err}
	}
	return len(list), nil
}

// countSent returns how many copies are stored after the destination has rejected one copy. All earlier copies are
// stored, and other producers may have stored later ones.
func (c *Copier) countSent(ctx context.Context, list []partition.Numbered, rejected int64) int {
	sent := slices.IndexFunc(list, func(n partition.Numbered) bool { return n.Number == rejected })
	settled, _ := c.lanes.Settled(ctx, list[sent+1:]) // After an error, the later copies are not counted.
	for _, stored := range settled {
		if stored {
			sent++
		}
	}
	return sent
}

// numbered builds the copy of a record, with a producer sequence number derived from the original's partition and offset.
func (c *Copier) numbered(id, offset int64, original codec.Record, arrived int64) partition.Numbered {
	deduplicationID := ""
	if c.to.FIFO {
		deduplicationID = fmt.Sprintf("%s/%d/%d", c.producer, id, offset)
	}
	r := codec.Redriven(original, deduplicationID)
	if c.toOwnQueue {
		r = codec.WithSourceOf(r, original, c.broker.Clock.Server().UnixMilli())
	}

	number := id<<offsetBits + offset + 1
	if c.toOwnQueue && !c.broker.CopiesToAllQueues {
		r = codec.WithRecipient(r, codec.Recipient{
			Topic: c.to.Topic, Consumer: c.to.Consumer, SentMillis: arrived, ProducerPrefix: c.producer, SeqNo: number,
		})
	}

	return partition.Numbered{
		Number: number, Record: r, Tried: c.tried, Since: max(c.earliest, arrived),
		Group: codec.Peek(r).GroupID, Key: fmt.Sprintf("%d/%d", id, offset/replayRun),
	}
}

// Close ends the write sessions.
func (c *Copier) Close() { c.lanes.Disconnect() }

// isCopy reports whether a record is a resent copy of a deleted message.
func isCopy(r codec.Record) bool { return strings.HasPrefix(r.ProducerID, replayProducer) }

// Committed returns the offset below which all messages are deleted, moved or expired, by partition. It
// works at any gateway.
func (b *Broker) Committed(ctx context.Context, q *Queue) (map[int64]int64, error) {
	spans, err := b.Consumer.Spans(ctx, q.wholeSpec(), 0)
	if err != nil {
		return nil, err
	}
	committed := make(map[int64]int64)
	for _, s := range spans {
		committed[s.Partition] = s.From
	}
	return committed, nil
}
