package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/partition/writes"
)

const depthTimeout = 10 * time.Second

// Depth counts a queue's messages without starting to consume its topic.
func (b *Broker) Depth(ctx context.Context, q *catalog.Queue) (consumer.Depth, error) {
	d, _, err := b.DepthAndWrites(ctx, q)
	return d, err
}

// DepthAndWrites is like Depth, but also returns the send statistics of this gateway and, if available, of the gateways
// that own the queue's shards.
func (b *Broker) DepthAndWrites(ctx context.Context, q *catalog.Queue) (consumer.Depth, []writes.Report, error) {
	shards := b.QueueOf(q).eachShard(func(s *Queue) outcome { return b.count(ctx, q, s.spec) })
	d, err := total(shards)
	if err != nil {
		return d, nil, fmt.Errorf("counting messages: %w", err)
	}

	reports := []writes.Report{b.OwnWrites(q)}
	for i := range shards {
		// Keep one report per gateway. A report covers the whole topic, even if the gateway owns several shards.
		report := shards[i].writes
		if report != nil && !slices.ContainsFunc(reports, func(r writes.Report) bool { return r.Process == report.Process }) {
			reports = append(reports, *report)
		}
	}
	return d, reports, nil
}

// MayReadBacklog reports whether Depth may need a large read. Unless the queue is loaded on this gateway, it takes one
// round trip.
func (b *Broker) MayReadBacklog(ctx context.Context, q *catalog.Queue) bool {
	backlogs := b.QueueOf(q).eachShard(func(s *Queue) bool { return !b.Consumer.Open(s.spec) && b.Consumer.HasBacklog(ctx, s.spec) })
	return slices.Contains(backlogs, true)
}

// OwnWrites returns this gateway's send statistics for the topic of a queue. It reads only memory.
func (b *Broker) OwnWrites(q *catalog.Queue) writes.Report {
	totals, layout := b.Pool.Writes(q.Topic)
	return writes.Report{Process: b.stamps.sender, Totals: totals, Layout: layout}
}

func (b *Broker) depth(ctx context.Context, q *catalog.Queue, spec consumer.Spec) (consumer.Depth, error) {
	o := b.count(ctx, q, spec)
	return o.depth, o.err
}

// count counts the messages of a queue or a subscription. It prefers to ask the owning gateway, which has the counts in
// memory. If that gateway is unreachable or fails, count reads from the topic server, which costs database
// quota.
func (b *Broker) count(ctx context.Context, q *catalog.Queue, spec consumer.Spec) outcome {
	ctx, cancel := context.WithTimeout(ctx, depthTimeout)
	defer cancel()
	if b.hasReachableOwner(spec.Key()) {
		deadline, _ := ctx.Deadline()
		asking, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
		o := b.dispatch(asking, newQueue(*q, spec), &operation{kind: opDepth})
		if o.err == nil || errors.Is(o.err, consumer.ErrBroken) {
			return o
		}
	}

	depth, err := depthHere(ctx, b, q, spec)
	return outcome{depth: depth, err: err}
}

// hasReachableOwner reports whether another gateway owns a queue, and the last attempt to reach it succeeded.
func (b *Broker) hasReachableOwner(key string) bool {
	if !b.Clustered() || b.Homes.Ready() != nil || b.Homes.Here(key) {
		return false
	}
	return b.Homes.Errors()[b.Homes.Home(key)] == nil
}

// LoadedDepth returns a queue's message counts from memory, or false if counting needs the topic server.
func (b *Broker) LoadedDepth(ctx context.Context, q *catalog.Queue) (consumer.Depth, bool) {
	return sumDepths(ctx, q, b.Consumer.LoadedDepth)
}

// DepthIfOpen counts the messages of a queue that this gateway is consuming, from memory and the topic's offsets. It
// returns false if it would have to read messages.
func (b *Broker) DepthIfOpen(ctx context.Context, q *catalog.Queue) (consumer.Depth, bool) {
	return sumDepths(ctx, q, b.Consumer.DepthIfOpen)
}

// sumDepths adds up the shards of a queue. It returns false if one of them cannot be counted.
func sumDepths(ctx context.Context, q *catalog.Queue, count func(context.Context, consumer.Spec) (consumer.Depth, bool)) (consumer.Depth, bool) {
	var shards []outcome
	for spec := range identities(q) {
		d, ok := count(ctx, *spec)
		if !ok {
			return consumer.Depth{}, false
		}
		shards = append(shards, outcome{depth: d})
	}
	d, err := total(shards)
	return d, err == nil
}

