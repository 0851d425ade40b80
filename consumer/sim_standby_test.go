package consumer_test

import (
	"math/rand/v2"
	"slices"
)

// Without coordination, one gateway serves a queue and the others stand by. Clients find that gateway as they
// would through a load balancer: they keep to the one that last responded, and try another after a failure.

// failover is the hit of a receive that succeeded at another gateway after it had failed.
const failover = "retry a receive on another gateway"

// pickFor chooses the gateway for a request that needs the partitions of q. Some requests reach a standby.
func (w *world) pickFor(q *simQueue, rnd *rand.Rand) *gateway {
	g := w.pick(rnd)
	if w.plan.homes {
		return w.route(g, q)
	}
	stray := rnd.IntN(10) == 0
	w.mu.Lock()
	defer w.mu.Unlock()
	if active := w.active[q.name]; !stray && slices.Contains(w.gateways, active) {
		return active
	}
	return g
}

// responded records that a gateway has served a receive from q.
func (w *world) responded(g *gateway, q *simQueue) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.active[q.name] = g
}

// alternatives returns the gateways at which a client retries a request that failed at g. There are none
// with a Home, because every gateway routes to the same owner.
func (w *world) alternatives(g *gateway) []*gateway {
	if w.plan.homes {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.gateways), func(other *gateway) bool { return other == g })
}
