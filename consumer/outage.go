package consumer

import (
	"context"
	"fmt"
	"slices"
)

// readable returns nil if the queue can see new messages, and otherwise why it cannot. A receive
// that found nothing calls it, so that an outage does not look like an empty queue. One readable
// partition is enough: the others are reported by Consumer.Ready.
func (q *Queue) readable(ctx context.Context) error {
	owners, err := q.assignment.ready(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(owners, func(o *owner) bool { return o.readError() == nil && !o.ended.Load() }) {
		return nil
	}
	for _, o := range owners {
		if err := o.readError(); err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
	return nil
}

// noteRead records the result of opening a read session on the partition.
func (o *owner) noteRead(err error) {
	if err == nil {
		o.readErr.Store(nil)
		return
	}
	err = fmt.Errorf("cannot read partition %d: %w", o.partition, err)
	o.readErr.Store(&err)
}

// readError returns why the last attempt to open a read session failed, or nil if it succeeded.
func (o *owner) readError() error {
	if err := o.readErr.Load(); err != nil {
		return *err
	}
	return nil
}
