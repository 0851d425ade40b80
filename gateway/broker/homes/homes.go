package homes

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/cluster/members"
	"sqsgate/cluster/peers"
	"sqsgate/internal/retry"
)

// Cluster is this gateway's view of the gateway cluster. Package cluster implements it.
type Cluster interface {
	// Home returns the owner of a queue, and whether it is this gateway. ok is false if no
	// owner is known.
	Home(queue string) (home members.Member, here, ok bool)
	// Mandate reports whether this gateway may take the queue over now, by fencing the previous owner out of the
	// queue's journal (its log of receives and deletes).
	Mandate(queue string) bool
	// Members returns the members sorted by name, and this gateway's ID.
	Members() (list []members.Member, self members.ID)
	// Others returns the other members and the gateways that are leaving.
	Others() []members.Member
	// Version returns the version of this gateway's membership view.
	Version() int64
	// Changed returns a channel that is closed at the next membership change.
	Changed() <-chan struct{}
	// Suspect reports that a member could not be reached.
	Suspect(id members.ID)
	// Ready returns why this gateway is not a member, or nil if it is one.
	Ready() error
}

// Conns holds the connections to other gateways. Package peers implements it.
type Conns interface {
	Do(ctx context.Context, address string, request []byte, late func([]byte)) ([]byte, error)
	LastError(address string) error
	Keep(addresses []string)
}

const (
	// retryFirst and retryLast bound the backoff between attempts.
	retryFirst, retryLast = 5 * time.Millisecond, 100 * time.Millisecond
	// relayAfter is the number of consecutive failures to reach a queue's gateway after which a third gateway is asked
	// to relay the request.
	relayAfter = 2
	// viewWait bounds how long a gateway waits for its membership view to catch up with a sender's.
	viewWait = 200 * time.Millisecond
)

// errEvicted cancels the requests in flight to a gateway that is no longer a member.
var errEvicted = errors.New("the gateway is no longer a member")

// Homes routes requests to queue owners. It is safe for concurrent use.
type Homes struct {
	cluster Cluster
	conns   Conns
	log     *slog.Logger
	metrics *metrics
	// coordinated is false for Single.
	coordinated bool
	// handOff encodes a request that asks another gateway to unload a queue. It returns nil if no request can be sent.
	handOff func(queue string) []byte
	closing chan struct{}
	done    chan struct{}

	mu      sync.Mutex
	flights map[members.ID]map[*flight]struct{} // requests in flight, by destination
}

type flight struct{ cancel context.CancelCauseFunc }

// New creates a Homes, which the caller must close. handOff encodes the request that asks another
// gateway to unload a queue.
func New(cluster Cluster, conns Conns, handOff func(queue string) []byte, log *slog.Logger, r prometheus.Registerer) *Homes {
	h := &Homes{
		cluster: cluster, conns: conns, log: log, handOff: handOff, metrics: newMetrics(r), coordinated: true,
		closing: make(chan struct{}), done: make(chan struct{}),
		flights: make(map[members.ID]map[*flight]struct{}),
	}
	go h.follow()
	return h
}

// Coordinated reports whether the gateway agrees with others on who owns each queue, so that it can gain and lose queues.
// That holds even without a peer port, because another gateway may replace this one. It implements consumer.Home.
func (h *Homes) Coordinated() bool { return h.coordinated }

// Standalone reports whether this gateway has no peer port. It then never forwards a request, and
// New accepts nil for conns.
func (h *Homes) Standalone() bool { return h.conns == nil }

// Close stops the background goroutine. Requests in flight continue.
func (h *Homes) Close() {
	close(h.closing)
	<-h.done
}

// Here reports whether this gateway owns a queue. It implements consumer.Home.
func (h *Homes) Here(queue string) bool {
	_, here, _ := h.cluster.Home(queue)
	return here
}

// Mandate reports whether this gateway may take the queue over now, by fencing the previous owner out of the queue's
// journal (its log of receives and deletes). It implements consumer.Home.
func (h *Homes) Mandate(queue string) bool { return h.cluster.Mandate(queue) }

// Changed returns a channel that is closed at the next membership change. It implements consumer.Home.
func (h *Homes) Changed() <-chan struct{} { return h.cluster.Changed() }

