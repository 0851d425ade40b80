package broker

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/internal/retry"
)

const (
	// stallTime is how long a receive waits for a silent shard before it also asks the next one.
	stallTime = 100 * time.Millisecond
	// Another gateway's shard whose messages are younger than freshAge is passed over for up to passTime
	// while a local one has messages, which saves forwarding. A shard with a backlog keeps its full share.
	freshAge, passTime = time.Second, 100 * time.Millisecond
	// watchTime bounds a watch. Only a receive that finds the shard empty starts another.
	watchTime = api.MaxWaitSeconds * time.Second
	// After freeWatches consecutive watches without a message, they begin up to maxWatchGap apart.
	freeWatches = 3
	maxWatchGap = 50 * time.Millisecond
)

// poll is a receive on a sharded queue. It asks one shard at a time without waiting there, and takes the
// first response that has messages.
type poll struct {
	broker  *Broker
	queue   *Queue
	polls   *shardPolls
	request consumer.ReceiveRequest
	short   bool

	// pending shards have a receive in flight, empty ones had no message, and failed ones are not asked again.
	pending, empty, failed shardSet
	err                    error // of the first one that failed
	results                chan shardResult
	woken                  chan struct{}
	place                  *list.Element // in polls.waiting, whose lock guards it
	arrival                uint64        // its number in polls.arrivals; 0 until it has waited
}

type shardResult struct {
	shard    int
	received []consumer.Received
	err      error
	pass     time.Duration // for how long receives may prefer other shards
}

// receive runs one receive at the owner of a queue, or at the owners of its shards.
func (b *Broker) receive(ctx context.Context, q *Queue, r consumer.ReceiveRequest) (o outcome) {
	if q.sharding == nil {
		return b.dispatch(ctx, q, &operation{kind: opReceive, receive: r, longPoll: r.Wait > 0})
	}
	if r.AttemptID != "" {
		o = b.repeat(ctx, q, r)
		if o.err != nil || len(o.received) > 0 {
			return o
		}
	}
	wait := b.opts.Tracer.StartWait(ctx)
	p := &poll{
		broker: b, queue: q, polls: q.sharding.polls, request: r, short: r.Wait <= 0 || b.waits.Err() != nil,
		results: make(chan shardResult, len(q.sharding.shards)), woken: make(chan struct{}, 1),
	}
	asking, cancel := context.WithCancel(context.Background()) // A receive at a shard may outlive the request.
	o.received, o.err = p.run(ctx, asking)
	p.polls.leave(p, len(o.received) > 0)
	if p.pending == 0 {
		cancel()
	} else {
		go p.returnPending(asking, cancel)
	}
	o.trace(&wait, "consumer", opReceive.String())
	return o
}

// repeat returns what an earlier receive with the client's attempt ID has leased. Any shard may have
// that, so it fails unless all of them respond.
func (b *Broker) repeat(ctx context.Context, q *Queue, r consumer.ReceiveRequest) (found outcome) {
	r.Wait = 0
	var err error
	shards := eachShard(q, func(s *Queue) outcome { return b.dispatch(ctx, s, &operation{kind: opRepeat, receive: r}) })
	for _, o := range shards {
		err = cmp.Or(err, o.err)
		if len(found.received) == 0 {
			found.received = o.received
		} else {
			b.Consumer.Free(o.received)
		}
	}
	if len(found.received) == 0 {
		found.err = err
	}
	return found
}