// Partitions returns the state of a queue's partitions as this gateway sees it, without starting to consume them.
func (b *Broker) Partitions(ctx context.Context, q *catalog.Queue) consumer.Overview {
	shards := b.QueueOf(q).eachShard(func(s *Queue) consumer.Overview {
		return b.Consumer.Overview(ctx, specForMonitoring(b, q, s.spec))
	})
	return mergeOverviews(shards)
}

// TopicAttributes returns the settings of a queue's topic as attributes. If the topic is missing, IsGone is
// true for the error.
func (b *Broker) TopicAttributes(ctx context.Context, q *catalog.Queue) (map[string]string, error) {
	attributes, err := b.Catalog.TopicAttributes(ctx, q)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, fmt.Errorf("%w: %w", consumer.ErrQueueGone, err)
	}
	return attributes, err
}

// TopicLoad describes the partitions and the write rate of a queue's topic.
func (b *Broker) TopicLoad(ctx context.Context, q *catalog.Queue) (catalog.TopicLoad, error) {
	return b.Catalog.TopicLoad(ctx, q)
}

// FIFORate returns the messages per second that a partition of a FIFO queue accepts.
func (b *Broker) FIFORate() int { return b.Pool.FIFORate() }

// IsOpen reports whether a queue, or one of its shards, is loaded on this gateway.
func (b *Broker) IsOpen(q *catalog.Queue) bool {
	for spec := range identities(q) {
		if b.Consumer.Open(*spec) {
			return true
		}
	}
	return false
}

// AllShardsOpen reports whether the whole queue is loaded on this gateway.
func (b *Broker) AllShardsOpen(q *catalog.Queue) bool {
	for spec := range identities(q) {
		if !b.Consumer.Open(*spec) {
			return false
		}
	}
	return true
}

// InUse reports whether this gateway has a queue loaded or is writing to it.
func (b *Broker) InUse(q *catalog.Queue) bool {
	return b.IsOpen(q) || b.Pool.Statistics(q.Topic) != nil
}

// DeadLetterQueues returns the names that the redrive policies of queues and subscriptions target.
func (b *Broker) DeadLetterQueues() map[string]bool {
	policies := make(map[string]bool)
	targets := make(map[string]bool)
	for q := range b.All {
		policies[q.Attributes[api.AttrRedrivePolicy]] = true
	}
	for text := range policies {
		if policy, err := api.ParseRedrive(text); err == nil && policy.MaxReceive > 0 {
			targets[b.NameOfARN(policy.TargetARN)] = true
		}
	}
	for name := range b.Topics.DeadLetterSources() {
		targets[name] = true
	}
	return targets
}

// IsTarget reports whether a redrive policy or a subscription names the queue.
func (b *Broker) IsTarget(name string) bool {
	return len(b.Topics.SubscriptionsOfQueue(name)) > 0 || b.DeadLetterQueues()[name]
}

// Owner returns the name of the gateway that owns the queue, or "" if this gateway has no peer port.
func (b *Broker) Owner(q *catalog.Queue) string {
	if !b.Clustered() {
		return ""
	}
	return b.Homes.Home(new(identity(q)).Key())
}

// ShardOwners returns the name of the gateway that owns each shard, or nil if the queue has only one shard.
func (b *Broker) ShardOwners(q *catalog.Queue) (names []string) {
	for spec := range identities(q) {
		switch {
		case spec.Shards == 1:
		case b.Clustered():
			names = append(names, b.Homes.Home(spec.Key()))
		default:
			names = append(names, "")
		}
	}
	return names
}

// OtherOwners returns the sorted names of the other gateways that own a queue or some of its shards.
func (b *Broker) OtherOwners(q *catalog.Queue) (names []string) {
	if !b.Clustered() {
		return nil
	}

	for spec := range identities(q) {
		if name := b.Homes.Home(spec.Key()); name != "" && !b.Homes.Here(spec.Key()) {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// Owns reports whether this gateway owns a queue or its first shard. A gateway that is cut off from the others
// owns no queue, because the others may have taken over.
func (b *Broker) Owns(q *catalog.Queue) bool {
	key := new(identity(q)).Key()
	return b.Homes.Here(key) && b.Homes.Mandate(key)
}

// All iterates over the queues of the catalog in order of name.
func (b *Broker) All(yield func(*catalog.Queue) bool) {
	const pageSize = 1000 // The catalog is locked for one page at a time.
	for after := ""; ; {
		page := b.Catalog.Entries("", after, pageSize)
		for i := range page {
			if !yield(&page[i]) {
				return
			}
			after = page[i].Name
		}
		if len(page) < pageSize {
			return
		}
	}
}
