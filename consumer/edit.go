package consumer

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/consumer/lease"
)

// Edit applies lease.Discard, lease.Redrive or lease.ReleasePicks to messages that Search has found in a
// partition, and returns how many it has durably changed. It can be retried. Gateways of peer protocol 3
// cannot read the journal afterwards.
//
// Edit returns an *UnmovableError if the destination queue of a redrive rejects a message or does not exist.
// It can also return ErrOverLimit, ErrQueueGone, ErrUnavailable, or the error of a full disk.
func (q *Queue) Edit(ctx context.Context, kind lease.Kind, partition int64, picks []lease.Pick) (changed int, err error) {
	c := newCall(lease.Input{Kind: kind, Picks: picks})
	o, err := q.assignment.owner(ctx, partition)
	if err == nil {
		err = o.do(ctx, c)
	}
	switch {
	case errors.Is(err, ErrGone): // The partition has no messages left.
		return 0, nil
	case errors.Is(err, ErrHandle):
		return 0, fmt.Errorf("%w: partition %d is not known yet", ErrUnavailable, partition)
	case err != nil:
		return 0, err
	case c.rejected > 0:
		err = moveError(c.rejection)
	case c.outcomes[0] == lease.OverLimit:
		err = ErrOverLimit
	}
	return c.moves - c.rejected, err
}
