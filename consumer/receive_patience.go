package consumer

import (
	"slices"
	"sync/atomic"
)

// waitScope says what short polls wait for.
type waitScope int32

const (
	// waitForAll lasts until a short poll has waited in vain.
	waitForAll waitScope = iota
	// waitOnTrial is the same, but a poll has begun to wait since the last delivery.
	waitOnTrial
	// waitForBodies leaves out the messages that are not loaded. Those that lack only their bodies are known to be deliverable.
	waitForBodies
	// waitForNothing follows a poll that has waited for those in vain too.
	waitForNothing
)

// patience remembers whether waiting helps the short polls of a queue. A backlog that is blocked or delayed looks like any
// other until it is read, and each poll would hold its worker for that long. So once a poll has waited in vain, later ones
// do not wait until the queue delivers a message again. A script that drains the queue never waits in vain before its end.
type patience struct{ scope atomic.Int32 }

func (p *patience) current() waitScope { return waitScope(p.scope.Load()) }

// begin notes that a poll is about to wait, and returns what for.
func (p *patience) begin() waitScope {
	p.scope.CompareAndSwap(int32(waitForAll), int32(waitOnTrial))
	return p.current()
}

// delivered notes that a receive has got messages.
func (p *patience) delivered() {
	if p.current() != waitForAll {
		p.scope.Store(int32(waitForAll))
	}
}

// waitedInVain notes that a poll has ended its wait without a message. That says nothing if another receive has got some meanwhile.
func (p *patience) waitedInVain(owners []*owner) {
	next := waitForBodies
	if slices.ContainsFunc(owners, func(o *owner) bool { return o.status().awaitsBodies }) {
		next = waitForNothing
	}

	if scope := p.current(); scope != waitForAll && scope < next {
		p.scope.CompareAndSwap(int32(scope), int32(next))
	}
}

// AbandonBacklog reports that a short poll has waited in vain with WatchBacklog, or that its client has left. Short
// polls then do not wait for the backlog until a message is delivered.
func (q *Queue) AbandonBacklog() { q.patience.waitedInVain(q.assignment.serving()) }

// clientLeft reports whether Gone has signaled that the client has left.
func (r *ReceiveRequest) clientLeft() bool {
	if r.Gone == nil {
		return false
	}

	select {
	case <-r.Gone():
		return true
	default:
		return false
	}
}
