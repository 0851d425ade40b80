package consumer

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// The targets of moves. Any other number is a queue's, by TargetOf; dead letters
// have one, too, where Settings tell it.
const (
	// toDeadLetters: the dead-letter queue of the redrive policy as it is when the
	// message is written.
	toDeadLetters uint64 = 0
	// TargetSources: the queue each message came to its dead-letter queue from.
	TargetSources uint64 = 1
)

// TargetOf is the number of a queue as a target of MoveOut. It follows from the
// name, so that a move goes on after a restart.
func TargetOf(queue string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(queue)) // a hash takes everything
	return max(h.Sum64(), TargetSources+1)
}

// Destination is the queue that messages are moved to.
type Destination struct {
	Topic    string // absolute path
	Consumer string
}

const (
	moveBatch      = 64
	moveBatchBytes = 16 << 20 // one message aside
	moveTimeout    = 10 * time.Second
	// moveSpeed, bytes/s, is what a topic takes at least: half of what it takes by
	// default.
	moveSpeed = 512 << 10
	// maxMovedBytes is what a message may have that moves because of its size: a
	// cluster takes requests of 64 MB, and its metadata grow.
	maxMovedBytes = 63_900_000
	// unmovableDelay is how long a message stays hidden that its target does not
	// take.
	unmovableDelay = 30 * time.Second
	// countedWait is how long messages that are counted may take to be there to be
	// moved out, and countedPause the time between two looks.
	countedWait  = 5 * time.Second
	countedPause = 20 * time.Millisecond
)

// errNoTarget means that the target queue is gone, or no queue any more.
var errNoTarget = errors.New("the target queue does not exist")

// UnmovableError says that a target does not take a message, and why. The message stays
// in its queue and can be received.
type UnmovableError struct{ Reason error }

func (e *UnmovableError) Error() string {
	return "the target does not take a message: " + e.Reason.Error()
}

func (e *UnmovableError) Unwrap() error { return e.Reason }

// move is one move that the machine began.
type move struct {
	offset   int64
	sequence uint64
	target   uint64
	letter   bool
	receives uint32
	first    int64 // when it was received first, ms; 0 = never
	size     int64 // bytes, 0 = little
	// refusal is why the target does not take the message, nil until it was refused;
	// errNoTarget: there is no target.
	refusal error
}

// destination tells where a message goes, and as which record. A dead letter
// keeps what SQS keeps of its past; a message that leaves a dead-letter queue is
// a new one.
func (r *rules) destination(partition int64, v move, m *ydb.Message, s Settings) (Destination, codec.Record, error) {
	if !v.letter {
		if r.opts.Resolve == nil {
			return Destination{}, codec.Record{}, errNoTarget
		}
		original := record(m)
		to, ok := r.opts.Resolve(v.target, codec.DeadLetterSource(original))
		if !ok {
			return Destination{}, codec.Record{}, errNoTarget
		}
		id := ""
		if r.FIFO {
			id = r.deadLetterID(partition, m.Offset)
		}
		return to, codec.Redriven(original, id), nil
	}
	to, ok := r.deadLetters(v.target, s)
	if !ok {
		return Destination{}, codec.Record{}, fmt.Errorf("%w: the dead-letter queue is gone, or the redrive policy", errNoTarget)
	}
	return to, codec.Moved(record(m), codec.Past{
		MessageID:    codec.SaltedMessageID(r.opts.Database, r.Topic, r.IDSalt, partition, m.Offset),
		SentMillis:   m.WriteTime,
		SourceARN:    s.SourceARN,
		ReceiveCount: int(v.receives),
		FIFO:         r.FIFO,

		FirstReceivedMillis: v.first,
		DeduplicationID:     r.deadLetterID(partition, m.Offset),
	}), nil
}

// checkTarget makes sure that the target topic is a queue: without the
// consumer its clients would not find the messages.
func (r *remote) checkTarget(ctx context.Context, to Destination) error {
	resp, err := r.topics.DescribeConsumer(ctx, &Ydb_Topic.DescribeConsumerRequest{
		Path: to.Topic, Consumer: to.Consumer,
	})
	err = ydb.Operation(resp.GetOperation(), err, nil)
	if ydb.Missing(err) {
		return fmt.Errorf("%w: %w", errNoTarget, err)
	}
	return err
}

