package broker

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/internal/retry"
)

const (
	// stallTime is how long a liveness probe may take, or a receive may be overdue, before its shard is skipped as unresponsive.
	stallTime = 100 * time.Millisecond
	// A shard that has responded within trustTime needs no liveness probe.
	trustTime = 5 * time.Millisecond
	// To save forwarding, receives prefer local shards. A remote shard that returns messages younger than freshAge has no
	// backlog, so for the next passTime it is used only if the other shards are empty.
	freshAge, passTime = time.Second, 100 * time.Millisecond
	// watchTime limits a watch, the request that waits for an empty shard to get messages. Only a receive that
	// finds the shard empty starts a new watch.
	watchTime = api.MaxWaitSeconds * time.Second
	// If a shard is waited on more than freeWatches times in a row without delivering a message, further waits back off by
	// up to maxWatchGap.
	freeWatches = 3
	maxWatchGap = 50 * time.Millisecond
	// brokenTime is the pause before a shard that has failed with consumer.ErrBroken is asked again.
	brokenTime = time.Second
)

// poll is a receive on a sharded queue. It tries one shard at a time, with no wait time. A request to a shard cannot be
// abandoned, because it may already have made messages invisible. To avoid getting stuck on a dead shard, the poll
// sends a liveness probe first.
type poll struct {
	broker  *Broker
	queue   *Queue
	polls   *shardPolls
	request consumer.ReceiveRequest
	short   bool

	// These sets record each shard's response: no messages (empty), consumer.ErrBroken (both empty and broken), or another
	// error (failed). A failed shard is not tried again.
	empty, broken, failed shardSet
	pending               shardSet // the empty shards that were still reading a backlog
	err                   error    // error of the first shard that failed
	woken                 chan struct{}
	place                 *list.Element // in polls.waiting, whose lock guards it
	arrival               uint64        // the poll's number in polls.arrivals, which orders polls.waiting
}

// receive runs one receive at the gateways that own the queue or its shards.
func (b *Broker) receive(ctx context.Context, q *Queue, r consumer.ReceiveRequest) (o outcome) {
	if q.sharding == nil {
		if r.Wait <= 0 && r.Gone != nil && !b.Homes.Here(q.key) {
			defer b.reportDeparture(q, r.Gone())()
		}
		return b.dispatch(ctx, q, &operation{kind: opReceive, receive: r, longPoll: r.Wait > 0})
	}

	arrival := q.sharding.polls.arrivals.Add(1)
	if r.AttemptID != "" {
		o = b.repeat(ctx, q, r)
		if o.err != nil || len(o.received) > 0 {
			return o
		}
	}
	wait := b.opts.Tracer.StartWait(ctx)
	p := &poll{
		broker: b, queue: q, polls: q.sharding.polls, request: r, short: r.Wait <= 0 || b.waits.Err() != nil,
		woken: make(chan struct{}, 1), arrival: arrival,
	}
	o = p.run(ctx)
	p.polls.leave(p, len(o.received) > 0)
	o.trace(&wait, "consumer", opReceive.String())
	return o
}

// repeat returns the messages of an earlier receive with the same ReceiveRequestAttemptId. Any shard may have them, so
// it asks all shards. If it finds none, it reports any shard's error other than ErrBroken.
func (b *Broker) repeat(ctx context.Context, q *Queue, r consumer.ReceiveRequest) (found outcome) {
	r.Wait = 0
	var err error
	shards := q.eachShard(func(s *Queue) outcome { return b.dispatch(ctx, s, &operation{kind: opRepeat, receive: r}) })
	for _, o := range shards {
		if !errors.Is(o.err, consumer.ErrBroken) {
			err = cmp.Or(err, o.err)
		}
		if len(found.received) == 0 {
			found.received = o.received
		} else {
			b.Consumer.Free(o.received)
			b.Return(ctx, q, o.received, false)
		}
	}
	if len(found.received) == 0 {
		found.err = err
	}
	return found
}

// run asks the shards until one has messages or the poll is over.
func (p *poll) run(ctx context.Context) outcome {
	// The whole poll is traced as one wait, so the calls to the shards get a context without the trace.
	asking, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()

	ends := time.Now().Add(p.request.Wait)
	backlogEnds := time.Now().Add(p.backlogWait(ctx))
	for !p.exhausted() || p.awaitBacklogs(asking, backlogEnds) {
		if ctx.Err() != nil {
			return outcome{err: fmt.Errorf("%w: a shard has not responded: %w", consumer.ErrUnavailable, cmp.Or(p.err, ctx.Err()))}
		}
		if !p.short && p.broker.waits.Err() != nil {
			return outcome{}
		}
		if !p.short && !time.Now().Before(ends) {
			if p.empty != 0 || p.polls.anyWatched() {
				break
			}
			p.short = true // No shard has responded yet, so the queue is not known to be empty.
		}

		shard, ok := p.polls.choose(p)
		switch {
		case !ok && p.err != nil:
			return outcome{err: p.err}
		case !ok:
			if left := p.await(ctx, ends); left {
				return outcome{err: consumer.ErrUnavailable}
			}
		case p.polls.trust(shard) || p.probe(shard):
			if o := p.ask(asking, shard); p.take(shard, &o) {
				return o
			}
		}
	}
	return outcome{err: p.err}
}

