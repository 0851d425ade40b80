// This file reads the subscriptions that release 0.3 stored, which have a consumer of their own. It records their
// conversion to cursors, which are positions that share the SNS topic's consumer. The stages are OwnConsumer, Frozen, Cut
// and Cursor.

package catalog

import (
	"context"
	"fmt"
	"slices"

	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// Freeze is the first step in converting a subscription that has its own YDB consumer to share the SNS topic's
// consumer. It makes the SNS topic's consumer retain messages for q, and advances q from the stage OwnConsumer to
// Frozen. Like RecordCut and EndConversion, it does nothing at any other stage, and returns ErrNotFound if q has been
// deleted.
func (s SNS) Freeze(ctx context.Context, q Queue) error {
	e, due, err := s.c.atStage(q, snsentry.OwnConsumer)
	if !due {
		return err
	}
	if err := s.c.retainFor(ctx, &e); err != nil {
		return err
	}
	return s.c.advance(ctx, &e, snsentry.Frozen, nil)
}

// RecordCut records the current end offset of each partition as the point where the SNS topic's consumer takes over
// from the subscription's own. That advances q from the stage Frozen to Cut. It fails if DescribeTopic, whose response
// may be cached, lacks any of the given partitions.
func (s SNS) RecordCut(ctx context.Context, q Queue, seen []int64) error {
	e, due, err := s.c.atStage(q, snsentry.Frozen)
	if !due {
		return err
	}
	d, err := s.c.server.DescribePartitions(ctx, ydb.DescribeRequest{Path: e.Topic, Stats: true})
	if err != nil {
		return err
	}
	if !e.isOn(d.Topic) {
		return unavailable(fmt.Errorf("topic %s or its consumer %s is missing", e.Topic, e.Consumer))
	}
	for _, id := range seen {
		if d.Partition(id) == nil {
			return unavailable(fmt.Errorf("the description of topic %s lacks partition %d", e.Topic, id))
		}
	}
	return s.c.advance(ctx, &e, snsentry.Cut, partitionEnds(d))
}

// EndConversion completes the switch of the subscription q to its SNS topic's consumer (from the stage Cut to Cursor),
// and drops the subscription's own consumer and journal. All messages below the offsets that RecordCut stored must have
// been processed durably. If only the drop fails, the periodic scan repeats it.
func (s SNS) EndConversion(ctx context.Context, q Queue) error {
	e, due, err := s.c.atStage(q, snsentry.Cut)
	if due {
		err = s.c.advance(ctx, &e, snsentry.Cursor, nil)
	}
	if err != nil {
		return err
	}
	return s.c.retire(ctx, q.Name)
}

// atStage returns the subscription q from memory, and reports whether it is at the given conversion stage.
func (c *Catalog) atStage(q Queue, stage snsentry.Stage) (e entry, is bool, err error) {
	e, ok := c.inMemory(q.Name)
	if !ok || e.Incarnation != q.Incarnation || !e.isSubscription() {
		return entry{}, false, ErrNotFound
	}
	return e, e.stage() == stage, nil
}

// advance records the next conversion stage of the legacy subscription e. It also succeeds if another gateway's
// record came first.
func (c *Catalog) advance(ctx context.Context, e *entry, stage snsentry.Stage, cut map[int64]int64) error {
	o, err := c.write(ctx, record{Op: opStage, Name: e.Name, Incarnation: e.Incarnation, Stage: stage, Cut: cut})
	if err == nil && o.verdict == absent {
		return ErrNotFound
	}
	return err
}

// retire drops the consumer and the journal that a legacy subscription used before its conversion to the SNS topic's
// consumer. It needs no coordination with other gateways, because neither name is ever used again.
func (c *Catalog) retire(ctx context.Context, name string) error {
	e, ok := c.inMemory(name)
	if !ok || !e.retiring() {
		return nil
	}
	d := drop{c: c, e: e, keepTopic: true}
	err := d.run(ctx)
	if err == nil {
		err = c.removeJournal(ctx, e)
	}
	if err == nil {
		_, err = c.write(ctx, record{Op: opRetired, Name: e.Name, Incarnation: e.Incarnation})
	}
	if err != nil {
		return fmt.Errorf("removing the consumer and the journal of the converted subscription %s: %w", name, err)
	}
	return nil
}

// retireAll drops the leftover consumers and journals of all subscriptions that have been converted to share their
// SNS topic's consumer.
func (w *scanner) retireAll(ctx context.Context) (failed []error) {
	w.c.mu.RLock()
	left := slices.DeleteFunc(slices.Clone(w.c.state.sns), func(name string) bool {
		e := w.c.state.queues[name]
		return !e.retiring()
	})
	w.c.mu.RUnlock()
	for _, name := range left {
		failed = add(failed, w.c.retire(ctx, name))
		if ctx.Err() != nil {
			break
		}
	}
	return failed
}
