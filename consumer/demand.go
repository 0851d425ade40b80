package consumer

import (
	"sync/atomic"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/clock"
)

// demandTime is how long after its last request for messages a queue keeps its full share of the body cache.
const demandTime = 30 * time.Second

// demand records whether anything takes messages from a queue. Message counts and sends open a queue too, but need no
// message bodies.
type demand struct {
	last atomic.Int64 // monotonic ns; 0 = never
}

// showsDemand reports whether the input of a call counts as demand. An operator's delete takes no messages, and neither
// does a call that only proves the partition's ownership.
func showsDemand(in lease.Input) bool { return in.Kind != lease.Discard && in.Kind != lease.Tick }

func (d *demand) note() { d.last.Store(clock.Steady(time.Now())) }

func (d *demand) isRecent() bool {
	last := d.last.Load()
	return last != 0 && time.Since(clock.FromSteady(last)) < demandTime
}

// needsNoBodies reports whether the partition can do without message bodies, because it has no receivers, moves or SNS
// deliveries. Any goroutine may call it.
func (o *owner) needsNoBodies() bool {
	env := o.env
	return !env.demand.isRecent() && !env.spec.keptOpen() && !env.waits.waiting() && !o.status().busy
}
