package partition

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
)

// retire has a writer hand its messages to the partitions that follow. known is
// false when the partition is not listed any more. The caller holds mu.
func (t *topic) retire(w *writer, known bool) {
	t.pool.opts.Logger.LogAttrs(context.Background(), slog.LevelInfo, "partition is inactive",
		slog.String("topic", t.path), slog.Int64("partition", w.id), slog.Bool("listed", known))
	w.vanished.Store(!known)
	w.retiring.Store(true)
	t.retiring = append(t.retiring, w)
	for _, pr := range w.producers {
		if pr.busy() {
			pr.nudge()
		} else {
			pr.drained = true
		}
	}
	t.dismiss(w)
}

// dismiss drops a retiring writer once all its producers have handed over. The
// caller holds mu.
func (t *topic) dismiss(w *writer) {
	for _, pr := range w.producers {
		if !pr.drained {
			return
		}
	}
	t.retiring = slices.DeleteFunc(t.retiring, func(other *writer) bool { return other == w })
}

// drain hands the producer over to the partitions that follow: it learns the outcome
// of what was on the wire, then moves the rest.
func (pr *producer) drain(ctx context.Context) error {
	pr.forgetAbandoned()
	if pr.w.vanished.Load() {
		pr.failSent(fmt.Errorf("partition %d of %s: %w", pr.w.id, pr.w.topic.path, ErrTopicGone))
	}
	if err := pr.locateSkipped(ctx); err != nil {
		return err
	}
	if err := pr.learnOutcomesOfEnded(ctx); err != nil {
		return err
	}
	pr.requeue()
	return pr.w.topic.handOver(pr)
}

// learnOutcomesOfEnded learns the outcome of what was on the wire by reading. Nothing is
// added to an inactive partition, nor under a producer id that was taken over, so what is not there was never written. An older
// message with the same deduplication id says nothing: its five minutes may be over.
// No stream may be open.
func (pr *producer) learnOutcomesOfEnded(ctx context.Context) error {
	pr.mu.Lock()
	items := slices.Clone(pr.flight.items())
	pr.mu.Unlock()
	if len(items) == 0 {
		return nil
	}
	offsets, err := pr.w.find(ctx, pr.sender(), items, false)
	if err != nil {
		if !repeatable(err) {
			pr.failSent(fmt.Errorf("%w: %w", ErrUnavailable, err))
			return nil
		}
		return err
	}
	pr.mu.Lock()
	defer pr.mu.Unlock()
	var rest []*pending
	for i, p := range items {
		if offsets[i] < 0 {
			p.inDoubt = true
			rest = append(rest, p)
			continue
		}
		pr.finishLocked(p, pr.result(offsets[i]))
	}
	pr.flight.set(rest)
	return nil
}

// failSent ends what was on the wire or is without an offset.
func (pr *producer) failSent(err error) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	for _, list := range [][]*pending{pr.skipped, pr.flight.items()} {
		for _, p := range list {
			pr.finishLocked(p, Result{Err: err})
		}
	}
	pr.skipped = nil
	pr.flight.set(nil)
}

// handOver moves the producer's queue to the producers its messages belong to now. No
// message can be placed meanwhile, so none overtakes.
func (t *topic) handOver(pr *producer) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.dead != nil {
		return t.dead
	}
	pr.mu.Lock()
	items := pr.queue.items()
	pr.queue.set(nil)
	pr.solo = 0
	pr.mu.Unlock()
	pr.drained = true

	moved := 0
	for _, p := range items {
		pr.w.gate.release(p.size)
		if !p.waiting() {
			continue
		}
		w, target, err := t.successor(p)
		if err != nil {
			p.finish(Result{Err: err})
			continue
		}
		p.renew()
		// The limit was passed once; what was accepted is not refused now.
		w.gate.queued.Add(p.size)
		target.push([]*pending{p})
		target.nudge()
		moved++
	}
	t.pool.metrics.rerouted.Add(float64(moved))
	t.dismiss(pr.w)
	return nil
}

// successor finds the producer of a message anew. The caller holds mu alone.
func (t *topic) successor(p *pending) (*writer, *producer, error) {
	if !p.grouped {
		w := t.openLocked(t.spread())
		if w == nil {
			return nil, nil, errNoSuccessor
		}
		return w, w.spread(p.size), nil
	}
	w, pr, id := t.route(p.key)
	if w != nil {
		return w, pr, nil
	}
	if w = t.openLocked(id); w == nil {
		return nil, nil, errNoSuccessor
	}
	return w, w.producerFor(p.key), nil
}

var errNoSuccessor = errors.New("no active partition follows")

// known returns the current map.
func (t *topic) known() *Map {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.current
}

// knownQuota returns the quota of the last description.
func (t *topic) knownQuota() quota {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.quota
}
