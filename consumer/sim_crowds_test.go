package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"sqsgate/consumer"
)

const (
	// crowdMessages is the size of the group that is noisy on the standard queue, and blocked on the FIFO queue.
	crowdMessages = 300
	// crowdBatch is more than the 30 messages in flight that make a tenant noisy.
	crowdBatch = 40

	noisyTakenOver   = "take over a noisy tenant"
	blockedTakenOver = "take over a blocked group"
	bodiesAwaited    = "pass over messages without bodies"
)

// crowd stores the backlog of one group.
func (w *world) crowd(q *simQueue) {
	w.fillGroups(q, q.name+"-crowd", crowdMessages, 0, func(int) string { return "crowd" })
}

// putOff is a client that backs off from all that it receives, as if a service behind it were down.
func (r *receiver) putOff(ctx context.Context) {
	for {
		r.q = r.w.life(r.q)
		g := r.w.pickFor(r.q, r.rnd)
		got, _ := r.receiveAt(ctx, g, consumer.ReceiveRequest{Max: crowdBatch, Visibility: 20 * time.Second, Wait: time.Second}, 10*time.Second)
		for _, d := range got {
			changing, cancel := context.WithTimeout(ctx, time.Second)
			r.w.change(changing, r.w.route(g, r.w.life(r.q)), d, time.Duration(1+r.rnd.IntN(38))*time.Second)
			cancel()
		}
		if !sleep(ctx, 5*r.w.plan.pace) {
			return
		}
	}
}

func (w *world) newPutOff(q *simQueue, rnd *rand.Rand) *receiver {
	return &receiver{w: w, q: q, name: fmt.Sprint(q.name, "-backoff"), rnd: rnd}
}

// noteCrowds counts the hits of an epoch that has set messages aside.
func (w *world) noteCrowds(s *seen) {
	if s.AwaitsBodies() {
		w.hits.Add(bodiesAwaited, 1)
	}
	if s.Epoch() == 1 || s.Waiting() < crowdBatch {
		return
	}
	if s.queue.fifo {
		w.hits.Add(blockedTakenOver, 1)
	} else {
		w.hits.Add(noisyTakenOver, 1)
	}
}
