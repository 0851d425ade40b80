package homes

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/retry"
	"sqsgate/members"
	"sqsgate/peers"
)

// Request is one request to the shared consumer of a queue, wherever it is served. An error of Here
// or Answer that is an ErrAgain or ErrElsewhere makes Do repeat it.
type Request struct {
	Queue string // consumer.Spec.Key
	Name  string // of the operation, for metrics
	// Here carries it out in this process.
	Here func(ctx context.Context) error
	// Encode makes the bytes for another gateway, which passes them on to the home if relayed.
	Encode func(relayed bool) ([]byte, error)
	// Answer takes the answer of another gateway.
	Answer func(answer []byte) error
	// Lost is told when another gateway may have carried it out, and has not answered; may be nil.
	Lost func()
	// Late takes an answer that comes when no caller waits for it any more; nil = it is of no
	// importance.
	Late func(answer []byte)
}

// Do carries a request out at the home of its queue. While there is none, or it moves, or cannot
// be reached, it waits and tries again until ctx ends; the error is then consumer.ErrUnavailable.
func (h *Homes) Do(ctx context.Context, r *Request) error {
	failed := 0 // attempts in a row to reach the present home
	var lastHome members.ID
	for attempt := 0; ; attempt++ {
		changed := h.cluster.Changed()
		home, here, ok := h.cluster.Home(r.Queue)
		if home.ID != lastHome {
			lastHome, failed = home.ID, 0
		}
		var err error
		switch {
		case !ok:
			err = errNoHome
		case here:
			err = r.Here(ctx)
		case home.Peer == "" || h.Standalone():
			err = errors.Join(errNoHome, h.cluster.Ready())
		default:
			err = h.send(ctx, r, home, failed >= relayAfter || h.cutOff(home))
		}
		switch {
		case err == nil:
			return nil
		case errors.Is(err, errNoHome), errors.Is(err, ErrElsewhere), errors.Is(err, ErrAgain), errors.Is(err, peers.ErrUnanswered):
			failed = 0
		case unreached(err):
			if failed++; failed > 1 {
				h.cluster.Suspect(home.ID)
			}
		default:
			return err
		}
		pauses := retry.Pauses{First: retryFirst, Last: retryLast}
		if !retry.Wait(ctx, pauses.After(attempt), changed) {
			return fmt.Errorf("%w: %w", consumer.ErrUnavailable, errors.Join(ctx.Err(), err))
		}
		h.metrics.repeated.Inc()
	}
}

var (
	// errNoHome: no member is known.
	errNoHome = errors.New("no gateway is known that serves the queue")
	// ErrAgain means that the queue was moving, or could not be served just now; repeating the
	// request does no harm.
	ErrAgain = errors.New("the queue is not served at present")
	// ErrElsewhere is the answer of a gateway that is not the home of the queue.
	ErrElsewhere = errors.New("the gateway is not the home of the queue")
)

// send sends a request to its home, or to another member that passes it on.
func (h *Homes) send(ctx context.Context, r *Request, home members.Member, relayed bool) error {
	to := home
	if relayed {
		to, relayed = h.relay(home)
	}
	data, err := r.Encode(relayed)
	if err != nil {
		return err
	}
	flying, end := h.begin(ctx, to.ID)
	defer end()
	began := time.Now()
	answer, err := h.conns.Do(flying, to.Peer, data, r.Late)
	h.metrics.note(r.Name, err, time.Since(began))
	if err != nil {
		if !unreached(err) && r.Lost != nil {
			r.Lost()
		}
		return err
	}
	return r.Answer(answer)
}

// cutOff reports whether a member was out of reach when it was tried last, though there may be a process
// at its address.
func (h *Homes) cutOff(m members.Member) bool {
	err := h.conns.Trouble(m.Peer)
	return err != nil && !errors.Is(err, syscall.ECONNREFUSED)
}

// relay is a member beside the home that may reach it; false = there is none.
func (h *Homes) relay(home members.Member) (members.Member, bool) {
	all, self := h.cluster.Members()
	for _, m := range all {
		if m.ID != home.ID && m.ID != self && h.conns.Trouble(m.Peer) == nil {
			return m, true
		}
	}
	return home, false
}
