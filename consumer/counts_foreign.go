package consumer

import (
	"context"
	"time"
)

// Opening a queue claims the partitions of its YDB consumer and commits expired messages, which would harm another application that
// uses the same consumer. This file counts the messages of such a queue (Spec.MayBeForeign) without opening it.

const (
	// clientReaders is how many partitions are counted at a time while a client waits.
	clientReaders = 32
	// clientPatience limits a message count that a client is waiting for. After this time, no further partition reads start.
	clientPatience = 2 * time.Second
	// clientReadTimeout bounds the reads for a message count. It is long enough to read two YDB storage blobs under the read quota.
	clientReadTimeout = 10 * time.Second
)

// countWithoutOpening counts a closed queue as Depth does. A partition that cannot be read in time is estimated, as in an
// open queue, and a later count reads that partition again.
func (c *Consumer) countWithoutOpening(ctx context.Context, spec *Spec, described []Offsets) (summary, error) {
	switch {
	case isClosed(c.closing):
		return summary{}, ErrUnavailable
	case !c.here(spec):
		return summary{}, ErrMoved
	}

	if c.pendingMoves.await(ctx, spec.Topic, spec.Shard) || spec.SparesReads {
		described = nil // The given offsets lack the messages that were just moved here, and the times of the last writes.
	}

	stored := c.newStoredQueue(spec)
	stored.forClient = true
	stored.givenOffsets = len(described) > 0
	_, closed := c.lookUpAny(spec)
	partitions, err := stored.client.offsetsOr(ctx, described)
	if err == nil && stored.givenOffsets && closed.isRewound(partitions) { // The given offsets may just be stale.
		partitions, err = stored.client.offsets(ctx)
	}
	if err != nil {
		return summary{}, searchError(err)
	}

	if closed.isRewound(partitions) {
		closed = nil
	}
	if closed != nil {
		if s, ok := c.countClosed(ctx, stored.client, *closed, partitions); ok {
			return s, nil
		}
	}

	s, err := stored.summarize(ctx, partitions, closed.partitionCountsUnder(spec.Settings))
	if err != nil {
		return summary{}, searchError(err)
	}
	c.keepSummary(spec, &s)
	return s, nil
}

// withClientTimeout bounds the reads of a message count, and leaves time to respond with an estimate.
func withClientTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := clientReadTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, timeout)
}
