package consumer

import (
	"context"
	"errors"
	"slices"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/sns/relay"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// The shared consumer of an SNS subscription (Spec.Relay) has no receivers. Its owners begin a move
// for every visible message, and its movers leave the choice of target and record to the relay.

const (
	// relayTarget is the target in the journal records of these moves. The relay ignores it.
	relayTarget = TargetSources
	// relayMoves and relayBytes bound the unfinished moves of a partition.
	relayMoves = 2 * moveBatch
	relayBytes = 8 << 20
	// relayLinger is how long an idle mover keeps its write sessions, which saves the next
	// message a round trip.
	relayLinger = 5 * time.Minute
)

// relayed reports whether the queue is an SNS subscription.
func (s *Spec) relayed() bool { return s.Relay != nil }

// skipUnsubscribed finishes the messages that were written before the subscription existed.
func (ep *epoch) skipUnsubscribed() {
	if ep.spec.relayed() {
		ep.input(ep.now(), lease.Input{Kind: lease.Committed, Upto: ep.spec.Relay.Start(ep.owner.partition)})
	}
}

// relay begins the moves of a subscription's visible messages.
func (ep *epoch) relay(now int64) {
	if !ep.spec.relayed() || ep.owner.released() {
		return
	}
	room := int(max(1, min(relayMoves, relayBytes/ep.average))) - ep.machine.Counts().Moving
	for room > 0 && ep.machine.Ready() {
		begun := ep.input(now, lease.Input{Kind: lease.MoveOut, Max: room, Target: relayTarget}).Moves
		if begun == 0 {
			return
		}
		room -= begun
	}
}

// relay passes a batch to the subscription and returns how many of its moves are finished.
func (m *mover) relay(ctx context.Context, batch []move, records map[int64]ydb.Message) (done int, err error) {
	w := relayWriter{m: m, tried: m.begun}
	m.begun = max(m.begun, batch[len(batch)-1].sequence)
	depth := len(m.assignment.ancestors(m.partition)) // like partition.Map.Depth
	for _, v := range batch {
		if original, ok := records[v.offset]; ok { // otherwise retention has removed it
			w.moves = append(w.moves, v)
			w.messages = append(w.messages, relay.Message{
				Partition: m.partition, Offset: v.offset, Depth: depth, Millis: original.WriteTime, Record: record(&original),
			})
		}
	}
	switch done, err = m.spec.Relay.Deliver(ctx, w.messages, &w); {
	case done == len(w.moves):
		return len(batch), nil
	case done > 0: // the next attempt meets the error again, if it persists
		return slices.IndexFunc(batch, func(v move) bool { return v.sequence == w.moves[done].sequence }), nil
	}
	return 0, err
}

// relayWriter implements relay.Writer for one batch.
type relayWriter struct {
	m        *mover
	moves    []move
	messages []relay.Message // by index of moves
	tried    uint64          // the moves up to here may be in a target already
}

func (w *relayWriter) Write(ctx context.Context, topic string, records []relay.Outgoing) (int, error) {
	list, size := make([]partition.Numbered, len(records)), int64(0)
	for i, out := range records {
		v := w.moves[out.Index]
		list[i] = w.m.numbered(v, out.Record, w.messages[out.Index].Millis)
		list[i].Tried = v.sequence <= w.tried
		size += int64(len(out.Record.Data))
	}
	err := w.m.write(ctx, topic, list, size)
	if err == nil {
		return len(list), nil
	}
	w.tried = w.m.begun
	// A permission may be granted later, so only the verdict on a record or on the topic is final.
	var no *partition.RefusedError
	if errors.As(err, &no) && (ydb.SettingsRefused(no.Err) || errors.Is(no.Err, partition.ErrRefused)) {
		return slices.IndexFunc(list, func(n partition.Numbered) bool { return n.Number == no.Number }), &relay.RejectedError{Reason: no.Err}
	}
	return 0, err
}

// linger waits for further moves of a subscription, and reports whether there may be some.
func (m *mover) linger(ctx context.Context) bool {
	if !m.spec.relayed() {
		return false
	}
	timer := time.NewTimer(relayLinger)
	defer timer.Stop()
	select {
	case <-m.added:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}
