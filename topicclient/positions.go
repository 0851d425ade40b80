package topicclient

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	topicapi "sqsgate/internal/ydb"
)

// ErrPosition means that a stored position does not fit the topic, so that reading on would skip messages. It ends the
// Reader. The error names the remedy. See [Positions].
var ErrPosition = errors.New("the stored position does not fit the topic")

// Positions connects a [Reader] to the positions that an application stores in its own database. A partition's position is
// the offset after its last handled message. If the application stores it in the transaction of each batch, it gets every
// message exactly once, also after a crash or a transaction whose outcome is unknown.
//
// A Reader that has lost its connection can still be in a handler when another one gets the partition. So let the
// transaction fail if the stored position is beyond the batch's first offset.
//
// The Reader never commits beyond a position. If one is behind the commit, as after a restore of the database, it fails
// with [ErrPosition]. A partition without a position only logs a warning if all the messages below its commit have been
// removed, because a new consumer begins like that. A position ahead of the commit wins.
//
// The functions are called concurrently for different partitions, and are retried after an error.
type Positions struct {
	// Load returns a partition's current position, or 0 if it has none. It is called when the Reader gets the partition,
	// and before each batch. It must see every finished transaction, so it must not read a cache or a lagging replica.
	Load func(ctx context.Context, partition int64) (next int64, err error)

	// Store raises a partition's position to next, and leaves a higher one as it is. It is called before the Reader commits
	// messages that the application has not handled: skipped ones, copies for other queues, and those that have expired or
	// precede StartAt.
	Store func(ctx context.Context, partition, next int64) error
}

// startPosition returns the position of a new assignment. d has the consumer's offsets.
func (r *Reader) startPosition(ctx context.Context, d *topicapi.Description, partition, end int64) (position int64, err error) {
	// An ancestor's own Reader would notice too, but perhaps only after this partition has overtaken its messages.
	for _, id := range append(d.Ancestors(partition), partition) {
		if position, err = r.checkedPosition(ctx, d, d.Partition(id)); err != nil {
			return 0, err
		}
	}

	p := d.Partition(partition)
	if position > max(end, p.End) {
		return 0, fmt.Errorf("%w: partition %d has the position %d, but ends at %d; if the topic was recreated, delete the stored positions",
			ErrPosition, partition, position, p.End)
	}
	return position, nil
}

// checkedPosition loads a position, and moves it past the messages that the topic has removed unread.
func (r *Reader) checkedPosition(ctx context.Context, d *topicapi.Description, p *topicapi.Partition) (int64, error) {
	position, err := r.positions.Load(ctx, p.ID)
	if err != nil {
		return 0, fmt.Errorf("loading the position of partition %d: %w", p.ID, err)
	}

	mayBeNew := position == 0 && p.Committed <= p.Start // YDB can begin a consumer at a partition's start.
	switch {
	case position >= p.Committed || mayBeNew:
	case position >= p.Start:
		return 0, r.behindError(p.ID, position, p.Committed)
	default:
		return 0, fmt.Errorf("%w: partition %d has the position %d, but is finished up to %d, and has removed the messages below %d; "+
			`to go on without those, store that offset as the position, stop all readers and run "sqsgate readers seek QUEUE %s --to oldest"`,
			ErrPosition, p.ID, position, p.Committed, p.Start, r.consumer.Name)
	}
	if position >= p.Start {
		return position, nil
	}

	isNew := position == 0 && (p.Committed == 0 || r.addedConsumer)
	if !isNew {
		r.warn("messages after the stored position have expired", slog.Int64("partition", p.ID), slog.Int64("position", position), slog.Int64("start", p.Start))
	}
	if position == 0 && !d.ReadFrom.IsZero() && p.Start < p.End {
		return 0, nil // More messages that precede StartAt may expire, without any loss.
	}

	// The server may raise the commit to the start, which must not look like a restore later.
	if err := r.positions.Store(ctx, p.ID, p.Start); err != nil {
		return 0, fmt.Errorf("storing the position of partition %d: %w", p.ID, err)
	}
	return p.Start, nil
}

func (r *Reader) behindError(partition, position, committed int64) error {
	return fmt.Errorf("%w: partition %d has the position %d, but is finished up to %d; "+
		`to get the messages in between, as after a restore, stop all readers and run "sqsgate readers seek QUEUE %[5]s --to oldest"; `+
		`to go on without them, as after a seek or a skip, store the offsets of "sqsgate readers show QUEUE %[5]s" as the positions`,
		ErrPosition, partition, position, committed, r.consumer.Name)
}

// loadPosition updates the position of a claim. It may have advanced in a call that seemed to fail, or been restored.
func (r *Reader) loadPosition(ctx context.Context, c *claim) {
	if r.positions.Load == nil {
		return
	}
	position, err := r.positions.Load(ctx, c.partition)
	if err == nil && position < c.stored {
		r.inbox.end(r.behindError(c.partition, position, c.stored))
		c.positionFailed = true
	}
	c.stored = position
	r.notePositionError(ctx, c, err)
}

// storePosition stores the position of a finished claim, unless the application has done so.
func (r *Reader) storePosition(ctx context.Context, c *claim) {
	if r.positions.Store != nil && c.used > 0 && c.stored < c.end() && !c.lost() {
		r.notePositionError(ctx, c, r.positions.Store(ctx, c.partition, c.end()))
	}
}

func (r *Reader) notePositionError(ctx context.Context, c *claim, err error) {
	if err == nil {
		return
	}
	c.positionFailed = true
	if ctx.Err() == nil {
		r.counters.failures.Add(1)
		r.warn("cannot load or store a position; its partition waits for a retry", slog.Int64("partition", c.partition), slog.Any("error", err))
	}
}
