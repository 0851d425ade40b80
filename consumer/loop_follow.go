package consumer

import (
	"errors"

	"sqsgate/consumer/follow"
	"sqsgate/consumer/lease"
)

// A queue with a Spec.Follower is an SNS topic, and has no receivers. Its state machines only detect duplicates. Its loops
// pass all other messages to the follower, which delivers them to the subscriptions (package follow).

// errSkipping ends a loop whose next messages are not needed: all SNS subscriptions start far beyond them, or another
// client has committed them. The next loop skips them.
var errSkipping = errors.New("the next messages are not needed")

// skipUnfollowed prepares the partition of an SNS topic for delivery, and skips the messages that no subscription needs.
// Skipping loses their deduplication IDs, so a FIFO partition skips only if it was reopened for that purpose
// (errSkipping).
func (pl *partitionLoop) skipUnfollowed() {
	if pl.spec.Follower == nil {
		return
	}
	pl.feed = &feed{pl: pl, low: pl.owner.status().committed, ready: make(chan struct{}, 1), saved: pl.checkpoint()}
	pl.machine.FreeDuplicates(pl.feed.low)
	if pl.spec.FIFO && !pl.owner.skipping {
		return
	}
	pl.input(pl.now(), lease.Input{Kind: lease.Committed, Upto: pl.spec.Follower.Start(pl.owner.partition, pl.feed.saved)})
}

func (pl *partitionLoop) checkpoint() (c follow.Checkpoint) {
	c.Head, c.Cursors = pl.machine.Checkpoint()
	c.Times = pl.machine.CursorTimes()
	return c
}

// finished returns the offset that may be committed once the state machine's state is durable.
func (pl *partitionLoop) finished() int64 {
	if pl.feed != nil {
		return min(pl.machine.CommitOffset(), pl.feed.low)
	}
	return pl.machine.CommitOffset()
}
