package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

const (
	auditSteps = 12
	// auditLease is the visibility timeout of an audit's receives.
	auditLease = 3 * time.Second
)

// audit checks that the three counts of a queue add up to the messages that are neither
// deleted, expired nor moved. It starts on a drained queue and takes one random step at a
// time, so that each check is at a quiet point where that number is known.
type audit struct {
	w    *world
	q    *simQueue
	rnd  *rand.Rand
	sent int
	// unfinished holds the messages by body.
	unfinished map[string]audited
}

// audited is a message that was written between from and to.
type audited struct {
	from, to time.Time
	doubtful bool // its send failed, or it may have expired under an earlier period
}

func (w *world) audit(q *simQueue, rnd *rand.Rand) {
	a := &audit{w: w, q: q, rnd: rnd, unfinished: make(map[string]audited)}
	steps := []func(){a.send, a.receive, a.purge, a.split, a.restart, a.closeIdle, a.expire, a.slowTarget}
	for range auditSteps {
		if len(a.unfinished) == 0 {
			a.send()
		}
		steps[rnd.IntN(len(steps))]()
		a.check()
		if w.t.Failed() {
			return
		}
	}
}

func (a *audit) gateway() *gateway { return a.w.gateways[0] }

// retry repeats a call that can hit a fault left over from the simulation.
func (a *audit) retry(what string, call func(context.Context) error) {
	var err error
	for range 30 {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		err = call(ctx)
		cancel()
		if err == nil {
			return
		}
		sleep(context.Background(), time.Second)
	}
	a.w.t.Errorf("seed %d: %s of %s: %v%s", a.w.seed, what, a.q.name, err, a.w.h.timeline(&simMessage{queue: a.q}))
}

// send stores messages without opening the queue.
func (a *audit) send() {
	list := make([]partition.Message, 1+a.rnd.IntN(20))
	a.w.h.note("audit: send %d", len(list))
	for i := range list {
		a.sent++
		body := fmt.Sprint("audit-", a.sent)
		m := codec.Message{Body: []byte(body), GroupID: fmt.Sprint("a", a.rnd.IntN(5)), DelaySeconds: a.rnd.IntN(2) * a.rnd.IntN(30)}
		if a.q.fifo {
			m.DeduplicationID, m.DelaySeconds = body, -1
		}
		record, err := codec.Encode(&m)
		if err != nil {
			panic(err) // the simulation sends only valid messages
		}
		list[i] = partition.Message{Group: m.GroupID, Record: record}
	}
	from := time.Now()
	for i, r := range a.gateway().pool.Write(context.Background(), partition.Topic{Path: a.q.topic, FIFO: a.q.fifo}, list) {
		a.unfinished[string(list[i].Record.Data)] = audited{from, time.Now(), r.Err != nil}
		if r.Err == nil {
			a.gateway().consumer.Wrote(a.q.topic, r.Partition, r.Offset)
		}
	}
}

// receive deletes some messages and leaves others in flight.
func (a *audit) receive() {
	a.w.h.note("audit: receive")
	a.retry("receive", func(ctx context.Context) error {
		got, err := a.gateway().queue(a.q).Receive(ctx, consumer.ReceiveRequest{Max: 10, Visibility: auditLease})
		for _, m := range got[:a.rnd.IntN(len(got)+1)] {
			body := string(m.Record.Data)
			if a.gateway().queue(a.q).Delete(ctx, []string{m.Handle})[0] == nil {
				delete(a.unfinished, body)
			} else {
				a.doubt(body)
			}
		}
		return err
	})
}

func (a *audit) doubt(body string) {
	if m, ok := a.unfinished[body]; ok {
		m.doubtful = true
		a.unfinished[body] = m
	}
}

func (a *audit) purge() {
	a.w.h.note("audit: purge")
	a.retry("purge", func(ctx context.Context) error { return a.gateway().queue(a.q).PurgeTo(ctx, nil) })
	clear(a.unfinished)
}

func (a *audit) split() {
	partitions := a.w.describe(a.q.topic)
	id := partitions[len(partitions)-1].ID
	a.w.h.note("audit: split partition %d: %v", id, a.w.split(a.q.topic, id))
	a.send()
}

func (a *audit) restart() {
	graceful := a.rnd.IntN(2) == 0
	a.w.h.note("audit: restart, gracefully: %v", graceful)
	a.w.take(0).stop(graceful)
	a.w.addGateway()
	a.retry("opening", func(ctx context.Context) error { // an overview would not open it
		_, err := a.gateway().queue(a.q).Counts(ctx)
		return err
	})
}

func (a *audit) closeIdle() {
	a.w.h.note("audit: close idle queues")
	sleep(context.Background(), auditLease)
	a.gateway().consumer.CloseIdle()
	sleep(context.Background(), time.Second)
}

