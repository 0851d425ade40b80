package homes

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"sqsgate/cluster/members"
	"sqsgate/cluster/peers"
	"sqsgate/consumer"
	"sqsgate/internal/retry"
)

// Request is a request to the gateway that owns a queue. Do retries it
// if Here or Response returns ErrAgain or ErrElsewhere.
type Request struct {
	Queue string // consumer.Spec.Key
	Name  string // of the operation, for metrics
	// Here runs the request in this process.
	Here func(ctx context.Context) error
	// Encode encodes the request for another gateway. If relayed, that gateway relays it to the owner.
	Encode func(relayed bool) ([]byte, error)
	// Response handles the response of another gateway.
	Response func(response []byte) error
	// Lost is called if another gateway may have run the request but did not respond. It may be nil.
	Lost func()
	// Late handles a response that arrives after the caller has stopped waiting. If it is nil, such
	// responses are dropped.
	Late func(response []byte)
}

// Do runs a request at the queue owner. While the owner is unknown, changing or unreachable, it
// retries with backoff until ctx ends, and then returns consumer.ErrUnavailable.
func (h *Homes) Do(ctx context.Context, r *Request) error {
	failed := 0 // consecutive failures to reach the current owner
	var lastHome members.ID
	for attempt := 0; ; attempt++ {
		// Get the channel before looking up the owner, so that any later membership change ends the wait below.
		changed := h.cluster.Changed()
		home, here, ok := h.cluster.Home(r.Queue)
		if home.ID != lastHome {
			lastHome = home.ID
			failed = 0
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
		case errors.Is(err, errNoHome), errors.Is(err, ErrElsewhere), errors.Is(err, ErrAgain), errors.Is(err, peers.ErrNoResponse):
			failed = 0
		case unreached(err):
			failed++
			if failed > 1 {
				h.cluster.Suspect(home.ID)
			}
		default:
			return err
		}

		pauses := retry.Backoff{First: retryFirst, Last: retryLast}
		if !retry.Wait(ctx, pauses.After(attempt), changed) {
			return fmt.Errorf("%w: %w", consumer.ErrUnavailable, errors.Join(ctx.Err(), err))
		}
		h.metrics.repeated.Inc()
	}
}

var (
	// errNoHome means that no owner is known.
	errNoHome = errors.New("the queue has no known owner")
	// ErrAgain means that the queue was changing owners or was temporarily unavailable. The
	// request is safe to retry.
	ErrAgain = errors.New("the queue is temporarily unavailable")
	// ErrElsewhere is the response of a gateway that does not own the queue.
	ErrElsewhere = errors.New("the gateway does not own the queue")
)

// send sends a request to the queue owner, or to another member that relays it.
func (h *Homes) send(ctx context.Context, r *Request, home members.Member, relayed bool) error {
	to := home
	if relayed {
		to, relayed = h.relay(home)
	}
	data, err := r.Encode(relayed)
	if err != nil {
		return err
	}
	requestCtx, end := h.begin(ctx, to.ID)
	defer end()
	began := time.Now()
	response, err := h.conns.Do(requestCtx, to.Peer, data, r.Late)
	h.metrics.note(r.Name, err, time.Since(began))
	if err != nil {
		if !unreached(err) && r.Lost != nil {
			r.Lost()
		}
		return err
	}
	return r.Response(response)
}

// cutOff reports whether a gateway may be running but unreachable from here: the last connection attempt failed, and
// not with "connection refused".
func (h *Homes) cutOff(m members.Member) bool {
	err := h.conns.LastError(m.Peer)
	return err != nil && !errors.Is(err, syscall.ECONNREFUSED)
}

// relay returns a reachable third member that can relay a request. If there is none, it returns the owner and false.
// It must pick the first such member by name, because [members.Roster] assumes this choice when it decides which
// gateways to evict.
func (h *Homes) relay(home members.Member) (members.Member, bool) {
	all, self := h.cluster.Members()
	for _, m := range all {
		if m.ID != home.ID && m.ID != self && h.conns.LastError(m.Peer) == nil {
			return m, true
		}
	}
	return home, false
}
