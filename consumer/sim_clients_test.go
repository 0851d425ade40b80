package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/partition"
)

// producer is a client that sends messages. No other client sends to its groups.
type producer struct {
	w      *world
	q      *simQueue
	name   string
	rnd    *rand.Rand
	groups []string
	count  int
	recent []*simMessage
}

func (p *producer) run(ctx context.Context) {
	for sleep(ctx, time.Duration(p.rnd.Int64N(int64(p.w.plan.pace)))) {
		p.q = p.w.life(p.q)
		for again := p.send(ctx, nil); again != nil && p.rnd.IntN(4) > 0 && ctx.Err() == nil; {
			again = p.send(ctx, again) // the outcome is unknown, so retry
		}
		if p.q.fifo && len(p.recent) > 0 && p.rnd.IntN(12) == 0 {
			p.send(ctx, p.recent[p.rnd.IntN(len(p.recent))])
		}
		if m := p.expiring(); m != nil {
			p.send(ctx, m)
		}
	}
}

// expiring returns an earlier message whose ID is about to expire or has just expired, or nil.
func (p *producer) expiring() *simMessage {
	for _, m := range p.recent {
		if (time.Since(m.send.from.at)-idLifetime).Abs() < nearExpiry && p.rnd.IntN(3) == 0 {
			return m
		}
	}
	return nil
}

// send sends a new message or retries an old one. It returns the message if the outcome is unknown.
func (p *producer) send(ctx context.Context, again *simMessage) *simMessage {
	p.count++
	m := &simMessage{queue: p.q, body: fmt.Sprintf("%s-%d", p.name, p.count), delay: p.q.spec.Settings.Delay}
	own := -1
	if p.q.fifo {
		m.group, m.deduplication = p.groups[p.rnd.IntN(len(p.groups))], m.body
	} else if p.rnd.IntN(6) == 0 {
		own = p.rnd.IntN(8)
		m.delay = time.Duration(own) * time.Second
	}
	if !p.q.fifo && p.rnd.IntN(3) == 0 {
		m.group = p.groups[p.rnd.IntN(len(p.groups))]
	}
	if again != nil {
		m.group, m.deduplication = again.group, again.deduplication
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(50+p.rnd.IntN(8000))*time.Millisecond)
	defer cancel()
	g := p.w.pick(p.rnd)
	if p.q.fifo {
		g = p.w.pickFor(p.q, p.rnd)
	}
	m.foreign = p.q.fifo && p.rnd.IntN(10) == 0
	verdict := g.submit(ctx, m, own, m.foreign && p.rnd.IntN(2) == 0)
	if p.q.fifo && again == nil {
		p.recent = append(p.recent, m)
	}
	if verdict == unknown {
		return m
	}
	return nil
}

// submit sends a message with its own delay in seconds, or -1, and records that. With private, a Topic API writer hides
// its ID from the server.
func (g *gateway) submit(ctx context.Context, m *simMessage, delay int, private bool) verdict {
	q := m.queue
	out := codec.Message{Body: []byte(m.body), GroupID: m.group, DeduplicationID: m.deduplication, DelaySeconds: delay}
	send := g.send
	if m.foreign {
		out.PrivateDeduplication = private
		m.otherQueue = otherQueueOf(m)
		send = g.writeAsTopicClient
	}
	m.via = g
	g.w.h.sending(m, g.name)
	verdict, err := send(ctx, q, m, &out)
	g.w.h.end(&m.send, verdict, err)
	return verdict
}

