package consumer

import (
	"errors"

	"sqsgate/consumer/lease"
	"sqsgate/internal/follow"
)

// A queue with a Spec.Follower has no receivers. Its machines pass each message through, and its
// loops hand the messages that are not duplicates to the follower (package follow).

// errSkipping ends a loop whose next messages are not needed: its follower is far ahead, or another client
// has committed them. The next loop skips them.
var errSkipping = errors.New("the next messages are not needed")

// skipUnfollowed finishes the messages that the follower does not need. The deduplication IDs of skipped messages
// do not count, so a FIFO partition loads them instead, unless its last loop has found the follower far ahead.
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

// finished returns the offset that may be committed once the machine's state is durable.
func (pl *partitionLoop) finished() int64 {
	if pl.feed != nil {
		return min(pl.machine.CommitOffset(), pl.feed.low)
	}
	return pl.machine.CommitOffset()
}
