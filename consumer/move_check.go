package consumer

import (
	"context"
	"time"

	"sqsgate/consumer/lease"
)

// A FIFO group waits until its dead letters are stored, so each round trip before that write slows the group down. The
// dead-letter queue is therefore checked while the journal records the move.

// targetCheckAge is how long after its start a targetCheck is relied on.
const targetCheckAge = time.Second

// targetCheck is a call of topicClient.checkTarget that runs in the background.
type targetCheck struct {
	to    Destination
	began time.Time
	done  chan struct{}

	// These fields are valid once done is closed.
	topic targetTopic
	err   error
}

// checkDeadLetterQueue starts to check the target of a FIFO queue's dead letter, unless a check is in flight. It returns
// nil for any other move.
func (pl *partitionLoop) checkDeadLetterQueue(e *lease.Effect) *targetCheck {
	settings := pl.rules.settings.Load()
	if !pl.spec.FIFO || !e.DeadLetter || settings.DeadLetterTopic == "" {
		return nil
	}
	if last := pl.mover.lastCheck; last != nil && !isClosed(last.done) {
		return last
	}

	check := &targetCheck{
		to:    Destination{Topic: settings.DeadLetterTopic, Consumer: settings.DeadLetterConsumer},
		began: time.Now(),
		done:  make(chan struct{}),
	}
	pl.mover.lastCheck = check
	pl.spawn(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, targetCheckAge)
		defer cancel()
		check.topic, check.err = pl.client.checkTarget(ctx, check.to)
		close(check.done)
	})
	return check
}

// checkTarget is like topicClient.checkTarget, but makes no request if the move's own check has succeeded recently.
func (m *mover) checkTarget(ctx context.Context, v *move, to Destination) (targetTopic, error) {
	if check := v.check; check != nil && check.to == to {
		<-check.done // within targetCheckAge
		if check.err == nil && time.Since(check.began) < targetCheckAge {
			return check.topic, nil
		}
	}
	return m.client.checkTarget(ctx, to)
}
