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
	q.ownership = readerOwnership{c.opts.Address, q.unused}
	if c.opts.Home != nil {
		q.ownership = homeOwnership{c.opts.Home, spec.Key(), c.opts.Address}
	} else if spec.Shards > 1 {
		q.ownership = homeOwnership{soleHome{}, spec.Key(), c.opts.Address}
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

	newEpoch := func(o *owner) *epoch {
		source := q.client.source(o.partition)
		ep := &epoch{
			spec: q.spec, opts: q.opts, rules: q.rules, client: q.client, ownership: q.ownership, assignment: q.assignment,
			window: q.window, lineage: lineage, watermarks: watermarks, pace: pace, waits: q.waits, unused: q.unused,
			pendingMoves: &c.pendingMoves, memory: c.memory, delayedBudget: c.delayed, skew: c.skew, metrics: c.metrics,
			confirmer: c.confirmer, log: o.log, owner: o, source: source, bodies: newBodies(c.bodies),
			rereads: make(chan struct{}, maxRereads), average: firstAverage,
			mover: mover{
				log: o.log, spec: q.spec, rules: q.rules, client: q.client, pool: c.opts.Writers, assignment: q.assignment,
				pendingMoves: &c.pendingMoves, metrics: c.metrics, partition: o.partition, source: source,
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
			log: q.log, spec: q.spec, client: q.client, ownership: q.ownership, assignment: q.assignment, window: q.window,
			lineage: lineage, watermarks: watermarks, pace: pace, metrics: c.metrics, newEpoch: newEpoch,
			stopping: q.stopping, accepted: make(chan struct{}), behind: make(chan struct{}, 1),
			openings: make(chan struct{}, maxOpenings), scans: make(map[int64]*journal.Scan),
		}
		ctx, s.cancel = context.WithCancel(ctx)
		s.spawn, s.wait = spawner(ctx)
		s.refreshes = ondemand.New(func() { s.updateTopology(ctx) })
		return s, ctx
	}
	return q
}
