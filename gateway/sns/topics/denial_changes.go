package topics

import (
	"context"
	"maps"
	"sync"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// The gateway that changes a queue's attributes or tags records the denials that this begins or ends. It records an end
// before the change, and a beginning after it. A failure in between thus never leaves a denial on record that did not hold.
// No failure here stops the change, because denialKeeper.infer makes up for a missing record.

const (
	// flightPatience is how long a change that begins a denial waits for the messages in flight.
	flightPatience = time.Second
	// recordTimeout limits the work before a change, and again the work after it.
	recordTimeout = 4 * time.Second
	// recordsAtOnce is how many subscriptions are handled concurrently.
	recordsAtOnce = 64
)

// beforeChange prepares the subscriptions for a change of a queue. The caller must call finish after its attempt to make the
// change, even if that has failed.
func (k *denialKeeper) beforeChange(ctx context.Context, before, after *catalog.Queue) (finish func()) {
	preparing, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	waitUntil := time.Now().Add(flightPatience)

	var mu sync.Mutex
	var remaining []func(context.Context)
	concurrently(k.s.index.destinationsOn(pathOf(before.Name)), recordsAtOnce, func(_ int, to destination) {
		if rest := k.prepare(preparing, to, before, after, waitUntil); rest != nil {
			mu.Lock()
			defer mu.Unlock()
			remaining = append(remaining, rest)
		}
	})

	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
		defer cancel()
		concurrently(remaining, recordsAtOnce, func(_ int, rest func(context.Context)) { rest(ctx) })
	}
}

// prepare does what one destination needs before a change of a queue. It returns what it needs afterwards, or nil.
func (k *denialKeeper) prepare(ctx context.Context, to destination, before, after *catalog.Queue, waitUntil time.Time) (rest func(context.Context)) {
	sub, delivery, _ := k.s.entries.Delivery(to.subscription)
	was, exists := k.judgeCached(to, before)
	if !exists || delivery.Stage != entry.Cursor {
		return nil
	}
	will := k.judge(to, was.q, after)
	if was.Denies() && !will.Denies() {
		return k.lift(ctx, &sub, &was)
	}

	// The change overwrites the times from which a denial is inferred.
	k.edit(ctx, &sub, func(ds denials) denials { return k.infer(ds, &was).checked(to.queue, k.s.opts.Clock.Server()) })
	if will.Denies() == was.Denies() {
		return nil
	}

	denial, known := k.newDenial(ctx, &sub, delivery, to.queue, waitUntil)
	if !known {
		return nil
	}
	return func(ctx context.Context) {
		k.edit(ctx, &sub, func(ds denials) denials {
			if now, exists := k.judgeCached(to, nil); !exists || !now.Denies() {
				return ds
			}
			return ds.begin(denial)
		})
	}
}

// lift records the end of a denial. It returns what is left to do after the change, or nil.
func (k *denialKeeper) lift(ctx context.Context, sub *catalog.Queue, was *verdict) (rest func(context.Context)) {
	// A deployment often sets the policy just after it subscribes. So brief a denial leaves no record, and the call need not wait.
	stored := denialsOf(sub.Attributes)
	now := k.s.opts.Clock.Server()
	if i := stored.present(was.queue); i >= 0 && now.Sub(time.UnixMilli(stored[i].Since)) < fanout.DeniedAge {
		return func(context.Context) { k.s.tidier.request(sub.Name) }
	}

	k.edit(ctx, sub, func(ds denials) denials {
		ds = k.endUnwatched(ds, was)
		if !k.s.opts.PolicyPending(was.queue) { // A policy that a declaration replaces at startup has judged no message.
			ds = k.infer(ds, was)
		}
		return ds.end(was.queue, now)
	})
	return nil
}

// newDenial returns the denial that a change is about to begin. It first lets the subscription deliver the messages in flight,
// which would otherwise wait for the end of the denial. It returns false if it cannot find out what the queue is owed.
func (k *denialKeeper) newDenial(ctx context.Context, sub *catalog.Queue, d entry.Delivery, queue string, waitUntil time.Time) (_ fanout.Denial, known bool) {
	o := &k.s.opts
	topic, _ := entry.Split(sub.Name)
	source, _, _ := k.s.entries.Cached(entry.Topic(topic))
	isDeclared := o.PolicyPending(queue) && time.Since(k.started) < fanout.DeniedAge
	if isDeclared && k.s.owns(&source) { // No delivery was allowed since the start.
		return fanout.Denial{Queue: queue, Since: k.start().UnixMilli()}, true
	}

	partitions, err := k.s.entries.Partitions(ctx, topic)
	starts := map[int64]int64{}
	if err == nil && !k.awaitEnds(ctx, sub, d, partitions, waitUntil) {
		partitions, err = k.s.entries.Partitions(ctx, topic) // The messages that were published meanwhile are owed too.
		starts = endsOf(partitions)
	}
	return fanout.Denial{Queue: queue, Since: o.Clock.Server().UnixMilli(), Starts: starts}, err == nil
}

// awaitEnds waits until a subscription has processed the messages that the partitions had, and reports whether it has. Even if
// a crash then resets its cursors, the queue is owed none of them.
func (k *denialKeeper) awaitEnds(ctx context.Context, sub *catalog.Queue, d entry.Delivery, partitions []ydb.Partition, until time.Time) bool {
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(until), 0)+ownerPatience)
	defer cancel()

	topic, _ := entry.Split(sub.Name)
	pending := endsOf(partitions)
	backoff := retry.Backoff{First: 2 * time.Millisecond, Last: 50 * time.Millisecond}
	progress := new(Progress)
	for round := 0; ; round++ {
		if progress != nil {
			first := firstNeeded(d, partitions, progress.Saved)
			next := progress.Next[sub.Incarnation]
			maps.DeleteFunc(pending, func(partition, end int64) bool { return max(first(partition), next[partition]) >= end })
		}
		if len(pending) == 0 {
			return true
		}
		if round > 0 && !backoff.Wait(ctx, round-1) {
			return false
		}
		progress = k.s.opts.Progress(ctx, topic, sub.Incarnation)
	}
}
