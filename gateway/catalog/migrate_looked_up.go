package catalog

// Releases up to 0.23 did not store where the consumer of a queue had come from. Up to release 0.22, any request that
// named an existing non-default consumer even recorded a queue for it. This file reads those entries. It stores the
// Origin of the ones that anybody may have meant as queues, and unlists the others.

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

const (
	// settleWorkers is how many queues a scan settles at a time. Their records share the writes to the log.
	settleWorkers = 16
	// settleTime is for how long a scan begins to settle further queues. Its other steps wait meanwhile.
	settleTime = 5 * time.Second
)

// isUnsettled reports whether e is a queue whose Origin is not stored, or which may still share a reader's consumer.
func isUnsettled(e *replica.Entry) bool {
	isOpen := e.Origin == "" || (e.Origin == replica.OfReader && !e.Claimed)
	return e.Bound && e.HasNamedConsumer() && isOpen
}

// mayBeLookedUp reports whether the consumer of e on the topic t is possibly external, and must not be altered.
func mayBeLookedUp(e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) bool {
	return isUnsettled(e) && !e.Claimed && !ydb.IsQueueConsumer(ydb.ConsumerOf(t, e.Consumer))
}

// originOf returns the Origin of e, and infers one that is not stored. c is the consumer of the entry's name, or nil. The
// result is empty for the default consumer, and for a missing one of which nothing is known.
func (o *ownership) originOf(ctx context.Context, e *replica.Entry, c *Ydb_Topic.Consumer) (replica.Origin, error) {
	switch {
	case e.Origin != "" || !e.HasNamedConsumer():
		return e.Origin, nil
	case ydb.AddedByGateway(c) && !e.Claimed:
		return replica.Added, nil
	case ydb.HasTimedReaderMark(c):
		return replica.OfReader, nil
	}

	// Releases up to 0.20 did not mark the consumers that they added. Only a former default consumer can be recognized.
	mayBeFormerDefault := ydb.IsQueueConsumerName(e.Consumer) && mayHaveCreatedTopic(&e.Queue)
	isLost := c == nil || ydb.AddedByReader(c)
	if !mayBeFormerDefault && (e.Claimed || !isLost) {
		return replica.Found, nil
	}

	// A gateway creates the journal together with a consumer that it adds.
	switch neverLoaded, err := o.neverLoaded(ctx, &e.Queue); {
	case err != nil:
		return "", err
	case !neverLoaded:
		return replica.Added, nil
	case c == nil:
		return "", nil
	case ydb.AddedByReader(c):
		return replica.OfReader, nil
	}
	return replica.Found, nil
}

// settleLookedUp checks each unsettled queue once in every keepCheckInterval. It leaves to the next scan the
// queues that it does not reach within settleTime.
func (w *scanner) settleLookedUp(ctx context.Context) (failed []error) {
	maps.DeleteFunc(w.settled, func(_ uint64, at time.Time) bool { return time.Since(at) >= keepCheckInterval })
	var due []replica.Entry
	w.log.Visit(func(entries map[string]replica.Entry) {
		for name := range entries {
			if e := entries[name]; isUnsettled(&e) && w.settled[e.Incarnation].IsZero() {
				due = append(due, e)
			}
		}
	})

	var mu sync.Mutex // guards w.settled and failed
	var workers errgroup.Group
	workers.SetLimit(settleWorkers)
	began := time.Now()
	for i := range due {
		e := &due[i]
		workers.Go(func() error {
			// While the log accepts no writes, a record would only hold the lock that DeleteQueue needs to free space.
			if ctx.Err() != nil || time.Since(began) >= settleTime || w.log.Writable() != nil {
				return nil
			}
			err := w.locked(ctx, e.Name, func(ctx context.Context) error { return w.settle(ctx, e) })

			mu.Lock()
			defer mu.Unlock()
			if err == nil || rejected(err) || ydb.Denied(err) {
				w.settled[e.Incarnation] = time.Now()
			}
			failed = add(failed, err)
			return nil
		})
	}
	_ = workers.Wait() // The workers' errors are in failed.
	return failed
}

// settle stores the Origin of e and marks its consumer, or unlists a queue that nobody has asked for.
func (w *scanner) settle(ctx context.Context, e *replica.Entry) error {
	t, err := w.server.Describe(ctx, e.Topic)
	if err != nil || t == nil || !ydb.SameTopic(e.TopicCreated, ydb.TopicID(t.GetSelf())) {
		return err
	}
	consumer := ydb.ConsumerOf(t, e.Consumer)
	origin, err := w.ownership.originOf(ctx, e, consumer)
	switch {
	case err != nil || origin == "":
		return err
	case origin == replica.Added || !e.IsOn(t):
		return w.creator.recordOrigin(ctx, e, origin, false)
	}

	neverLoaded, err := w.ownership.neverLoaded(ctx, &e.Queue)
	isUntouched := neverLoaded && e.Attributes[attrRetention] == ""
	switch {
	case err != nil:
		return err
	case neverLoaded && !w.isWanted(e, consumer):
		return w.unlistLookedUp(ctx, e, t)
	case isUntouched && ydb.AddedByReader(consumer): // A mark would lock out a working reader.
		return w.creator.recordOrigin(ctx, e, origin, false)
	}
	return w.creator.claim(ctx, e, t, origin)
}

// isWanted reports whether anything shows that e, whose consumer is c, was meant as a queue.
func (w *scanner) isWanted(e *replica.Entry, c *Ydb_Topic.Consumer) bool {
	attributes := maps.Clone(e.Attributes)
	if attributes[api.AttrDefaultGroup] == api.GroupSingle { // A lookup has set that for a receive-only queue.
		delete(attributes, api.AttrDefaultGroup)
	}

	// On another application's topic, a consumer has got this period only from CreateQueue, a declaration or a receive.
	wasCreated := !e.OnOwnTopic() && c.GetAvailabilityPeriod().AsDuration() == defaultAvailability
	involves := func(t Task) bool { return t.Source == e.Name || t.Destination == e.Name }
	hasTask := slices.ContainsFunc(w.log.ActiveTasks(), involves)
	hasSettings := len(attributes)+len(e.Tags) > 0
	return hasSettings || e.Claimed || ydb.IsQueueConsumer(c) || wasCreated || hasTask || w.isNamed(e.Name)
}

// unlistLookedUp takes e out of the catalog, and leaves its consumer unchanged. Another gateway may have just begun to use
// the queue. So it is first orphaned, which keeps its state, and is restored if a second check finds it in use.
func (w *scanner) unlistLookedUp(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) error {
	o, err := w.log.Append(ctx, replica.Record{
		Op: replica.OpForget, Name: e.Name, Incarnation: e.Incarnation, Time: w.clock.Server().Unix(),
		Left: true, Restore: true,
	})
	if err != nil || o.Verdict != replica.Applied {
		return err
	}

	neverLoaded, _ := w.ownership.neverLoaded(ctx, &e.Queue) // It is false after an error.
	if !neverLoaded || w.isWanted(&o.Entry, ydb.ConsumerOf(t, e.Consumer)) {
		_, err := w.creator.adopt(ctx, e.Name, e.Topic, e.Consumer)
		return cmp.Or(err, ErrNotFound) // The next scan checks the restored queue again.
	}

	w.logger.LogAttrs(ctx, slog.LevelInfo,
		"removed a queue that was never created or used; its consumer stays, and CreateQueue makes it a queue again",
		slog.String("queue", e.Name))
	return w.creator.ruleOutRestore(ctx, &replica.Orphan{Entry: o.Entry})
}