// Home returns the name of the queue owner, or "" if none is known.
func (h *Homes) Home(queue string) string {
	home, _, _ := h.cluster.Home(queue)
	return home.Name
}

// handOffWait bounds the wait for other gateways that may still serve a queue.
const handOffWait = time.Second

// HandOff asks the other gateways to unload a queue that this gateway now owns.
func (h *Homes) HandOff(ctx context.Context, queue string) {
	if h.Standalone() {
		return
	}
	if request := h.handOff(queue); request != nil {
		h.Broadcast(ctx, request, handOffWait)
	}
}

// Broadcast sends a request to all other gateways, including those that are leaving, and waits for their responses, but no
// longer than timeout.
func (h *Homes) Broadcast(ctx context.Context, request []byte, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var asked sync.WaitGroup
	for _, m := range h.cluster.Others() {
		asked.Go(func() {
			requestCtx, end := h.begin(ctx, m.ID)
			defer end()
			if _, err := h.conns.Do(requestCtx, m.Peer, request, nil); err != nil {
				h.log.LogAttrs(ctx, slog.LevelDebug, "cannot notify another gateway",
					slog.String("name", m.Name), slog.Any("error", err))
			}
		})
	}
	asked.Wait()
}

// View returns the version of this gateway's membership view.
func (h *Homes) View() int64 { return h.cluster.Version() }

// Await waits briefly until this gateway's membership view is as recent as that of a request's sender.
func (h *Homes) Await(ctx context.Context, view int64) {
	ctx, cancel := context.WithTimeout(ctx, viewWait)
	defer cancel()
	for h.cluster.Version() < view && retry.Wait(ctx, retryFirst, nil) {
	}
}

// follow cancels the requests and closes the connections to gateways that have left.
func (h *Homes) follow() {
	defer close(h.done)
	for {
		changed := h.cluster.Changed()
		known := make(map[members.ID]bool)
		var addresses []string
		for _, m := range h.cluster.Others() {
			known[m.ID] = true
			addresses = append(addresses, m.Peer)
		}
		h.mu.Lock()
		for id, flights := range h.flights {
			if !known[id] {
				for f := range flights {
					f.cancel(errEvicted)
				}
			}
		}
		h.mu.Unlock()
		if !h.Standalone() {
			h.conns.Keep(addresses)
		}
		select {
		case <-changed:
		case <-h.closing:
			return
		}
	}
}

// begin registers a request to a gateway. The caller must call end.
func (h *Homes) begin(ctx context.Context, to members.ID) (requestCtx context.Context, end func()) {
	requestCtx, cancel := context.WithCancelCause(ctx)
	f := &flight{cancel}
	h.mu.Lock()
	if h.flights[to] == nil {
		h.flights[to] = make(map[*flight]struct{})
	}
	h.flights[to][f] = struct{}{}
	h.mu.Unlock()
	if !h.known(to) { // the gateway left the cluster before the request was registered
		cancel(errEvicted)
	}
	return requestCtx, func() {
		h.mu.Lock()
		delete(h.flights[to], f)
		if len(h.flights[to]) == 0 {
			delete(h.flights, to)
		}
		h.mu.Unlock()
		cancel(nil)
	}
}

func (h *Homes) known(id members.ID) bool {
	return slices.ContainsFunc(h.cluster.Others(), func(m members.Member) bool { return m.ID == id })
}

// Member is one of the gateways.
type Member struct {
	members.Member
	Self bool // this process
}

// Members lists the gateways by name.
func (h *Homes) Members() []Member {
	all, self := h.cluster.Members()
	list := make([]Member, len(all))
	for i, m := range all {
		list[i] = Member{m, m.ID == self}
	}
	return list
}

// Ready returns why this gateway is not a member, or nil if it is one.
func (h *Homes) Ready() error { return h.cluster.Ready() }

// Errors returns the errors of the members that were unreachable at the last attempt, by name.
func (h *Homes) Errors() map[string]error {
	list := make(map[string]error)
	all, self := h.cluster.Members()
	for _, m := range all {
		if m.ID == self || h.Standalone() {
			continue
		}
		if err := h.conns.LastError(m.Peer); err != nil {
			list[m.Name] = err
		}
	}
	return list
}

// unreached reports whether err guarantees that the request did not reach the other gateway.
func unreached(err error) bool { return errors.Is(err, peers.ErrNotSent) }
