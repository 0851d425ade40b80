package fanout

import (
	"context"
	"time"
)

const (
	// The topic's retention is fetched once a message has waited retentionAge for delivery, and then every retentionInterval.
	retentionAge, retentionInterval = 10 * time.Second, time.Minute
	// An undelivered message is dead-lettered shortly before the topic's retention would remove it. The margin is a quarter
	// of that retention, but at most retentionMargin. The catalog asks YDB to keep messages for MessageRetentionPeriod plus
	// retentionMargin.
	retentionMargin = time.Hour
)

// retention caches how long the YDB topic keeps messages, which may be less than a subscription's MessageRetentionPeriod.
type retention struct {
	limit   time.Duration // how long an SNS message can safely wait; 0 = indefinitely, or not known
	askedAt time.Time
}

// waitLimit returns the age at which an undelivered message must be dead-lettered, because the topic's retention will
// soon remove it. It returns 0 if no limit is known, and the previous value if the retention cannot be fetched.
func (d *dispatcher) waitLimit(ctx context.Context) time.Duration {
	now := time.Now()
	d.mu.Lock()
	known := d.retention
	due := now.Sub(known.askedAt) >= retentionInterval
	if due {
		d.retention.askedAt = now
	}
	d.mu.Unlock()
	if !due {
		return known.limit
	}
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	kept, err := d.Retention(ctx)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil && d.retention.askedAt.Equal(now) { // discard the result if the settings changed meanwhile
		d.retention.limit = kept - min(kept/4, retentionMargin)
	}
	return d.retention.limit
}

// limitWait sets w.waitLimit, so that undelivered messages go to the dead-letter queue before the topic's retention
// removes them. Without a usable dead-letter queue there is no limit, and messages are retried for as long as they
// exist.
func (w *worker) limitWait(ctx context.Context) {
	w.waitLimit = 0
	oldest := w.oldest.Load()
	waiting := oldest > 0 && w.clock.Server().Sub(time.UnixMilli(oldest)) >= retentionAge
	if w.settings.DeadLetters == "" || !waiting {
		return
	}
	queue, err := w.lookUp(ctx, w.settings.DeadLetters)
	if err != nil || queue == nil {
		return
	}
	if !queue.denies() {
		w.waitLimit = w.dispatcher.waitLimit(ctx)
	}
}
