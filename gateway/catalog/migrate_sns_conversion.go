// This file reads the subscriptions that release 0.3 stored, which have a consumer of their own. It records their
// conversion to cursors, which are positions that share the SNS topic's consumer. The stages are OwnConsumer, Frozen, Cut
// and Cursor.

package catalog

import (
	"context"
	"fmt"

	"sqsgate/gateway/catalog/internal/replica"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// Freeze is the first step in converting a subscription that has its own YDB consumer to share the SNS topic's
// consumer. It makes the SNS topic's consumer retain messages for q, and advances q from the stage OwnConsumer to
// Frozen. Like RecordCut and EndConversion, it does nothing at any other stage, and returns ErrNotFound if q has been
// deleted.
func (s SNS) Freeze(ctx context.Context, q Queue) error {
	e, due, err := s.atStage(q, snsentry.OwnConsumer)
	if !due {
		return err
	}
	if err := s.retainer.retainFor(ctx, &e); err != nil {
		return err
	}
	return s.advance(ctx, &e, snsentry.Frozen, nil)
}

// RecordCut records the current end offset of each partition as the point where the SNS topic's consumer takes over
// from the subscription's own. That advances q from the stage Frozen to Cut. It fails if DescribeTopic, whose response
// may be cached, lacks any of the given partitions.
func (s SNS) RecordCut(ctx context.Context, q Queue, seen []int64) error {
	e, due, err := s.atStage(q, snsentry.Frozen)
	if !due {
		return err
	}
	d, err := s.server.DescribePartitions(ctx, ydb.DescribeRequest{Path: e.Topic, Stats: true})
	if err != nil {
		return err
	}
	if !e.IsOn(d.Topic) {
		return unavailable(fmt.Errorf("topic %s or its consumer %s is missing", e.Topic, e.Consumer))
	}
	for _, id := range seen {
		if d.Partition(id) == nil {
			return unavailable(fmt.Errorf("the description of topic %s lacks partition %d", e.Topic, id))
		}
	}
	return s.advance(ctx, &e, snsentry.Cut, partitionEnds(d))
}

// EndConversion completes the switch of the subscription q to its SNS topic's consumer (from the stage Cut to Cursor),
// and drops the subscription's own consumer and journal. All messages below the offsets that RecordCut stored must have
// been processed durably. If only the drop fails, the periodic scan repeats it.
func (s SNS) EndConversion(ctx context.Context, q Queue) error {
	e, due, err := s.atStage(q, snsentry.Cut)
	if due {
		err = s.advance(ctx, &e, snsentry.Cursor, nil)
	}
	if err != nil {
		return err
	}
	return s.deleter.retire(ctx, q.Name)
}

// atStage returns the subscription q from memory, and reports whether it is at the given conversion stage.
func (s SNS) atStage(q Queue, stage snsentry.Stage) (e replica.Entry, is bool, err error) {
	e, ok := s.log.Entry(q.Name)
	if !ok || e.Incarnation != q.Incarnation || !e.IsSubscription() {
		return replica.Entry{}, false, ErrNotFound
	}
	return e, e.Stage() == stage, nil
}

// advance records the next conversion stage of the legacy subscription e. It also succeeds if another gateway's
// record came first.
func (s SNS) advance(ctx context.Context, e *replica.Entry, stage snsentry.Stage, cut map[int64]int64) error {
	o, err := s.log.Append(ctx, replica.Record{Op: replica.OpStage, Name: e.Name, Incarnation: e.Incarnation, Stage: stage, Cut: cut})
	if err == nil && o.Verdict == replica.Absent {
		return ErrNotFound
	}
	return err
}

// retire drops the consumer and the journal that a legacy subscription used before its conversion to the SNS topic's
// consumer. It needs no coordination with other gateways, because neither name is ever used again.
func (d *deleter) retire(ctx context.Context, name string) error {
	e, ok := d.log.Entry(name)
	if !ok || !e.Retiring() {
		return nil
	}
	job := drop{deleter: d, e: e, keepTopic: true}
	err := job.run(ctx)
	if err == nil {
		err = d.removeJournal(ctx, e)
	}
	if err == nil {
		_, err = d.log.Append(ctx, replica.Record{Op: replica.OpRetired, Name: e.Name, Incarnation: e.Incarnation})
	}
	if err != nil {
		return fmt.Errorf("removing the consumer and the journal of the converted subscription %s: %w", name, err)
	}
	return nil
}

// retireAll drops the leftover consumers and journals of all subscriptions that have been converted to share their
// SNS topic's consumer.
func (w *scanner) retireAll(ctx context.Context) (failed []error) {
	for _, name := range w.log.Retiring() {
		failed = add(failed, w.deleter.retire(ctx, name))
		if ctx.Err() != nil {
			break
		}
	}
	return failed
}
