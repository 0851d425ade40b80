package fanout

import (
	"context"
	"errors"
	"time"

	"sqsgate/partition"
)

// checkPatience is how long a check of the other queue is retried, and how long it is omitted after that.
const checkPatience = time.Minute

// check paces the checks of skipSettled while they fail.
type check struct{ failingSince, omittedUntil time.Time }

// skipSettled keeps a retry from writing a publication to the queue if an earlier attempt has written it
// to the dead-letter queue, and the other way round. A broken queue must not stop the deliveries to
// the other one for ever, so a check that keeps failing is omitted, at the risk of a second copy.
func (w *worker) skipSettled(ctx context.Context) error {
	now := time.Now()
	switch {
	case w.to == nil || w.settings.DeadLetters == "":
		return nil
	case w.steps[0].offset >= w.tried:
		w.check = check{} // a later retry gets the full patience again
		return nil
	case now.Before(w.check.omittedUntil):
		return nil
	}
	err := w.markSettled(ctx)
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

// markSettled turns the steps whose publications are in the other queue into steps that write nothing.
func (w *worker) markSettled(ctx context.Context) error {
	name, outcome := w.settings.DeadLetters, deadLettered
	if w.to.Name == name {
		name, outcome = w.settings.Queue, delivered
	}
	other, err := w.lookUp(ctx, name)
	if other == nil || other.Topic == w.to.Topic {
		return err
	}
	var steps []*step
	var list []partition.Numbered
	for i := range w.steps {
		if s := &w.steps[i]; s.to != nil && s.offset < w.tried {
			group := s.standardGroup
			if other.FIFO {
				group = s.fifoGroup
			}
			steps = append(steps, s)
			list = append(list, w.writer.numbered(s, group))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	settled, err := w.writer.open(other.Topic).Settled(ctx, list)
	if errors.Is(err, partition.ErrTopicGone) || errors.As(err, new(*partition.RefusedError)) {
		return nil // it holds no copy
	}
	for i, is := range settled {
		if is {
			*steps[i] = step{offset: steps[i].offset, outcome: outcome}
		}
	}
	return err
}
