package consumer

import (
	"cmp"
	"context"
	"fmt"
)

// readable returns nil if the queue can see new messages, and otherwise why it cannot. A receive that found nothing calls
// readable, so that an outage does not look like an empty queue. One readable partition is enough: the others are reported
// by Consumer.Ready.
func (q *Queue) readable(ctx context.Context) error {
	owners, err := q.assignment.ready(ctx)
	if err != nil {
		return err
	}
	var failure error
	for _, o := range owners {
		s := o.status()
		if s.readErr == nil && s.sessionsFail() {
			s.readErr = fmt.Errorf("cannot read partition %d: its read sessions end without a response", o.partition)
		}
		if s.readErr == nil && !s.ended {
			return nil
		}
		failure = cmp.Or(failure, s.readErr)
	}
	if failure != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, failure)
	}
	return nil
}

// asideLimitError returns a *SetAsideLimitError if a partition has stopped loading because of Options.MaxDelayed.
func (q *Queue) asideLimitError() error {
	if !q.assignment.anyOwner(func(o *owner) bool { return o.status().atAsideLimit }) {
		return nil
	}
	return &SetAsideLimitError{q.aside.limit.Load()}
}

// SetAsideLimitError means that the process has reached its limit on delayed and blocked messages (Options.MaxDelayed), so later
// visible messages may not be delivered.
type SetAsideLimitError struct {
	Limit int64
}

func (e *SetAsideLimitError) Error() string {
	return fmt.Sprintf("delayed message limit (%d) reached; later visible messages may be blocked", e.Limit)
}
