package consumer

import (
	"context"
	"log/slog"

	"sqsgate/consumer/journal"
	"sqsgate/internal/ondemand"
)

// newQueue creates the components of a queue and gives each its dependencies. Sessions and epochs are
// replaced after failures, so their parents get functions that create them.
func newQueue(c *Consumer, spec Spec) *Queue {
	changes := new(broadcast)
	q := &Queue{
		log:  c.opts.Logger.With(slog.String("topic", spec.Topic), slog.String("consumer", spec.Consumer)),
		spec: &spec, opts: &c.opts, rules: newRules(&spec, &c.opts), client: c.newTopicClient(&spec),
		assignment: newAssignment(changes), waits: new(waitList),
		pendingMoves: &c.pendingMoves, memory: c.memory, delayedBudget: c.delayed,
		forget: func() { c.Forget(spec.Topic, spec.Consumer, spec.Incarnation) },
		cancel: func() {}, stopping: make(chan struct{}), done: make(chan struct{}),
	}
	q.touch()
	ownership := &ownership{home: c.opts.Home, queue: spec.Key(), readerName: c.readerName}
	if ownership.home == nil {
		ownership.home = soleHome{}
	}
	if spec.Shards > 1 {
		q.log = q.log.With(slog.Int("shard", spec.Shard))
	}
	q.window = &window{
		stripes: newStripes(c.ids, c.metrics, spec.MaxPartitions/int64(spec.shards())), rules: q.rules, client: q.client, assignment: q.assignment,
		log: q.log, changes: changes, loaded: make(map[int64]bool),
	}
	lineage := &lineage{
		rules: q.rules, client: q.client, assignment: q.assignment, window: q.window, changes: changes,
		reading: make(chan struct{}, 1), purged: make(map[int64]int64), ids: make(map[int64]knownIDs),
	}
	watermarks, pace := newWatermarks(), new(snapshotPace)
	frontier := c.frontier

	newEpoch := func(o *owner) *epoch {
		random := q.client.random(o.partition)
		ep := &epoch{
			spec: q.spec, opts: q.opts, rules: q.rules, client: q.client, ownership: ownership, assignment: q.assignment,
			window: q.window, lineage: lineage, watermarks: watermarks, pace: pace, waits: q.waits, unused: q.unused,
			pendingMoves: &c.pendingMoves, memory: c.memory, delayedBudget: c.delayed, skew: c.skew, metrics: c.metrics,
			confirmer: c.confirmer, log: o.log, owner: o, source: q.client.source(o.partition), random: random,
			bodies: newBodies(c.bodies), average: firstAverage,
			mover: mover{
				log: o.log, spec: q.spec, rules: q.rules, client: q.client, pool: c.opts.Writers, assignment: q.assignment,
				pendingMoves: &c.pendingMoves, metrics: c.metrics, partition: o.partition, random: random, budget: c.bodies,
			},
		}
		ep.mover.sink = &queueSink{mover: &ep.mover, writers: newSequences(&ep.mover)}
		if spec.Relay != nil {
			ep.useOwnConsumerSink()
		}
		return ep
	}
	q.newSession = func(ctx context.Context) (*session, context.Context) {
		s := &session{
			log: q.log, spec: q.spec, client: q.client, ownership: ownership, assignment: q.assignment, window: q.window,
			lineage: lineage, watermarks: watermarks, pace: pace, metrics: c.metrics, newEpoch: newEpoch,
			unused: q.unused, stopping: q.stopping, openings: make(chan struct{}, maxOpenings), scans: make(map[int64]*journal.Scan),
		}
		s.refreshRetries = retrier{log: q.log, message: "failed to refresh the topic's partitions"}
		s.committer = &committer{
			log: q.log, topics: c.opts.Topics, spec: q.spec, ownership: ownership, assignment: q.assignment,
			frontierOf: frontier, refresh: s.refresh, checkTopic: s.checkTopic,
			wake: make(chan struct{}, 1), finishing: make(chan struct{}), done: make(chan struct{}),
			requested: make(map[int64]int64), durable: make(map[int64]int64), behind: make(map[int64]bool), reported: make(map[int64]int64),
		}
		ctx, s.end = context.WithCancelCause(ctx)
		s.spawn, s.wait = spawner(ctx)
		s.refreshes = ondemand.New(func() { s.updateTopology(ctx) })
		s.polls = ondemand.New(func() { s.poll(ctx) })
		return s, ctx
	}
	return q
}