// moveStarted notes a move that the machine began; it may start when what was
// journaled with it is durable.
func (ep *epoch) moveStarted(e *lease.Effect) {
	ep.transit.begin(ep.spec.Topic, &ep.mover, e.Sequence)
	if target := ep.rules.settings.Load().DeadLetterTopic; e.DeadLetter && target != "" {
		ep.transit.begin(target, &ep.mover, e.Sequence)
	}
	ep.pending.moves = append(ep.pending.moves, move{
		offset: e.Offset, sequence: e.Sequence, target: e.Target, letter: e.DeadLetter, receives: e.Receives, first: e.FirstReceived, size: e.Size,
	})
}

// oversized counts and tells a message that no answer can hold.
func (ep *epoch) oversized(e *lease.Effect) {
	outcome, reason := "skipped", "it is a dead letter already, or too large to be moved"
	switch {
	case e.Sequence > 0:
		outcome, reason = "dead_letter", "configured"
	case ep.opts.SkipOversized:
		reason = "configured"
	case ep.rules.config().MaxReceives == 0:
		reason = "there is no dead-letter queue"
	}
	ep.metrics.oversized.WithLabelValues(outcome).Inc()
	ep.log.Warn("message is too large for an answer", slog.Int64("offset", e.Offset),
		slog.Int64("bytes", e.Size), slog.String("outcome", outcome), slog.String("reason", reason))
}

// moved takes the outcome of moves up to a number; those in refused stay.
func (ep *epoch) moved(now int64, upto uint64, refused []move) {
	for _, v := range refused {
		ep.input(now, lease.Input{Kind: lease.Unmovable, Offset: v.offset, Visibility: unmovableDelay.Milliseconds()})
		for _, c := range ep.moving {
			if v.sequence > c.lastMove-uint64(c.moves) && v.sequence <= c.lastMove {
				c.refused++
				c.refusal = v.refusal
			}
		}
	}
	ep.input(now, lease.Input{Kind: lease.Moved, Sequence: upto})
	ep.pending.moved = max(ep.pending.moved, upto)
}

// MoveOut moves up to most visible messages to a target: TargetSources, or
// another queue by TargetOf. It returns when they are in their new place and
// gone from here, also after a crash; 0 without an error says that none is
// visible. ErrQueueGone: a target is gone, *UnmovableError: it does not take a message.
// Such messages stay; moved counts the others. After ErrUnavailable some may be moved.
func (q *Queue) MoveOut(ctx context.Context, target uint64, most int) (moved int, err error) {
	for deadline := time.Now().Add(countedWait); ; {
		if moved, err = q.moveOut(ctx, target, most); moved > 0 || err != nil || time.Now().After(deadline) {
			return moved, err
		}
		// Of a queue that was not served until now, and of a long one, messages are
		// still being loaded. Those behind a FIFO group in flight count as visible,
		// too, and cannot be waited for.
		counts, err := q.Counts(ctx)
		if err != nil || counts.Visible == 0 {
			return 0, err
		}
		if !retry.Wait(ctx, countedPause, nil) {
			return 0, ErrUnavailable
		}
	}
}

func (q *Queue) moveOut(ctx context.Context, target uint64, most int) (moved int, err error) {
	owners, err := q.assignment.ready(ctx)
	if err != nil {
		return 0, err
	}
	refused := 0
	var refusal error
	for _, o := range owners {
		if moved+refused >= most {
			break
		}
		c := newCall(lease.Input{Kind: lease.MoveOut, Max: most - moved - refused, Target: target})
		if err := o.do(ctx, c); err != nil {
			return moved, err
		}
		moved += c.moves - c.refused
		refused += c.refused
		if c.refusal != nil {
			refusal = c.refusal
		}
	}
	switch {
	case refused > 0 && refusal != nil && !errors.Is(refusal, errNoTarget):
		return moved, &UnmovableError{refusal}
	case refused > 0:
		return moved, ErrQueueGone
	}
	return moved, nil
}
