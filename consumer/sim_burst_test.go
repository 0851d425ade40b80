package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"sqsgate/consumer/journal"
)

// burstClients is how many clients a burst starts within two round trips.
const burstClients = 12

// burst makes appends overlap, which the other clients are too slow for. Most bursts lose an append in
// their middle: the server rejects it and stores later ones, ends the session, or withholds its
// acknowledgements.
func (f *faults) burst(ctx context.Context) {
	w := f.w
	q := w.queues[f.rnd.IntN(len(w.queues))]
	path := journal.Path(stateRoot, q.name, shared, q.spec.Incarnation)
	f.bursts++
	w.h.note("burst on %s", q.name)
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if f.rnd.IntN(4) == 0 { // the requests of producers overlap too
		f.later(5*time.Second, "reject a write to "+q.topic, true, w.control.RejectWrite(q.topic))
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	for i := range burstClients {
		name := fmt.Sprintf("%s-b%d-%d", q.name, f.bursts, i)
		rnd := rand.New(rand.NewPCG(f.rnd.Uint64(), 0)) //nolint:gosec // not for security
		clients.Go(func() {
			(&producer{w: w, q: q, name: name, rnd: rnd, groups: []string{name}}).send(ctx, nil)
			r := &receiver{w: w, q: q, name: name, rnd: rnd}
			for n := 0; n < 3 && sleep(ctx, time.Duration(rnd.Int64N(int64(2*w.plan.latency)))); n++ {
				for _, d := range r.receive(ctx) {
					r.settle(ctx, d)
				}
			}
		})
	}
	sleep(ctx, time.Duration(f.rnd.Int64N(int64(6*w.plan.latency))))
	switch f.rnd.IntN(5) {
	case 0, 1:
		f.later(5*time.Second, "reject a write to "+path, true, w.control.RejectWrite(path))
	case 2:
		w.kill(path)
	case 3:
		f.later(time.Second, "hold acks of "+path, true, w.control.HoldAcks(path))
	}
}
