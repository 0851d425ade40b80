package broker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
)

// A forwarded request that got no response may still be on its way to the gateway that owns the queue. It must not take
// effect after its retry, because the client has moved on by then. Each attempt therefore carries a fencing token,
// called a stamp (ADR 16). The owning gateway rejects the attempt if either of two numbers in the stamp is outdated.
//
// The sender raises the generation whenever it loses a response. An old generation means that a retry may have run here.
//
// The owning gateway picks a new term whenever gateways join or leave. An old term means that a retry may have run elsewhere.

// errStale rejects an attempt whose fencing token (stamp) is outdated. A sender that is still waiting retries with
// a new stamp.
var errStale = fmt.Errorf("%w: the attempt is older than a retry or a membership change", consumer.ErrMoved)

// maxStampPeers limits how many other gateways a gateway keeps fencing state for.
const maxStampPeers = 1024

// randomID returns a number that is not 0 and that no other call in any process returns.
func randomID() uint64 { return rand.Uint64() | 1 }

// stamper creates the stamps (fencing tokens) for the attempts that this gateway forwards.
type stamper struct {
	sender     uint64
	operations atomic.Uint64
	generation atomic.Uint64

	mu    sync.RWMutex
	terms map[string]uint64 // by the name of the owner
}

// first returns a fencing token with a new operation ID. The caller fills in Generation and Term.
func (s *stamper) first() forward.Stamp {
	return forward.Stamp{Sender: s.sender, Operation: s.operations.Add(1)}
}

// revoke advances the generation counter, so that later fencing tokens supersede the tokens of the given
// generation.
func (s *stamper) revoke(generation uint64) { s.generation.CompareAndSwap(generation, generation+1) }

// term returns the last known term of another gateway, or 0.
func (s *stamper) term(owner string) uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.terms[owner]
}

func (s *stamper) setTerm(owner string, term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.terms == nil || len(s.terms) >= maxStampPeers {
		s.terms = make(map[string]uint64)
	}
	s.terms[owner] = term
}

// stamp returns the fencing token for the next attempt.
func (a *attempt) stamp() *forward.Stamp {
	stamps := &a.broker.stamps
	if a.stamped.Sender == 0 {
		a.stamped = stamps.first()
	}
	a.stamped.Generation = stamps.generation.Load()
	a.stamped.Term = a.term
	if a.term == 0 {
		a.stamped.Term = stamps.term(a.broker.Homes.Home(a.queue.key))
	}
	a.term = 0
	return new(a.stamped)
}

// revoke fences off the last attempt: the receiving gateway will reject it once a newer request from this gateway has arrived.
func (a *attempt) revoke() {
	if a.stamped.Sender != 0 {
		a.broker.stamps.revoke(a.stamped.Generation)
	}
}

// learnTerm records the term that came with a rejection, for use in the retry and in later operations. The
// retry keeps its own copy, because a relayed request may reach a different gateway than the one that the epoch is
// cached under.
func (a *attempt) learnTerm(term uint64) {
	a.term = term
	a.broker.stamps.setTerm(a.broker.Homes.Home(a.queue.key), term)
}

// admissions decides by their fencing tokens which forwarded attempts may run at this gateway. The zero value is
// ready to use.
type admissions struct {
	mu          sync.Mutex
	view        <-chan struct{} // identifies the membership view in which term was chosen
	term        uint64
	generations map[uint64]uint64 // each sender's highest fencing generation in the current term
	running     map[operationID]*runningAttempt
}

type operationID struct{ sender, operation uint64 }

type runningAttempt struct {
	interrupt func() // may be nil
	done      chan struct{}
}

// begin registers a forwarded attempt as running, and returns the current term. It fails if the fencing token
// is stale. If an earlier attempt of the same operation is still running, it returns that attempt and registers
// nothing. The channel identifies the cluster membership, and a different channel starts a new epoch.
func (a *admissions) begin(stamp *forward.Stamp, view <-chan struct{}, own *runningAttempt) (earlier *runningAttempt, term uint64, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.term == 0 || a.view != view || len(a.generations) > maxStampPeers {
		a.view = view
		a.term = randomID()
		a.generations = make(map[uint64]uint64)
	}
	if stamp.Term != a.term || stamp.Generation < a.generations[stamp.Sender] {
		return nil, a.term, errStale
	}
	a.generations[stamp.Sender] = stamp.Generation
	id := operationID{stamp.Sender, stamp.Operation}
	if earlier := a.running[id]; earlier != nil {
		return earlier, a.term, nil
	}
	if a.running == nil {
		a.running = make(map[operationID]*runningAttempt)
	}
	a.running[id] = own
	return nil, a.term, nil
}

// end unregisters a running attempt, and wakes any retry that waits for it.
func (a *admissions) end(stamp *forward.Stamp) {
	a.mu.Lock()
	defer a.mu.Unlock()
	id := operationID{stamp.Sender, stamp.Operation}
	close(a.running[id].done)
	delete(a.running, id)
}

// admit keeps the attempts of a forwarded operation from running concurrently: it waits for an earlier attempt to end,
// and registers this one. On success, the caller must call admissions.end. The optional callback lets a later retry
// cancel this attempt.
func (b *Broker) admit(ctx context.Context, stamp *forward.Stamp, interrupt func()) outcome {
	own := &runningAttempt{interrupt: interrupt, done: make(chan struct{})}
	for {
		earlier, term, err := b.admissions.begin(stamp, b.Homes.Changed(), own)
		if err != nil {
			return outcome{err: err, term: term}
		}
		if earlier == nil {
			return outcome{}
		}
		if earlier.interrupt != nil {
			earlier.interrupt()
		}
		select {
		case <-earlier.done:
		case <-ctx.Done():
			return outcome{err: fmt.Errorf("%w: an earlier attempt is still running", consumer.ErrUnavailable)}
		}
	}
}

// performStamped runs a forwarded attempt, unless its fencing token is stale.
func (b *Broker) performStamped(ctx context.Context, q *Queue, op *operation) outcome {
	var interrupt context.CancelFunc
	if op.receive.Wait > 0 { // Only a long poll is interrupted. Other attempts end as fast as a retry would.
		ctx, interrupt = context.WithCancel(ctx)
		defer interrupt()
	}
	if rejected := b.admit(ctx, op.stamp, interrupt); rejected.err != nil {
		return rejected
	}
	defer b.admissions.end(op.stamp)
	return b.run(ctx, q, op)
}
