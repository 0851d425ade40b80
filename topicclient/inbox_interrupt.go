package topicclient

import (
	"context"
	"errors"
	"time"
)

// firstPatience is how long a call of a handler may take before it is interrupted for a handover or a new session.
const firstPatience = 10 * time.Minute

var errInterrupted = errors.New("the handler has taken too long, and holds up other partitions")

// allowInterrupt lets interruptHanging end the context of a claim's handler.
func (in *inbox) allowInterrupt(c claim, cancel context.CancelCauseFunc) {
	in.mu.Lock()
	defer in.mu.Unlock()
	c.interrupt = cancel
	if c.stopping || in.restarting {
		in.wakeSession.send()
	}
}

// interruptHanging ends the contexts of the handlers that a handover or a new session has to wait for, once they are too
// old, and returns when to call it again. Both waits hold up other partitions. They still last until the handler returns,
// so that a partition never has two. The patience doubles each time, so that a handler that is merely slow finishes.
func (in *inbox) interruptHanging() (wait time.Duration) {
	in.mu.Lock()
	defer in.mu.Unlock()
	wait = 24 * time.Hour
	patience := in.patience
	for _, a := range in.assigned {
		if a.interrupt == nil || (!a.stopping && !in.restarting) {
			continue
		}
		if left := patience - time.Since(a.claimedAt); left > 0 {
			wait = min(wait, left)
			continue
		}
		a.interrupt(errInterrupted)
		a.interrupt = nil
		in.patience = 2 * patience
	}
	return wait
}
