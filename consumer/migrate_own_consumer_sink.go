// This file reads the backlog and the journal of an SNS subscription that release 0.3 stored (Spec.Relay), until the
// subscription is converted to share the SNS topic's consumer. The consumer of such a subscription has no receivers: a
// move begins for every visible message, and the relay chooses its target and record. Release 0.3 may have begun such a
// move, so the journal records and the producer IDs must stay as they are.

package consumer

import (
	"context"
	"errors"
	"slices"

	"sqsgate/consumer/lease"
	"sqsgate/consumer/relay"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

const (
	// relayTarget is the placeholder target that is journaled for the deliveries of a legacy SNS subscription. Spec.Relay
	// chooses the real target.
	relayTarget = TargetSources
	// relayMoves and relayBytes bound the messages that a partition is forwarding at a time.
	relayMoves = 2 * moveBatch
	relayBytes = 8 << 20
)

// ownConsumerSink delivers the messages of a legacy SNS subscription, which has its own YDB consumer.
type ownConsumerSink struct {
	*mover
	writers sequences
}

func (pl *partitionLoop) useOwnConsumerSink() {
	pl.mover.sink = &ownConsumerSink{mover: &pl.mover, writers: newSequences(&pl.mover)}
	pl.mover.linger = keptOpenLinger
	pl.first = pl.spec.Relay.Start(pl.owner.partition)
	pl.beginMoves = pl.relayVisible
}

// relayVisible starts to move the visible messages of a legacy SNS subscription to their target queue.
func (pl *partitionLoop) relayVisible(now int64) {
	if pl.owner.handingOff() {
		return
	}
	room := int(max(1, min(relayMoves, relayBytes/pl.average))) - pl.machine.Counts().Moving
	for room > 0 && pl.machine.Ready() {
		begun := pl.input(now, lease.Input{Kind: lease.MoveOut, Max: room, Target: relayTarget}).Moves
		if begun == 0 {
			return
		}
		room -= begun
	}
}

// began does nothing, because no request waits for SNS deliveries, and Spec.Relay counts them itself.
func (*ownConsumerSink) began(*lease.Effect) {}
func (*ownConsumerSink) ended(uint64, int)   {}

func (m *ownConsumerSink) suspend() { m.writers.suspend() }

func (m *ownConsumerSink) close() { m.writers.close() }

func (m *ownConsumerSink) write(ctx context.Context, batch []move, records map[int64]ydb.Message, _ int64) (done int, _ []move, err error) {
	w := relayWriter{m: m, tried: m.begun}
	m.begun = max(m.begun, batch[len(batch)-1].sequence)
	for _, v := range batch {
		if original, ok := records[v.offset]; ok { // otherwise retention has removed the message
			w.moves = append(w.moves, v)
			w.messages = append(w.messages, relay.Message{
				Partition: m.partition,
				Offset:    v.offset,
				Millis:    original.WriteTime,
				Record:    m.spec.record(&original),
			})
		}
	}
	switch done, err = m.spec.Relay.Deliver(ctx, w.messages, &w); {
	case done == len(w.moves):
		return len(batch), nil, nil
	case done > 0: // the next attempt meets the error again, if it persists
		return slices.IndexFunc(batch, func(v move) bool { return v.sequence == w.moves[done].sequence }), nil, nil
	}
	return 0, nil, err
}

// relayWriter implements relay.Writer for one batch.
type relayWriter struct {
	m        *ownConsumerSink
	moves    []move
	messages []relay.Message // messages[i] belongs to moves[i]
	tried    uint64          // the moves up to this sequence number may be in a target already
}

func (w *relayWriter) Write(ctx context.Context, topic string, records []relay.Outgoing) (int, error) {
	list := make([]partition.Numbered, len(records))
	size := int64(0)
	for i, out := range records {
		v := w.moves[out.Index]
		list[i] = w.m.numbered(v, out.Record, w.messages[out.Index].Millis)
		if list[i].Group != "" && lacksGroup(w.messages[out.Index].Record) {
			list[i].Group = out.MessageID // A partition.Sequence must choose the partition that an earlier attempt has chosen.
		}
		list[i].Tried = v.sequence <= w.tried
		size += int64(len(out.Record.Data))
	}
	err := w.m.writers.write(ctx, topic, list, size)
	if err == nil {
		return len(list), nil
	}
	w.tried = w.m.begun
	// A missing permission may be granted later, so only a rejection because of the record or the topic's settings is final.
	if no, ok := errors.AsType[*partition.RejectedError](err); ok && (ydb.SettingsRejected(no.Err) || errors.Is(no.Err, partition.ErrRejected)) {
		return slices.IndexFunc(list, func(n partition.Numbered) bool { return n.Number == no.Number }), &relay.RejectedError{Reason: no.Err}
	}
	return 0, err
}
