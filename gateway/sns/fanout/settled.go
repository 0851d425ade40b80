package fanout

import (
	"context"
	"errors"
	"slices"
	"time"

	"sqsgate/partition"
)

// checkPatience is how long skipSettled retries a failing check for earlier deliveries, and how long it then skips
// that check.
const checkPatience = time.Minute

// check tracks failures of the check for earlier deliveries (see skipSettled).
type check struct{ failingSince, omittedUntil time.Time }

// skipSettled keeps a retry from putting a message into both the subscribed queue and the dead-letter queue, or from
// counting a delivered message as expired. It checks what earlier attempts have stored. If the check keeps failing, it
// is skipped at the risk of a duplicate, so that one broken queue cannot block deliveries to the other forever.
func (w *worker) skipSettled(ctx context.Context) error {
	var doubted []*step
	for i := range w.steps {
		if w.inDoubt(&w.steps[i]) {
			doubted = append(doubted, &w.steps[i])
		}
	}
	now := time.Now()
	switch {
	case len(w.steps) > 0 && w.steps[0].offset >= w.tried:
		w.check = check{} // a later retry gets the full checkPatience again
		return nil
	case len(doubted) == 0:
		return nil
	case now.Before(w.check.omittedUntil):
		return nil
	}
	err := w.markSettled(ctx, doubted)
	switch {
	case err == nil:
		w.check = check{}
	case w.check.failingSince.IsZero():
		w.check.failingSince = now
	case now.Sub(w.check.failingSince) >= checkPatience && ctx.Err() == nil:
		w.check.omittedUntil = time.Now().Add(checkPatience)
		return nil
	}
	return err
}

// markSettled cancels the planned writes of messages that an earlier attempt has stored elsewhere: in the dead-letter
// queue instead of the subscribed queue, or the other way round.
func (w *worker) markSettled(ctx context.Context, steps []*step) error {
	name, outcome := w.settings.DeadLetters, deadLettered
	if w.to == nil || w.to.Name == name {
		name, outcome = w.settings.Queue, delivered
	}
	other, err := w.lookUp(ctx, name)
	if other == nil || (w.to != nil && other.Topic == w.to.Topic) {
		return err
	}
	steps, err = w.settledIn(ctx, other, steps)
	if err != nil {
		return err
	}
	// A queue reveals only each producer's highest sequence number. If the subscribed queue and the dead-letter queue have
	// both reached a message's number, the message could be in either. It was handled before this gateway took over, so
	// leave it out of the counters.
	var finished []*step
	if w.to != nil {
		inherited := slices.DeleteFunc(slices.Clone(steps), func(s *step) bool { return s.offset >= w.dispatcher.tried })
		finished, _ = w.settledIn(ctx, w.to, inherited) // an error affects only the outcome counters
	}
	for _, s := range steps {
		*s = step{offset: s.offset, outcome: outcome}
	}
	for _, s := range finished {
		s.counted = true
	}
	return nil
}

// settledIn returns the messages for which the queue has already stored the same or a higher producer sequence number.
func (w *worker) settledIn(ctx context.Context, queue *Target, steps []*step) (found []*step, err error) {
	list := make([]partition.Numbered, len(steps))
	for i, s := range steps {
		group := s.standardGroup
		if queue.FIFO {
			group = s.fifoGroup
		}
		list[i] = w.writer.numbered(s, group)
	}
	ctx, cancel := partition.WithTimeout(ctx, writeTimeout) // waiting for a producer ID is no failure of the queue
	defer cancel()
	settled, err := w.writer.open(queue.Topic).Settled(ctx, list)
	if holdsNoCopy(err) {
		return nil, nil
	}
	for i, is := range settled {
		if is {
			found = append(found, steps[i])
		}
	}
	return found, err
}

// holdsNoCopy reports whether an error shows that no earlier attempt can have left the messages in the queue.
func holdsNoCopy(err error) bool {
	return errors.Is(err, partition.ErrTopicGone) || errors.As(err, new(*partition.RejectedError))
}