// await waits until a shard may be worth asking or the poll may be over. It reports whether the client
// has disconnected.
func (p *poll) await(ctx context.Context, ends time.Time) (left bool) {
	var gone, stopping <-chan struct{}
	var expiry <-chan time.Time
	if p.request.Gone != nil {
		gone = p.request.Gone()
	}
	if !p.short {
		stopping = p.broker.waits.Done()
		expiry = time.After(time.Until(ends))
	}
	select {
	case <-gone:
		return true
	case <-p.woken:
	case <-expiry:
	case <-stopping:
	case <-ctx.Done():
	}
	return false
}

// exhausted reports whether every shard was empty or has failed, and the poll must not wait for more.
func (p *poll) exhausted() bool {
	if p.empty|p.failed != p.polls.all() {
		return false
	}
	return p.short || p.err != nil
}

// take records a shard's response, and reports whether the poll should end with that response.
func (p *poll) take(shard int, o *outcome) (done bool) {
	p.pending &^= 1 << shard
	if o.pending {
		p.pending |= 1 << shard
	}

	switch {
	case len(o.received) > 0, IsGone(o.err):
		return true
	case o.err == nil:
		p.empty |= 1 << shard
		p.broken &^= 1 << shard
	case errors.Is(o.err, consumer.ErrBroken):
		p.empty |= 1 << shard
		p.broken |= 1 << shard
		return p.broken == p.polls.all()
	case p.request.AttemptID != "" && retryable(o.err): // The shard may have delivered messages for this attempt ID.
		return true
	default:
		p.failed |= 1 << shard
		p.err = cmp.Or(p.err, o.err)
	}
	return false
}

// probe sends a shard a request that takes no messages, and reports whether it responds within stallTime. An error
// counts as a response, because the following receive will report it. After a timeout, receives avoid the shard until
// the request ends.
func (p *poll) probe(shard int) bool {
	responded := make(chan struct{})
	p.polls.beginProbe(shard)
	began := time.Now()
	go func() {
		o := p.broker.dispatchToShard(p.broker.waits, p.queue, shard, &operation{kind: opWatch})
		p.polls.probed(shard, o.err == nil, time.Since(began))
		close(responded)
	}()
	select {
	case <-responded:
		return true
	case <-time.After(stallTime):
		return false
	}
}

// ask receives from one shard. If the shard is empty, it starts a goroutine that waits for the shard's next message.
func (p *poll) ask(ctx context.Context, shard int) outcome {
	r := p.request
	r.Wait = 0
	r.Gone = nil
	receive := p.polls.beginReceive(shard)
	o := p.broker.dispatchToShard(ctx, p.queue, shard, &operation{kind: opReceive, receive: r, longPoll: !p.short})
	if !p.short && errors.Is(o.err, consumer.ErrOverLimit) {
		o.err = nil // At the in-flight limit, a long poll waits for deletes instead of failing.
	}
	var pass time.Duration
	fresh := len(o.received) > 0 && p.broker.Clock.Server().Sub(o.received[0].Written)-p.queue.Delay < freshAge
	if fresh && p.broker.Clustered() && !p.broker.Homes.Here(p.queue.Shards()[shard].key) {
		pass = passTime
	}
	if watch, delay := p.polls.asked(shard, receive, &o, pass); watch {
		go p.broker.watch(p.queue, shard, delay)
	}
	return o
}

// watch sleeps for the given delay, waits until a shard has messages, and then wakes a waiting receive.
func (b *Broker) watch(q *Queue, shard int, delay time.Duration) {
	if !retry.Wait(b.waits, delay, nil) {
		return
	}
	o := b.dispatchToShard(b.waits, q, shard, &operation{kind: opWatch, receive: consumer.ReceiveRequest{Wait: watchTime}})
	if errors.Is(o.err, consumer.ErrBroken) {
		retry.Wait(b.waits, brokenTime, nil)
	}
	if b.waits.Err() == nil { // At shutdown every watch ends at once, so waking a receive would cause a busy loop.
		q.sharding.polls.unwatch(shard, o.err == nil)
	}
}

// dispatchToShard runs an operation at the gateway that owns a shard. It looks the queue up again first, because q may
// be stale and the operation would apply its old settings to the consumer.
func (b *Broker) dispatchToShard(ctx context.Context, q *Queue, shard int, op *operation) outcome {
	ctx, cancel := context.WithTimeout(ctx, b.opts.RequestTimeout+op.receive.Wait)
	defer cancel()
	q, err := b.lookupIncarnation(ctx, q.Name, q.Incarnation)
	if err != nil {
		return outcome{err: err}
	}
	return b.dispatch(ctx, q.Shards()[shard], op)
}
