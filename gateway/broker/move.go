package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/retry"
)

const (
	// moveRoundTimeout bounds one batch of a move task. Messages that have begun to move continue after the timeout.
	moveRoundTimeout = time.Minute
	// moveGrace is how long a forwarded opMove may continue after its context has ended. That leaves time to detect a dead
	// connection and send a retry, which fences off the lost attempt.
	moveGrace = 3 * time.Second
)

// targetOf returns the number that identifies a destination queue in opMove. An empty destination means
// each message's source queue.
func (b *Broker) targetOf(destination string) uint64 {
	if destination == "" {
		return consumer.TargetSources
	}
	return consumer.TargetOf(b.canonical(destination))
}

// ReleaseRejected makes the messages that a move task's destination has rejected visible again in the source queue.
func (b *Broker) ReleaseRejected(ctx context.Context, source string) error {
	q, err := b.Lookup(ctx, source)
	if err != nil {
		return err
	}

	errs := q.eachShard(func(shard *Queue) error {
		return b.dispatch(ctx, shard, &operation{kind: opReleaseRejected}).err
	})
	return errors.Join(errs...)
}

// moveShards tries the shards in order until one moves a message or fails, skipping unreadable shards (ErrBroken).
// After a failure, the next call starts at the following shard, so that one shard's rejected messages cannot starve the
// others.
func (b *Broker) moveShards(ctx context.Context, q *Queue, op *operation) outcome {
	if q.sharding == nil {
		return b.moveShard(ctx, q, op)
	}
	shards := q.sharding.shards
	first := int(q.sharding.moving.Load())
	for _, s := range slices.Concat(shards[first:], shards[:first]) {
		o := b.moveShard(ctx, s, op)
		if errors.Is(o.err, consumer.ErrBroken) {
			continue // If all shards are broken, the caller's message count reports the error.
		}
		if o.err != nil {
			q.sharding.moving.Store(int64((s.spec.Shard + 1) % len(shards)))
			return o
		}
		if o.moved > 0 {
			q.sharding.moving.Store(int64(s.spec.Shard))
			return o
		}
	}
	return outcome{}
}

// moveShard moves messages out of one shard. If the request is forwarded and ctx ends, it waits up to moveGrace longer
// for the response, so that no request is still in flight when the move task ends.
func (b *Broker) moveShard(ctx context.Context, q *Queue, op *operation) outcome {
	if err := ctx.Err(); err != nil {
		return outcome{err: fmt.Errorf("%w: %w", consumer.ErrUnavailable, err)}
	}
	own := *op
	own.offsets = offsetsOf(q, op.offsets)
	if len(own.offsets) == 0 {
		return outcome{}
	}

	if !b.Clustered() || b.Homes.Here(q.key) {
		return b.dispatch(ctx, q, &own)
	}
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		retry.Wait(extended, moveGrace, nil)
		cancel()
	})
	defer stop()
	defer b.noteMoves(q)
	return b.dispatch(extended, q, &own)
}

// noteMoves keeps this gateway's counts current after it has asked for messages to be moved out of a shard. If another
// gateway has written them, their offsets are unknown here, so the next counts must not reuse cached ones.
func (b *Broker) noteMoves(source *Queue) {
	if b.Clustered() && !b.Homes.Here(source.key) {
		b.recent.miss(time.Now())
	}
}