// send stores a message as the gateway's SendMessage does.
func (g *gateway) send(ctx context.Context, q *simQueue, m *simMessage, out *codec.Message) (verdict, error) {
	var results []partition.Result
	beganOutdated := q.fifo && g.outdated(q) // The send keeps its generation while it waits for another with its ID.
	write := func(records []partition.Message) []partition.Result {
		if beganOutdated || q.fifo && g.outdated(q) {
			m.outdated = true
			g.w.hits.Add(staleGeneration, 1)
		}
		results = g.pool.Write(ctx, partition.Topic{Path: q.topic, FIFO: q.fifo}, records)
		r := &results[0]
		if r.Err == nil {
			g.w.h.acknowledge(m)
			g.consumer.Wrote(q.topic, r.Partition, r.Offset)
		}
		if r.Pending != nil {
			r.Pending = g.watch(m, r.Pending)
		}
		return results
	}
	queue := g.queue(q)
	var first consumer.Written
	if q.fifo {
		first = queue.Send(ctx, []codec.Message{*out}, write)[0]
	} else {
		record, err := codec.Encode(out)
		if err != nil {
			panic(err) // the simulation sends only valid messages
		}
		r := write([]partition.Message{{Group: m.group, Record: record}})[0]
		first = consumer.Written{Partition: r.Partition, Offset: r.Offset, Err: r.Err}
	}
	switch {
	case first.Err != nil && results == nil:
		return refused, first.Err // nothing was sent
	case first.Err != nil:
		return unknown, first.Err
	}
	at := place{first.Partition, first.Offset}
	duplicate := results == nil || at != place{results[0].Partition, results[0].Offset}
	g.w.h.stored(m, at, duplicate)
	return done, nil
}

// watch passes on the outcome of a write that has outlived its request, and records it.
func (g *gateway) watch(m *simMessage, pending <-chan partition.Result) <-chan partition.Result {
	abandoned := time.Now()
	outcome := make(chan partition.Result, 1)
	go func() {
		r := <-pending
		if r.Err == nil && time.Since(abandoned) < time.Minute { // The consumer waits no longer.
			g.w.h.acknowledge(m)
		}
		outcome <- r
	}()
	return outcome
}

// receiver is a client that receives and settles.
type receiver struct {
	w        *world
	q        *simQueue
	rnd      *rand.Rand
	name     string
	attempts int
	later    []*simDelivery // settled some time later
}

func (r *receiver) run(ctx context.Context) {
	for sleep(ctx, time.Duration(r.rnd.Int64N(int64(r.w.plan.pace)))) {
		r.q = r.w.life(r.q)
		got := r.receive(ctx)
		for _, d := range got {
			if r.rnd.IntN(4) == 0 {
				r.later = append(r.later, d)
			} else {
				r.settle(ctx, d)
			}
		}
		for len(r.later) > 0 && r.rnd.IntN(3) == 0 {
			d := r.later[0]
			r.later = r.later[1:]
			r.settle(ctx, d)
		}
	}
}

func (r *receiver) receive(ctx context.Context) []*simDelivery {
	request := consumer.ReceiveRequest{
		Max:        1 + r.rnd.IntN(10),
		Visibility: time.Duration(1+r.rnd.IntN(20)) * time.Second,
	}
	if r.rnd.IntN(3) == 0 {
		request.Wait = time.Duration(1+r.rnd.IntN(5)) * time.Second
	}
	if r.q.fifo && r.rnd.IntN(4) == 0 {
		if r.attempts == 0 || r.rnd.IntN(2) == 0 {
			r.attempts++
		}
		request.AttemptID = fmt.Sprintf("%s-%d", r.name, r.attempts)
	}
	patience := 10 * time.Second
	if r.rnd.IntN(6) == 0 {
		patience = time.Duration(r.rnd.IntN(1000)) * time.Millisecond // the caller may cancel early
	}
	first := r.w.pickFor(r.q, r.rnd)
	got, err := r.receiveAt(ctx, first, request, patience)
	if err == nil {
		return got
	}
	for _, g := range r.w.alternatives(first) {
		if ctx.Err() != nil {
			break
		}
		got, err = r.receiveAt(ctx, g, request, patience)
		if err == nil {
			r.w.hits.Add(failover, 1)
			return got
		}
	}
	return nil
}

// receiveAt makes one attempt of a receive.
func (r *receiver) receiveAt(ctx context.Context, g *gateway, request consumer.ReceiveRequest, patience time.Duration) ([]*simDelivery, error) {
	call := &simReceive{queue: r.q, visibility: request.Visibility, attempt: request.AttemptID, long: request.Wait > 0, max: request.Max}
	r.w.h.receiving(call, g.name)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	got, err := g.queue(r.q).Receive(ctx, request)
	if err != nil {
		r.w.h.end(&call.request, unknown, err)
		return nil, err
	}
	r.w.responded(g, r.q)
	return r.w.h.received(call, got), nil
}

