package homes

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/internal/retry"
	"sqsgate/members"
	"sqsgate/peers"
)

// Cluster is this process's part in the gateways: package cluster's.
type Cluster interface {
	// Home is the gateway that serves a queue, and whether that is this one. False: there is
	// none that is known.
	Home(queue string) (home members.Member, here, ok bool)
	// Mandate reports whether this gateway may fence the queue's journal now.
	Mandate(queue string) bool
	// Members lists the members by name, and this gateway's id.
	Members() (list []members.Member, self members.ID)
	// Others are the other members and the gateways that are leaving.
	Others() []members.Member
	// Next is the version of this gateway's view of the members.
	Next() int64
	// Changed returns a channel that is closed with the next change of members.
	Changed() <-chan struct{}
	// Suspect reports that a member could not be reached.
	Suspect(id members.ID)
	// Ready returns why this gateway is no member; nil when it is.
	Ready() error
}

// Conns are connections to other gateways: package peers'.
type Conns interface {
	Do(ctx context.Context, address string, request []byte, late func([]byte)) ([]byte, error)
	Trouble(address string) error
	Keep(addresses []string)
}

const (
	// retryFirst and retryLast bound the pauses between two attempts at a request.
	retryFirst, retryLast = 5 * time.Millisecond, 100 * time.Millisecond
	// relayAfter is how many attempts in a row to reach a home fail before another member is
	// asked to pass the request on.
	relayAfter = 2
	// viewWait bounds how long a gateway waits until it has read what the sender of a request had.
	viewWait = 200 * time.Millisecond
)

// errEvicted cancels the requests in flight to a gateway that is no longer a member.
var errEvicted = errors.New("the gateway is no longer a member")

// Homes finds the homes of queues. It is safe for concurrent use.
type Homes struct {
	cluster Cluster
	conns   Conns
	log     *slog.Logger
	metrics *metrics
	// release makes the request that asks a gateway to end a queue; nil = it cannot be asked.
	release func(queue string) []byte
	closing chan struct{}
	done    chan struct{}

	mu      sync.Mutex
	flights map[members.ID]map[*flight]struct{} // requests under way, by the gateway they went to
}

// flight is a request under way.
type flight struct{ cancel context.CancelCauseFunc }

// New makes Homes. release makes the request that asks another gateway to end a queue. Close it.
func New(cluster Cluster, conns Conns, release func(queue string) []byte, log *slog.Logger, r prometheus.Registerer) *Homes {
	h := &Homes{
		cluster: cluster, conns: conns, log: log, release: release, metrics: newMetrics(r),
		closing: make(chan struct{}), done: make(chan struct{}),
		flights: make(map[members.ID]map[*flight]struct{}),
	}
	go h.follow()
	return h
}

// Standalone reports whether this gateway has no peer port. It then never forwards a request, and
// New accepts nil for conns.
func (h *Homes) Standalone() bool { return h.conns == nil }

// Close ends the goroutine of Homes. Requests under way go on.
func (h *Homes) Close() {
	close(h.closing)
	<-h.done
}

// Here is consumer.Home's.
func (h *Homes) Here(queue string) bool {
	_, here, _ := h.cluster.Home(queue)
	return here
}

// Mandate is consumer.Home's.
func (h *Homes) Mandate(queue string) bool { return h.cluster.Mandate(queue) }

// Changed is consumer.Home's.
func (h *Homes) Changed() <-chan struct{} { return h.cluster.Changed() }

// Home is the name of the gateway that serves a queue, "" = none that is known.
func (h *Homes) Home(queue string) string {
	home, _, _ := h.cluster.Home(queue)
	return home.Name
}

// releaseWait bounds how long other gateways are waited for that may serve a queue still.
const releaseWait = time.Second

// Release is consumer.Home's.
func (h *Homes) Release(ctx context.Context, queue string) {
	if h.Standalone() {
		return
	}
	if request := h.release(queue); request != nil {
		h.Tell(ctx, request, releaseWait)
	}
}

// Tell sends a request to all other gateways, including those that are leaving, and waits for their
// answers, at most for the time that is given.
func (h *Homes) Tell(ctx context.Context, request []byte, most time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	var asked sync.WaitGroup
	for _, m := range h.cluster.Others() {
		asked.Go(func() {
			flying, end := h.begin(ctx, m.ID)
			defer end()
			if _, err := h.conns.Do(flying, m.Peer, request, nil); err != nil {
				h.log.LogAttrs(ctx, slog.LevelDebug, "another gateway was not told",
					slog.String("name", m.Name), slog.Any("error", err))
			}
		})
	}
	asked.Wait()
}

// View is the version of this gateway's view of the members.
func (h *Homes) View() int64 { return h.cluster.Next() }

// Await waits briefly until this gateway's view is as recent as that of a request's sender.
func (h *Homes) Await(ctx context.Context, view int64) {
	ctx, cancel := context.WithTimeout(ctx, viewWait)
	defer cancel()
	for h.cluster.Next() < view && retry.Wait(ctx, retryFirst, nil) {
	}
}

// follow ends what is under way to gateways that have gone, and connections to them.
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

// begin notes a request that goes to a gateway. end must be called.
func (h *Homes) begin(ctx context.Context, to members.ID) (flying context.Context, end func()) {
	flying, cancel := context.WithCancelCause(ctx)
	f := &flight{cancel}
	h.mu.Lock()
	if h.flights[to] == nil {
		h.flights[to] = make(map[*flight]struct{})
	}
	h.flights[to][f] = struct{}{}
	h.mu.Unlock()
	if !h.known(to) { // it went before the note
		cancel(errEvicted)
	}
	return flying, func() {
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
	for _, m := range h.cluster.Others() {
		if m.ID == id {
			return true
		}
	}
	return false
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

// Ready returns why this gateway is none of them; nil when it is.
func (h *Homes) Ready() error { return h.cluster.Ready() }

// Troubles are the members that cannot be reached, as last tried, by name.
func (h *Homes) Troubles() map[string]error {
	list := make(map[string]error)
	all, self := h.cluster.Members()
	for _, m := range all {
		if m.ID == self || h.Standalone() {
			continue
		}
		if err := h.conns.Trouble(m.Peer); err != nil {
			list[m.Name] = err
		}
	}
	return list
}

// unreached reports whether the other gateway knows nothing of a request.
func unreached(err error) bool { return errors.Is(err, peers.ErrNotSent) }
