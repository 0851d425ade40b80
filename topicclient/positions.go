package topicclient

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sqsgate/internal/retry"
)

// watchInterval is how often a Reader loads the position of a partition that may have no further message.
const watchInterval = time.Minute

// ErrPosition means that a stored position does not fit the topic, so that reading on would skip messages. It ends the
// Reader. The error names the remedy. See [Positions].
var ErrPosition = errors.New("the stored position does not fit the topic")

// Position says which messages of a partition an application has handled. The first four fields are its key.
type Position struct {
	// Topic is the absolute path, and TopicID tells apart the topics that have had it. So a recreated topic has no positions.
	// A position that was stored with an empty TopicID moves to the first topic that is read.
	Topic, TopicID, Consumer string
	Partition                int64

	// Next is the offset after the last handled message.
	Next int64
	// WrittenAt is that message's write time. Store its milliseconds too. The Reader fills in a time that is not after 1970.
	WrittenAt time.Time
}

func (p Position) hasTime() bool { return p.WrittenAt.Unix() > 0 }

// Positions connects a [Reader] to the positions that an application stores in its own database. If it stores
// [Reader.PositionChange] in the transaction of each batch, it gets every message exactly once, also after a crash or a
// transaction whose outcome is unknown. A repeated write is a second message. Package pgsink does all this for PostgreSQL, and
// also drops those.
//
// The Reader never commits beyond a position. If one is behind the commit, as after a restore of the database, it fails
// with [ErrPosition]. A running Reader notices that within a minute. A position ahead of the commit wins.
//
// At its first start, the Reader stores where the consumer begins in each partition. It then stores a position for the
// partition 2147483647, which does not exist, to record that. From then on, a partition without a position is at offset 0.
// If the database has no positions at all, and the topic has removed all the messages below the commits, the Reader only
// logs a warning, because a new consumer begins like that.
//
// After a restore of the server, new messages get the offsets of lost ones. The Reader then lowers a position to the first
// message that was written after WrittenAt, and logs a warning. That relies on the server's clock not being set back.
//
// The functions are called concurrently, and are retried after an error.
type Positions struct {
	// Load sets Next and WrittenAt for the key in p, or leaves them if it has no position. It is called when the Reader gets the
	// partition, before each batch, and every minute. It must see every finished transaction, so it must not read a cache or a
	// lagging replica.
	Load func(ctx context.Context, p *Position) error

	// Store replaces the position from with to, which has the same key and can be lower. It must fail if the stored position
	// is no longer from, because a Reader that has lost its connection can still be running. It is called after a restore, and
	// for messages that the application has not handled: skipped ones, copies, and those that have expired or precede StartAt.
	// The time of to is never before 1970.
	Store func(ctx context.Context, from, to Position) error
}

// PositionChange returns the change that the application must store with its present batch, in the way of Positions.Store.
// last is the batch's last message of a partition.
func (r *Reader) PositionChange(last Received) (from, to Position) {
	loaded, _ := r.loaded.Load(last.Partition)
	from, _ = loaded.(Position)
	to = from
	to.Next = last.Offset + 1
	to.WrittenAt = last.WrittenAt
	return from, to
}

// loadPosition updates the position of a claim. It may have advanced in a call that seemed to fail, or been restored.
func (r *Reader) loadPosition(ctx context.Context, c *claim) {
	if r.positions.Load == nil {
		return
	}
	p, err := r.load(ctx, c.partition, r.topicID)
	isLast := func(e fetched) bool { return e.offset == p.Next-1 && e.writtenAt == p.WrittenAt.UnixMilli() }
	if err == nil && p.Next > c.stored && !slices.ContainsFunc(c.entries, isLast) { // The call may precede a restore of the server.
		p, err = r.movePosition(ctx, c.partition, r.fit)
	}
	if err == nil {
		err = r.checkNotFallen(ctx, c.assignment, p, c.stored)
	}
	r.loaded.Store(c.partition, p)
	c.stored = p.Next
	r.notePositionError(ctx, c, err)
}

// watchPosition notices a restore of the application's database, also in a partition that gets no further message. It returns
// when the assignment ends.
func (r *Reader) watchPosition(a *assignment) {
	for r.positions.Load != nil && retry.Wait(a.ctx, watchInterval, nil) {
		r.inbox.mu.Lock()
		stored := a.position
		r.inbox.mu.Unlock()

		p, err := r.load(a.ctx, a.partition, r.topicID)
		if err == nil {
			err = r.checkNotFallen(a.ctx, a, p, stored)
		}
		if err != nil && !a.lost() { // After a restore of the server, the next assignment may have lowered the position.
			r.reportPositionError(a.ctx, a, err)
		}
	}
}

// checkNotFallen compares a position with one that the database is known to have had.
func (r *Reader) checkNotFallen(ctx context.Context, a *assignment, p Position, stored int64) error {
	if p.Next >= stored {
		return nil
	}
	mark, err := r.load(ctx, markPartition, r.topicID)
	if err != nil {
		return err
	}
	advice := r.seekAdvice("oldest")
	if mark.Next == 0 && a.readFrom > 0 {
		advice = r.startTimeAdvice(time.UnixMilli(a.readFrom))
	}
	return fmt.Errorf("%w: the position of partition %d has fallen from %d to %d, so the database was restored; %s",
		ErrPosition, p.Partition, stored, p.Next, advice)
}

// storePosition stores the position of a finished claim, unless the application has done so, as it may not if it has skipped the batch.
func (r *Reader) storePosition(ctx context.Context, c *claim, skipped bool) {
	if r.positions.Store == nil || c.used == 0 || c.lost() {
		return
	}
	last := &c.entries[c.used-1]
	if skipped {
		from, _ := r.PositionChange(Received{Partition: c.partition})
		c.stored = from.Next
	}
	if c.stored < c.end() {
		r.loadPosition(ctx, c)
	}
	if c.stored < c.end() && !c.positionFailed {
		from, to := r.PositionChange(Received{Partition: c.partition, Offset: last.offset, WrittenAt: time.UnixMilli(last.writtenAt)})
		r.notePositionError(ctx, c, r.store(ctx, from, to))
	}
}

func (r *Reader) notePositionError(ctx context.Context, c *claim, err error) {
	if err != nil {
		c.positionFailed = true
		r.reportPositionError(ctx, c.assignment, err)
	}
}

// reportPositionError ends the Reader, or logs an error that a retry can overcome.
func (r *Reader) reportPositionError(ctx context.Context, a *assignment, err error) {
	if errors.Is(err, ErrPosition) {
		r.inbox.end(err)
	} else if ctx.Err() == nil {
		r.counters.failures.Add(1)
		a.waitWarnings.Do(func() {
			r.warn("cannot load or store a position; its partition waits for a retry",
				slog.Int64("partition", a.partition), slog.Any("error", err))
		})
	}
}