// settle applies one random action to a received message.
func (r *receiver) settle(ctx context.Context, d *simDelivery) {
	// Mostly use the gateway that delivered the message, which owns the partition.
	r.w.mu.Lock()
	var g *gateway
	for _, one := range r.w.gateways {
		if one.name == d.call.gateway {
			g = one
		}
	}
	r.w.mu.Unlock()
	if g == nil || r.rnd.IntN(6) == 0 {
		g = r.w.pick(r.rnd)
	}
	g = r.w.route(g, r.w.life(r.q))
	ctx, cancel := context.WithTimeout(ctx, time.Duration(50+r.rnd.IntN(6000))*time.Millisecond)
	defer cancel()
	if r.w.plan.pauses && r.rnd.IntN(3) == 0 {
		r.undo(ctx, g, d)
		return
	}
	switch r.rnd.IntN(8) {
	case 0: // let the lease expire
	case 1:
		visibility := time.Duration(r.rnd.IntN(3)*r.rnd.IntN(20)) * time.Second // 0 releases it
		r.w.change(ctx, g, d, visibility)
	default:
		if r.w.delete(ctx, g, d) == unknown && r.rnd.IntN(2) == 0 && ctx.Err() == nil {
			r.w.delete(ctx, r.w.pickFor(r.w.life(r.q), r.rnd), d)
		}
	}
}

func (w *world) delete(ctx context.Context, g *gateway, d *simDelivery) verdict {
	r := &request{}
	w.h.asking(func() { d.deletes = append(d.deletes, r) }, r, g.name)
	q := w.life(d.call.queue)
	err := g.queue(q).Delete(ctx, []string{d.handle})[0]
	v := w.verdict(q, d, err)
	w.h.end(r, v, err)
	return v
}

func (w *world) change(ctx context.Context, g *gateway, d *simDelivery, visibility time.Duration) {
	w.changeWith(ctx, g, d, &simChange{visibility: visibility}, consumer.VisibilityChange{Handle: d.handle, Timeout: visibility})
}

// changeWith sends a visibility change for d, and records it as c.
func (w *world) changeWith(ctx context.Context, g *gateway, d *simDelivery, c *simChange, change consumer.VisibilityChange) {
	w.h.asking(func() { d.changes = append(d.changes, c) }, &c.request, g.name)
	q := w.life(d.call.queue)
	err := g.queue(q).ChangeVisibility(ctx, []consumer.VisibilityChange{change})[0]
	w.h.end(&c.request, w.verdict(q, d, err), err)
}

// verdict returns the verdict of a request to q with the handle of d. A handle of a deleted queue must
// be rejected.
func (w *world) verdict(q *simQueue, d *simDelivery, err error) verdict {
	if q == d.call.queue {
		return outcomeOf(err)
	}
	if err == nil {
		w.h.noteForeign(fmt.Sprintf("the handle of %s was taken by a queue made later", d.message.body))
	}
	return refused
}

// moveOut moves some messages to the dead-letter queue, as a move task does.
func (w *world) moveOut(ctx context.Context, rnd *rand.Rand) {
	for sleep(ctx, time.Duration(rnd.Int64N(int64(4*w.plan.pace)))) {
		all := w.all()
		p := &simPurge{queue: all[rnd.IntN(len(all))]}
		g := w.pickFor(p.queue, rnd)
		w.h.movingOut(p, g.name)
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		_, err := startMove(ctx, g.consumer, g.queue(p.queue), consumer.TargetOf(p.queue.dead), 1+rnd.IntN(3))
		cancel()
		w.h.end(&p.request, outcomeOf(err), err)
	}
}

func outcomeOf(err error) verdict {
	switch {
	case err == nil:
		return done
	case errors.Is(err, consumer.ErrExpired), errors.Is(err, consumer.ErrHandle), errors.Is(err, consumer.ErrOtherQueue), errors.Is(err, consumer.ErrGone), errors.Is(err, consumer.ErrTooLong):
		return refused
	}
	return unknown
}

// purge empties a queue.
func (w *world) purge(ctx context.Context, q *simQueue, rnd *rand.Rand) verdict {
	return w.purgeAt(ctx, q, w.pickFor(q, rnd))
}

func (w *world) purgeAt(ctx context.Context, q *simQueue, g *gateway) verdict {
	p := &simPurge{queue: q}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	w.h.purging(p, g.name)
	err := g.queue(q).PurgeTo(ctx, nil)
	w.h.end(&p.request, outcomeOf(err), err)
	return outcomeOf(err)
}