// run asks the shards until one has messages, or until the poll is over and none is pending.
func (p *poll) run(ctx, asking context.Context) ([]consumer.Received, error) {
	var gone, stopping <-chan struct{}
	var expiry <-chan time.Time
	if !p.short {
		stopping = p.broker.waits.Done()
		expiry = time.After(p.request.Wait)
	}
	stall := time.NewTimer(stallTime)
	defer stall.Stop()
	const none = -1
	current := none
	expired := false
	for {
		if p.pending == 0 && (expired || p.exhausted()) {
			return nil, p.err
		}
		if current == none {
			if shard, ok := p.polls.choose(p); ok {
				current = shard
				p.pending |= 1 << shard
				stall.Reset(stallTime)
				go p.ask(asking, shard)
			} else if p.pending == 0 && p.err != nil {
				return nil, p.err
			} else if gone == nil && p.request.Gone != nil {
				gone = p.request.Gone()
			}
		}
		select {
		case r := <-p.results:
			p.pending &^= 1 << r.shard
			if r.shard == current {
				current = none
			}
			if p.take(r) {
				return r.received, r.err
			}
		case <-stall.C:
			// Two shards must not lease messages for one attempt ID, so such a receive keeps waiting.
			if current == none || p.request.AttemptID != "" {
				continue
			}
			if left := p.polls.stall(p, current); left > 0 {
				stall.Reset(left)
			} else {
				current = none
			}
		case <-p.woken:
		case <-expiry:
			expired = true
		case <-stopping:
			return nil, nil
		case <-gone:
			return nil, consumer.ErrUnavailable
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: a shard has not responded: %w", consumer.ErrUnavailable, cmp.Or(p.err, ctx.Err()))
		}
	}
}

// exhausted reports whether every shard was empty or has failed, and the poll must not wait for more.
func (p *poll) exhausted() bool {
	if p.empty|p.failed != p.polls.all() {
		return false
	}
	return p.short || p.err != nil
}

// take records the result of a shard, and reports whether it is the result of the poll.
func (p *poll) take(r shardResult) (done bool) {
	switch {
	case len(r.received) > 0, IsGone(r.err):
		return true
	case r.err == nil:
		p.empty |= 1 << r.shard
	case p.request.AttemptID != "" && retryable(r.err): // The shard may have leased messages for the ID.
		return true
	default:
		p.failed |= 1 << r.shard
		p.err = cmp.Or(p.err, r.err)
	}
	return false
}

// ask runs a receive at a shard, and watches the shard if it is empty.
func (p *poll) ask(ctx context.Context, shard int) {
	r := p.request
	r.Wait = 0
	r.Gone = nil
	o := p.broker.dispatchToShard(ctx, p.queue, shard, &operation{kind: opReceive, receive: r, longPoll: !p.short})
	if !p.short && errors.Is(o.err, consumer.ErrOverLimit) {
		o.err = nil // A long poll waits until messages are deleted.
	}
	result := shardResult{shard: shard, received: o.received, err: o.err}
	fresh := len(o.received) > 0 && time.Since(o.received[0].Written)-p.queue.Delay < freshAge
	if fresh && p.broker.Clustered() && !p.broker.Homes.Here(p.queue.Shards()[shard].key) {
		result.pass = passTime
	}
	if watch, delay := p.polls.responded(p, result); watch {
		if retry.Wait(p.broker.waits, delay, nil) {
			p.broker.dispatchToShard(p.broker.waits, p.queue, shard, &operation{kind: opWatch, receive: consumer.ReceiveRequest{Wait: watchTime}})
		}
		if p.broker.waits.Err() == nil { // At shutdown every watch ends at once, and a receive would spin.
			p.polls.unwatch(shard)
		}
	}
}

// dispatchToShard looks the queue up again, because an owner applies the settings that an operation brings.
func (b *Broker) dispatchToShard(ctx context.Context, q *Queue, shard int, op *operation) outcome {
	ctx, cancel := context.WithTimeout(ctx, b.opts.RequestTimeout+op.receive.Wait)
	defer cancel()
	q, err := b.lookupIncarnation(ctx, q.Name, q.Incarnation)
	if err != nil {
		return outcome{err: err}
	}
	return b.dispatch(ctx, q.Shards()[shard], op)
}

// returnPending passes to Return what stalled shards deliver after the poll has ended. Their receives
// are canceled only at shutdown, because only a retry recovers a FIFO group from a lost response.
func (p *poll) returnPending(ctx context.Context, cancel context.CancelFunc) {
	defer cancel()
	defer context.AfterFunc(p.broker.waits, cancel)()
	for range bits.OnesCount32(uint32(p.pending)) {
		r := <-p.results
		p.broker.Consumer.Free(r.received)
		p.broker.Return(ctx, p.queue, r.received, p.request.AttemptID != "")
	}
}
