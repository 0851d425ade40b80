package fanout

import (
	"context"
	"time"
)

const (
	// The topic's retention is asked for once a publication has waited for retentionAge, and then
	// every retentionInterval.
	retentionAge, retentionInterval = 10 * time.Second, time.Minute
	// A publication is dead-lettered a quarter of the topic's retention before that ends, but at most
	// retentionMargin before. The catalog asks the topic for this margin beyond MessageRetentionPeriod.
	retentionMargin = time.Hour
)

// retention is what a dispatcher knows of how long its topic keeps publications. A cluster may provide less
// than the subscriptions ask for.
type retention struct {
	limit   time.Duration // how long a publication can safely wait; 0 = for ever, or not known
	askedAt time.Time
}

// waitLimit returns how long a publication can wait and still be read for a dead-letter queue; 0 = no limit
// is known. If the topic cannot be described, the last result stays.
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
	if err == nil && d.retention.askedAt.Equal(now) { // a change of settings discards the answer
		d.retention.limit = kept - min(kept/4, retentionMargin)
	}
	return d.retention.limit
}

// limitWait makes the publications of a subscription with a dead-letter queue expire before the topic removes
// them. Without such a queue that takes them, they are better retried for as long as they exist.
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
	if denied := queue.Enforced && queue.Denial != nil; !denied {
		w.waitLimit = w.dispatcher.waitLimit(ctx)
	}
}
