package consumer

import (
	"context"
	"slices"
	"time"

	"sqsgate/internal/ydb"
)

// A new message looks expired if the server's clock was set back since it was last measured. So such a message is loaded
// only after a measurement that began when it existed. One measurement covers a whole backlog.

// shortestRetention is the lowest MessageRetentionPeriod.
const shortestRetention = time.Minute

// expiryGuard holds the readahead back for that. It belongs to the readahead's goroutine.
type expiryGuard struct {
	pl *partitionLoop
	// covered is the offset below which the messages existed before a measurement.
	covered int64
}

// admit returns nil once the messages may be loaded.
func (g *expiryGuard) admit(ctx context.Context, messages []ydb.Message) error {
	pl := g.pl
	retention := pl.rules.settings.Load().Retention
	if pl.spec.Follower != nil {
		retention = shortestRetention // Each subscription has its own period.
	}
	if !pl.opts.Clock.Remote || retention <= 0 {
		return nil
	}

	expiredUpTo := pl.opts.Clock.Now().Add(-retention).UnixMilli()
	isDoubtful := func(m ydb.Message) bool { return m.Offset >= g.covered && m.WriteTime <= expiredUpTo }
	if !slices.ContainsFunc(messages, isDoubtful) {
		return nil
	}

	existing := max(pl.describedEnd(), messages[len(messages)-1].Offset+1)
	measurement := pl.opts.Clock.Measure()
	if err := g.awaitAppend(ctx); err != nil {
		return err
	}
	if err := pl.skew.end(ctx, measurement, pl.client, pl.owner.partition); err != nil {
		return err
	}

	g.covered = existing
	return nil
}

// awaitAppend makes the loop append to its journal, and waits until that is durable or the loop has ended.
func (g *expiryGuard) awaitAppend(ctx context.Context) error {
	durable := make(chan struct{})
	g.pl.owner.inspect(func(serving *partitionLoop) {
		if serving == g.pl {
			serving.pending.closeWhenDurable(durable)
		}
	})

	select {
	case <-durable:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