// expire lowers the retention period, lets time pass with the queue open or closed, and raises
// the period again.
func (a *audit) expire() {
	period := time.Duration(10+a.rnd.IntN(20)) * time.Second
	a.retain(period)
	a.send()
	if a.rnd.IntN(2) == 0 {
		a.closeIdle()
	}
	sleep(context.Background(), period/2)
	if a.rnd.IntN(2) == 0 {
		a.send()
	}
	sleep(context.Background(), period/2)
	if a.rnd.IntN(3) > 0 { // otherwise a closed queue first learns of the expiry after the raise
		a.check()
	}
	a.retain(time.Hour)
}

// retain changes the retention period, as SetQueueAttributes does.
func (a *audit) retain(period time.Duration) {
	a.w.h.note("audit: retention %v", period)
	a.dropExpired(time.Now())
	a.w.h.retain(a.q, period)
	a.q.retention.Store(int64(period))
	a.gateway().queue(a.q)
}

// dropExpired forgets the messages that have expired at now.
func (a *audit) dropExpired(now time.Time) {
	cutoff := now.Add(-time.Duration(a.q.retention.Load()))
	for body, m := range a.unfinished {
		switch {
		case m.to.Add(clockStep).Before(cutoff):
			delete(a.unfinished, body)
		case m.from.Add(-clockStep).Before(cutoff):
			a.doubt(body)
		}
	}
}

// slowWriters delays new writers of a topic beyond the timeout of a move.
func slowWriters(path string) func(topicd.Passing) topicd.Fault {
	return delayWriters(path, 15*time.Second)
}

// delayWriters delays the opening of each write session of a topic.
func delayWriters(path string, delay time.Duration) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) topicd.Fault {
		if m, ok := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient); ok && m.GetInitRequest().GetPath() == path {
			return topicd.Fault{Delay: delay}
		}
		return topicd.Fault{}
	}
}

// slowTarget begins moves to a dead-letter queue that accepts no writer for a while.
func (a *audit) slowTarget() {
	a.retain(time.Hour) // a moving message does not expire
	a.w.h.note("audit: slow target")
	remove := a.w.control.Intercept(slowWriters(a.q.dead))
	for range a.q.spec.Settings.MaxReceiveCount + 1 { // the last receive starts the moves
		a.retry("receive", func(ctx context.Context) error {
			_, err := a.gateway().queue(a.q).Receive(ctx, consumer.ReceiveRequest{Max: 3})
			return err
		})
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	g := a.gateway()
	_, _ = startMove(ctx, g.consumer, g.queue(a.q), consumer.TargetOf(a.q.dead), 3) // the moves outlast the call
	cancel()
	a.check()
	[]func(){a.restart, a.closeIdle, a.split}[a.rnd.IntN(3)]()
	a.check()
	remove()
	sleep(context.Background(), 30*time.Second)
}

// dropMoved forgets the messages that the dead-letter queue holds.
func (a *audit) dropMoved() {
	a.retry("reading the dead letters", func(context.Context) error {
		return a.w.eachMessage(a.q.dead, nil, func(_ int64, m *ydb.Message) { delete(a.unfinished, string(m.Data)) })
	})
}

// check compares Counts and Overview, in either order, with the unfinished messages.
func (a *audit) check() {
	sleep(context.Background(), time.Second)
	c := a.gateway().consumer
	sources := []func(context.Context) (consumer.Counts, error){
		func(ctx context.Context) (consumer.Counts, error) { return c.CountsAt(ctx, a.gateway().spec(a.q), nil) },
		func(ctx context.Context) (consumer.Counts, error) {
			o := c.Overview(ctx, a.gateway().spec(a.q))
			if !o.Complete {
				return o.Counts, errors.Join(append(o.Errors, errors.New("the overview is incomplete"))...)
			}
			return o.Counts, nil
		},
	}
	for _, i := range a.rnd.Perm(len(sources)) {
		a.dropMoved()
		a.dropExpired(time.Now())
		maxCount := int64(len(a.unfinished))
		var counts consumer.Counts
		a.retry("counts", func(ctx context.Context) (err error) {
			counts, err = sources[i](ctx)
			return err
		})
		a.dropExpired(time.Now())
		a.dropMoved()
		minCount := int64(0)
		for _, m := range a.unfinished {
			if !m.doubtful {
				minCount++
			}
		}
		if n := counts.Visible + counts.InFlight + counts.Delayed; n < minCount || n > maxCount {
			a.w.t.Errorf("seed %d: %s counts %+v (overview: %v), but %d to %d messages are unfinished%s",
				a.w.seed, a.q.name, counts, i == 1, minCount, maxCount, a.w.h.timeline(&simMessage{queue: a.q}))
			return
		}
	}
}
