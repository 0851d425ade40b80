package broker

import (
	"context"
	"errors"
	"time"

	"sqsgate/consumer"
)

// backlogWait returns how long a poll that found nothing may wait for shards that are still reading their backlog. A
// short poll keeps a tenth of the time until its deadline for responding. A long poll gets 0, because it has already
// waited.
func (p *poll) backlogWait(ctx context.Context) time.Duration {
	if !p.short {
		return 0
	}

	deadline, ok := ctx.Deadline()
	if !ok {
		return watchTime
	}
	return min(watchTime, time.Until(deadline)/10*9)
}

type backlogResult struct {
	shard    int
	askAgain bool
	err      error
}

// awaitBacklogs keeps a short poll from returning empty while shards are still reading their backlog. It waits until
// they have finished or any shard has a message, and reports whether the poll should try to receive again. The requests
// that it sends take no messages, so they are safe to cancel.
func (p *poll) awaitBacklogs(ctx context.Context, ends time.Time) (askAgain bool) {
	wait := time.Until(ends)
	if p.pending == 0 || p.err != nil || wait <= 0 {
		return false
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan backlogResult, len(p.queue.Shards()))
	for shard := range p.queue.Shards() {
		if p.pending.has(shard) {
			go func() { results <- p.broker.watchBacklog(ctx, p.queue, shard, wait) }()
		}
	}

	var gone <-chan struct{}
	if p.request.Gone != nil {
		gone = p.request.Gone()
	}
	expiry := time.After(wait)

	for p.pending != 0 {
		if changed := p.polls.unwatchedOrEnlist(p); changed != 0 {
			p.empty &^= changed
			return true
		}

		select {
		case <-p.woken:
		case r := <-results:
			if errors.Is(r.err, consumer.ErrBroken) {
				p.err = r.err // The shard has messages, and cannot read them in time.
				return false
			}

			p.pending &^= 1 << r.shard
			if r.askAgain {
				p.empty &^= 1 << r.shard
				if ctx.Err() != nil {
					p.abandonBacklogs(p.pending | 1<<r.shard)
					return false
				}
				return time.Now().Before(ends)
			}
		case <-expiry:
			return false
		case <-gone:
			p.abandonBacklogs(p.pending)
			return false
		case <-p.broker.waits.Done():
			p.err = consumer.ErrUnavailable // An empty response would wrongly suggest that the queue is empty.
			return false
		}
	}
	return false
}

// abandonBacklogs tells the shards that a short poll was waiting for that its client has disconnected. They cannot
// infer that from a canceled request, because requests are also canceled when another shard has a message. It waits
// briefly for their responses, so that the shards know before the client polls again.
func (p *poll) abandonBacklogs(shards shardSet) {
	told := make(chan struct{}, len(p.queue.Shards()))
	count := 0
	for shard := range p.queue.Shards() {
		if shards.has(shard) {
			count++
			go func() {
				p.broker.watchBacklog(p.broker.waits, p.queue, shard, 0)
				told <- struct{}{}
			}()
		}
	}

	expiry := time.After(stallTime)
	for range count {
		select {
		case <-told:
		case <-expiry:
			return
		}
	}
}

// watchBacklog waits until a shard has a message or has read its backlog. An error also sets askAgain, so that the next
// receive reports the failure.
func (b *Broker) watchBacklog(ctx context.Context, q *Queue, shard int, wait time.Duration) backlogResult {
	watch := &operation{kind: opWatch, backlog: true, receive: consumer.ReceiveRequest{Wait: wait}}
	o := b.dispatchToShard(ctx, q, shard, watch)
	return backlogResult{shard: shard, askAgain: o.pending || o.err != nil, err: o.err}
}
