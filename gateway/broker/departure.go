package broker

import (
	"context"
	"time"
)

// reportDeparture notifies the gateway that owns the queue if the client of a forwarded short poll disconnects. The
// poll is not canceled, because its response may carry messages that must be made visible again. Call stop when the
// poll ends.
func (b *Broker) reportDeparture(q *Queue, gone <-chan struct{}) (stop func()) {
	responded := make(chan struct{})
	timer := time.AfterFunc(stallTime, func() { // Most polls end sooner, and need no goroutine.
		select {
		case <-responded:
		case <-gone:
			ctx, cancel := context.WithTimeout(b.waits, b.opts.RequestTimeout)
			defer cancel()
			b.dispatch(ctx, q, &operation{kind: opWatch, backlog: true})
		}
	})

	return func() {
		timer.Stop()
		close(responded)
	}
}
