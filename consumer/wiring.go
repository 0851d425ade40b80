package consumer

import (
	"context"
	"log/slog"

	"sqsgate/consumer/internal/commit"
	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/journal"
	"sqsgate/internal/ondemand"
	"sqsgate/internal/retry"
)

// newQueue creates the components of a queue and gives each its dependencies. Sessions and epochs are
// replaced after failures, so their parents get functions that create them.
func newQueue(c *Consumer, spec Spec) *Queue {
	queue := &Queue{
		log:          c.opts.Logger.With(slog.String("topic", spec.Topic), slog.String("consumer", spec.Consumer)),
		spec:         &spec,
		opts:         &c.opts,
		rules:        newRules(&spec, &c.opts),
		client:       c.newTopicClient(&spec),
		assignment:   newAssignment(new(broadcast)),
		waits:        new(waitList),
		pendingMoves: &c.pendingMoves,
		memory:       c.memory,
		aside:        c.aside,
		forget:       func() { c.Forget(spec.Topic, spec.Consumer, spec.Incarnation) },
		cancel:       func() {},
		stopping:     make(chan struct{}),
		done:         make(chan struct{}),
	}
	queue.touch()
	ownership := &ownership{home: c.opts.Home, queue: spec.Key(), readerName: c.readerName}
	if ownership.home == nil {
		ownership.home = soleHome{}
	}
	if spec.Shards > 1 {
		queue.log = queue.log.With(slog.Int("shard", spec.Shard))
	}
	queue.ownership = ownership
	queue.window = dedup.NewWindow(dedup.Options{
		Budget:     c.ids,
		Partitions: spec.MaxPartitions / int64(spec.shards()),
		Throttled:  c.metrics.idsThrottled,
		Dropped:    c.metrics.idsDropped,
	})
	lineage := &lineage{rules: queue.rules, client: queue.client, assignment: queue.assignment}
	pace := new(snapshotPace)
	frontier := c.frontier

	newEpoch := func(o *owner) *epoch {
		random := queue.client.random(o.partition)
		ep := &epoch{
			spec:         queue.spec,
			opts:         queue.opts,
			rules:        queue.rules,
			client:       queue.client,
			ownership:    ownership,
			assignment:   queue.assignment,
			window:       queue.window,
			lineage:      lineage,
			watermarks:   o.session.watermarks,
			pace:         pace,
			waits:        queue.waits,
			unused:       queue.unused,
			pendingMoves: &c.pendingMoves,
			memory:       c.memory,
			aside:        c.aside,
			skew:         c.skew,
			metrics:      c.metrics,
			confirmer:    c.confirmer,
			log:          o.log,
			owner:        o,
			source:       queue.client.source(o.partition),
			random:       random,
			bodies:       c.bodies.Open(o.mailbox.poke),
			average:      firstAverage,
			mover: mover{
				log:          o.log,
				spec:         queue.spec,
				rules:        queue.rules,
				client:       queue.client,
				pool:         c.opts.Writers,
				assignment:   queue.assignment,
				pendingMoves: &c.pendingMoves,
				metrics:      c.metrics,
				partition:    o.partition,
				random:       random,
			},
		}
		ep.mover.sink = &queueSink{mover: &ep.mover, writers: newSequences(&ep.mover)}
		if spec.Relay != nil {
			ep.useOwnConsumerSink()
		}
		return ep
	}
	queue.newSession = func(ctx context.Context) (*session, context.Context) {
		s := &session{
			log:        queue.log,
			spec:       queue.spec,
			rules:      queue.rules,
			client:     queue.client,
			ownership:  ownership,
			assignment: queue.assignment,
			window:     queue.window,
			lineage:    lineage,
			watermarks: newWatermarks(),
			pace:       pace,
			metrics:    c.metrics,
			newEpoch:   newEpoch,
			unused:     queue.unused,
			stopping:   queue.stopping,
			openings:   make(chan struct{}, maxOpenings),
			scans:      make(map[int64]*journal.Scan),
		}
		s.refreshRetries = retry.Loop{Log: queue.log, Message: "failed to refresh the topic's partitions"}
		s.committer = commit.New(commit.Options{
			Log:         queue.log,
			Topics:      c.opts.Topics,
			Topic:       spec.Topic,
			Consumer:    spec.Consumer,
			ReaderName:  ownership.readerName,
			KeepSession: ownership.holdsSession(),
			Frontier:    frontier,
			Refresh:     s.refresh,
			CheckTopic:  s.checkTopic,
			Committed:   queue.assignment.noteCommitted,
		})
		ctx, s.end = context.WithCancelCause(ctx)
		s.ended = ctx.Done()
		s.spawn, s.wait = spawner(ctx)
		s.refreshes = ondemand.New(func() { s.updateTopology(ctx) })
		s.polls = ondemand.New(func() { s.poll(ctx) })
		return s, ctx
	}
	return queue
}
