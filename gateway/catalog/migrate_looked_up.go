package catalog

// Up to release 0.22, any request that named an existing non-default consumer recorded a queue for it. This file reads
// those entries. It claims the ones that anybody may have meant as queues, and unlists the others.

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// isUnclaimed reports whether e is a queue with a non-default consumer that no record has claimed.
func (o *ownership) isUnclaimed(e *replica.Entry) bool {
	return e.Bound && e.SNS == nil && !e.Claimed && o.hasNamedConsumer(&e.Queue)
}

// mayBeLookedUp reports whether the consumer of e on the topic t is possibly external, and must not be altered.
func (w *retentionWatch) mayBeLookedUp(e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) bool {
	return w.ownership.isUnclaimed(e) && !ydb.IsQueueConsumer(ydb.ConsumerOf(t, e.Consumer))
}

// settleLookedUp checks each unclaimed queue once in every keepCheckInterval.
func (w *scanner) settleLookedUp(ctx context.Context) (failed []error) {
	maps.DeleteFunc(w.settled, func(_ uint64, at time.Time) bool { return time.Since(at) >= keepCheckInterval })
	var due []replica.Entry
	w.log.Visit(func(entries map[string]replica.Entry) {
		for name := range entries {
			if e := entries[name]; w.ownership.isUnclaimed(&e) && w.settled[e.Incarnation].IsZero() {
				due = append(due, e)
			}
		}
	})

	for i := 0; i < len(due) && ctx.Err() == nil; i++ {
		e := &due[i]
		err := w.locked(ctx, e.Name, func(ctx context.Context) error { return w.settle(ctx, e) })
		if err == nil || rejected(err) || ydb.Denied(err) {
			w.settled[e.Incarnation] = time.Now()
		}
		failed = add(failed, err)
	}
	return failed
}

func (w *scanner) settle(ctx context.Context, e *replica.Entry) error {
	t, err := w.server.Describe(ctx, e.Topic)
	consumer := ydb.ConsumerOf(t, e.Consumer)
	if err != nil || !e.IsOn(t) || ydb.AddedByGateway(consumer) {
		return err
	}

	neverLoaded, err := w.ownership.neverLoaded(ctx, &e.Queue)
	switch {
	case err != nil:
		return err
	case neverLoaded && !w.isWanted(e, consumer):
		return w.unlistLookedUp(ctx, e, t)
	case neverLoaded && ydb.AddedByReader(consumer) && e.Attributes[attrRetention] == "": // A mark would lock out a working reader.
		return nil
	}
	return w.creator.claim(ctx, e, t)
}

// isWanted reports whether anything shows that e, whose consumer is c, was meant as a queue.
func (w *scanner) isWanted(e *replica.Entry, c *Ydb_Topic.Consumer) bool {
	attributes := maps.Clone(e.Attributes)
	if attributes[api.AttrDefaultGroup] == api.GroupSingle { // A lookup has set that for a receive-only queue.
		delete(attributes, api.AttrDefaultGroup)
	}

	// On another application's topic, a consumer has got this period only from CreateQueue, a declaration or a receive.
	wasCreated := !e.OnOwnTopic() && c.GetAvailabilityPeriod().AsDuration() == defaultAvailability
	hasTask := slices.ContainsFunc(w.log.ActiveTasks(), func(t Task) bool { return t.Source == e.Name || t.Destination == e.Name })
	return len(attributes)+len(e.Tags) > 0 || e.Claimed || ydb.IsQueueConsumer(c) || wasCreated || hasTask || w.isNamed(e.Name)
}

// unlistLookedUp takes e out of the catalog, and leaves its consumer unchanged. Another gateway may have just begun to use
// the queue. So it is first orphaned, which keeps its state, and is restored if a second check finds it in use.
func (w *scanner) unlistLookedUp(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) error {
	o, err := w.log.Append(ctx, replica.Record{
		Op: replica.OpForget, Name: e.Name, Incarnation: e.Incarnation, Time: w.clock.Server().Unix(), Left: true, Restore: true,
	})
	if err != nil || o.Verdict != replica.Applied {
		return err
	}

	neverLoaded, _ := w.ownership.neverLoaded(ctx, &e.Queue) // It is false after an error.
	if !neverLoaded || w.isWanted(&o.Entry, ydb.ConsumerOf(t, e.Consumer)) {
		_, err := w.creator.adopt(ctx, e.Name, e.Topic, e.Consumer)
		return cmp.Or(err, ErrNotFound) // The next scan checks the restored queue again.
	}

	w.logger.LogAttrs(ctx, slog.LevelInfo, "removed a queue that was never created or used; its consumer stays, and CreateQueue makes it a queue again",
		slog.String("queue", e.Name))
	return w.creator.ruleOutRestore(ctx, &replica.Orphan{Entry: o.Entry})
}
