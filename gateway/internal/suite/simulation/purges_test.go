package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"sqsgate/internal/testing/teststack"
)

// purger fills every shard of a queue and purges it. A purge that succeeds removes every message that was
// acknowledged before it. No purge removes a message that is sent after its response.
type purger struct {
	w      *simulation
	q      simulated
	rnd    *rand.Rand
	purged map[string]bool // by body
	// retried has the message IDs of the FIFO sends that took long enough for a retry inside the gateways, by body.
	retried map[string]string
	// cooling is until when a purge may be rejected, because an earlier one has begun its cooldown.
	cooling time.Time
}

func (w *simulation) newPurger(q simulated, rnd *rand.Rand) *purger {
	return &purger{w: w, q: q, rnd: rnd, purged: make(map[string]bool), retried: make(map[string]string)}
}

func (p *purger) call(action string, params object) (object, verdict) {
	var a ask
	params["QueueUrl"] = p.q.url
	response := p.w.call(context.Background(), p.rnd, &a, action, params)
	return response, a.verdict
}

// send reports whether a message was acknowledged. On a FIFO queue, id is its deduplication ID.
func (p *purger) send(shard int, body, id string) bool {
	in := object{"QueueUrl": p.q.url, "MessageBody": body, "MessageGroupId": teststack.GroupInShard(shard, p.q.shards)}
	if p.q.fifo {
		in["MessageDeduplicationId"] = id
	}
	var a ask
	response := p.w.call(context.Background(), p.rnd, &a, "SendMessage", in)
	if p.q.fifo && !p.w.graceful && a.verdict == done && !a.prompt() {
		p.retried[body] = teststack.Text(response["MessageId"])
	}
	return a.verdict == done
}

// isLateCopy reports whether a message is another copy than the one that a retried send was acknowledged with.
func (p *purger) isLateCopy(body, messageID string) bool {
	acknowledged, retried := p.retried[body]
	return retried && messageID != acknowledged
}

func (p *purger) work(ctx context.Context) {
	for round := 0; teststack.Sleep(ctx, time.Duration(p.rnd.IntN(15_000))*time.Millisecond); round++ {
		name := func(stage string, shard int) string { return fmt.Sprint(stage, round, "-", shard) }
		acknowledged := make([]bool, p.q.shards)
		for s := range p.q.shards {
			acknowledged[s] = p.send(s, name("before", s), name("before", s))
		}
		p.call("ReceiveMessage", object{"VisibilityTimeout": 1})
		purged := p.purge()
		missing := make(map[string]bool)
		for s := range p.q.shards {
			id := name("after", s)
			if purged && acknowledged[s] {
				p.purged[name("before", s)] = true
				id = name("before", s) // the purge has cleared this ID
			}
			if p.send(s, name("after", s), id) {
				missing[name("after", s)] = true
			}
		}
		for tries := 0; len(missing) > 0 && tries < 60; tries++ {
			for _, body := range p.take() {
				delete(missing, body)
			}
		}
		if len(missing) > 0 {
			p.w.T.Errorf("%v, which followed a purge of %s, are lost%s", missing, p.q.name, p.w.h.story())
		}
	}
}

// purge reports whether a purge has succeeded.
func (p *purger) purge() bool {
	began := time.Now()
	_, v := p.call("PurgeQueue", object{})
	p.w.h.note("the purge of %s: %s", p.q.name, v)
	switch {
	case v != rejected:
		p.cooling = time.Now().Add(time.Minute + simOverdue)
	case p.w.NoCooldown || began.After(p.cooling):
		p.w.T.Errorf("a purge of %s was rejected outside of a cooldown%s", p.q.name, p.w.h.story())
	}
	if v == done {
		p.w.hit(p.q.describe("purge"), 1)
	}
	return v == done
}

// take receives and deletes messages.
func (p *purger) take() (bodies []string) {
	response, _ := p.call("ReceiveMessage", object{"MaxNumberOfMessages": 10, "WaitTimeSeconds": 2, "VisibilityTimeout": 10})
	for _, got := range teststack.MessagesOf(response) {
		body := teststack.Text(got["Body"])
		if p.purged[body] && !stalledAcrossPurge.covers(p.isLateCopy(body, teststack.Text(got["MessageId"]))) {
			p.w.T.Errorf("%s was received after the purge of %s%s", body, p.q.name, p.w.h.story())
		}
		p.call("DeleteMessage", object{"ReceiptHandle": got["ReceiptHandle"]})
		bodies = append(bodies, body)
	}
	return bodies
}

// drain deletes the messages that are left. The faults must have ended, and their leases too.
func (p *purger) drain() {
	for quiet := 0; quiet < 3; quiet++ {
		if len(p.take()) > 0 {
			quiet = 0
		}
	}
}
