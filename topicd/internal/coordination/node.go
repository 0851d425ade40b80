package coordination

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
)

// YDB's limits (tablet_impl.h). Sizes are in bytes.
const (
	maxDescription    = 1024
	maxProtectionKey  = 16
	maxName           = 1024
	maxData           = 1 << 20
	maxSessionTimeout = 30 * time.Minute
	maxAcquireTimeout = 24 * time.Hour
)

const (
	// maxSessions limits the sessions of a node, and thereby the description of a semaphore. YDB allows a million.
	maxSessions = 10_000
	// overhead is what a session, a semaphore, a hold or a watch is charged in addition to its name and data, bytes.
	overhead = 256
)

// Stream identifies a client's stream. Zero is no stream.
type Stream uint64

// Event is a message for a stream. A Failure or a SessionStopped is the stream's last one.
type Event struct {
	To      Stream
	Message *Ydb_Coordination.SessionResponse
}

// Change stores a record of the node, or deletes it if Value is nil.
type Change struct {
	Key, Value []byte
}

// Effects holds the changes to store and the events to send, in order.
type Effects struct {
	Changes []Change
	Events  []Event
}

// Budget limits the memory of the nodes that share it. Their methods must not be called concurrently.
type Budget struct {
	Max  int // bytes
	used int
}

// Node is the state of a coordination node.
type Node struct {
	budget *Budget
	used   int // this node's part of the budget

	lastSession, lastOrder uint64
	sessions               map[uint64]*session
	attached               map[Stream]*session
	semaphores             map[string]*semaphore
	deadlines              deadlines
	availableAt            time.Time // the end of the last restart
	dropped                bool

	effects Effects
}

// New returns an empty node.
func New(budget *Budget) *Node {
	return &Node{
		budget: budget, sessions: make(map[uint64]*session), attached: make(map[Stream]*session),
		semaphores: make(map[string]*semaphore),
	}
}

// Effects returns the effects of the calls since it was last called.
func (n *Node) Effects() Effects {
	e := n.effects
	n.effects = Effects{}
	return e
}

// Handle serves a request of a stream other than a ping or a pong. Requests of a stream that has lost its session
// are ignored: it has had its last event.
func (n *Node) Handle(now time.Time, from Stream, req *Ydb_Coordination.SessionRequest) {
	s := n.attached[from]
	if s == nil {
		return
	}
	switch r := req.GetRequest().(type) {
	case *Ydb_Coordination.SessionRequest_AcquireSemaphore_:
		n.acquire(now, s, r.AcquireSemaphore)
	case *Ydb_Coordination.SessionRequest_ReleaseSemaphore_:
		n.release(s, r.ReleaseSemaphore)
	case *Ydb_Coordination.SessionRequest_DescribeSemaphore_:
		n.describe(s, r.DescribeSemaphore)
	case *Ydb_Coordination.SessionRequest_CreateSemaphore_:
		n.send(from, created(r.CreateSemaphore.GetReqId(), n.create(r.CreateSemaphore)))
	case *Ydb_Coordination.SessionRequest_UpdateSemaphore_:
		n.update(s, r.UpdateSemaphore)
	case *Ydb_Coordination.SessionRequest_DeleteSemaphore_:
		n.send(from, deleted(r.DeleteSemaphore.GetReqId(), n.delete(r.DeleteSemaphore)))
	case *Ydb_Coordination.SessionRequest_SessionStop_:
		n.send(from, stopped(s.id))
		n.destroy(s)
	case *Ydb_Coordination.SessionRequest_SessionStart_:
		n.send(from, failure(badRequest("the session is already started")))
		n.Detach(now, from)
	default:
		n.send(from, failure(badRequest("the request is empty or of an unknown kind")))
		n.Detach(now, from)
	}
}

// Restart imitates a tablet restart that completes at the given time. Streams end, and cannot attach until then.
// From then on, sessions have their timeout plus the grace period, and waiters their whole timeout.
func (n *Node) Restart(at time.Time, grace time.Duration) {
	n.availableAt = at
	for _, s := range sorted(n.sessions) {
		n.disconnect(s, errRestarting())
		s.seqNo = 0 // YDB does not store it
		n.deadlines.set(&s.expiry, at.Add(s.timeout+grace))
		for _, h := range sorted(s.holds) {
			if !h.owner {
				n.startWaiting(at, h)
			}
		}
	}
}

// Drop ends the streams and returns the node's memory to the budget. The caller deletes the records.
func (n *Node) Drop() {
	for _, s := range sorted(n.attached) {
		n.send(s.stream, failure(status{Ydb.StatusIds_UNAVAILABLE, "the coordination node was dropped"}))
	}
	n.charge(-n.used)
	clear(n.sessions)
	clear(n.attached)
	clear(n.semaphores)
	n.deadlines = nil
	n.dropped = true
}

// GracePeriod returns the grace period that a node with this configuration applies (tx_init.cpp). Zero values
// stand for the defaults.
func GracePeriod(selfCheck, grace time.Duration) time.Duration {
	selfCheck = cmp.Or(selfCheck, time.Second)
	grace = cmp.Or(grace, 10*time.Second)
	selfCheck = min(max(selfCheck, 500*time.Millisecond), 10*time.Second)
	return max(min(grace, 30*time.Second), selfCheck+time.Second)
}

// fits reports whether the budget allows the additional bytes. A change that adds none always fits.
func (n *Node) fits(bytes int) bool { return bytes <= 0 || n.budget.used+bytes <= n.budget.Max }

func (n *Node) charge(bytes int) {
	n.used += bytes
	n.budget.used += bytes
}

func (n *Node) send(to Stream, m *Ydb_Coordination.SessionResponse) {
	n.effects.Events = append(n.effects.Events, Event{to, m})
}

// sorted returns the values in the order of their keys, so that effects do not depend on the order of a map.
func sorted[K ~uint64 | ~string, V any](m map[K]V) []V {
	values := make([]V, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[k])
	}
	return values
}
