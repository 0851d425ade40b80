package coordination

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
)

// forever is the timeout of a waiter that never times out.
const forever = math.MaxUint64

// hold is a session's place at a semaphore, as an owner or as a waiter.
type hold struct {
	session   *session
	semaphore *semaphore
	order     uint64
	count     uint64
	timeoutMs uint64
	data      []byte // replaced, never modified: events share it

	owner   bool
	pending bool // the session's stream waits for the result of request
	request uint64
	expiry  deadline
}

func (h *hold) size() int { return overhead + len(h.semaphore.name) + len(h.data) }

// acquire follows tx_semaphore_acquire.cpp. A session that already holds the semaphore keeps its place, and may
// change its data and lower its count.
func (n *Node) acquire(now time.Time, s *session, req *Ydb_Coordination.SessionRequest_AcquireSemaphore) {
	sem := n.semaphores[req.GetName()]
	h := s.holds[req.GetName()]
	if st := n.checkAcquire(sem, h, req); !st.ok() {
		n.send(s.stream, acquired(req.GetReqId(), st, false))
		return
	}
	if h != nil && h.owner {
		n.reacquire(h, req)
		return
	}
	if sem == nil {
		sem = &semaphore{name: req.GetName(), limit: math.MaxUint64, ephemeral: true}
		n.addSemaphore(sem)
		n.storeSemaphore(sem)
	}
	if h != nil {
		n.resolve(h, errSuperseded(), false)
	}
	first := sem.owners == len(sem.holds) || sem.holds[sem.owners] == h
	if req.GetTimeoutMillis() == 0 && (!first || req.GetCount() > sem.limit-sem.count) {
		n.send(s.stream, acquired(req.GetReqId(), success(), false))
		if h != nil {
			n.remove(h)
		}
		return
	}
	if h == nil {
		n.lastOrder++
		n.storeCounters()
		h = n.addHold(s, sem, n.lastOrder)
	}
	h.count = req.GetCount()
	h.timeoutMs = req.GetTimeoutMillis()
	h.pending = true
	h.request = req.GetReqId()
	n.setData(h, req.GetData())
	n.storeHold(h)
	if n.grant(sem) {
		n.notify(sem, false, true)
	}
	if !h.owner {
		n.startWaiting(now, h)
		n.send(s.stream, pending(h.request))
	}
}

// checkAcquire checks a request. The semaphore and the session's hold of it are nil if they do not exist.
func (n *Node) checkAcquire(sem *semaphore, h *hold, req *Ydb_Coordination.SessionRequest_AcquireSemaphore) status {
	if st := checkSizes(req.GetName(), req.GetData()); !st.ok() {
		return st
	}
	growth := overhead + len(req.GetName()) + len(req.GetData())
	if h != nil {
		growth -= h.size()
	} else if sem == nil {
		growth += overhead + len(req.GetName())
	}
	switch ms := req.GetTimeoutMillis(); {
	case req.GetCount() == 0:
		return badRequest("the count must be greater than 0")
	case ms != forever && ms > uint64(maxAcquireTimeout.Milliseconds()):
		return badRequest("the timeout is longer than %v and not infinite", maxAcquireTimeout)
	case sem == nil && !req.GetEphemeral():
		return errNoSemaphore()
	case sem != nil && sem.ephemeral != req.GetEphemeral():
		return preconditionFailed("ephemeral is %t for the semaphore and %t in the request", sem.ephemeral, req.GetEphemeral())
	case sem != nil && req.GetCount() > sem.limit:
		return badRequest("the count %d exceeds the semaphore's limit of %d", req.GetCount(), sem.limit)
	case h != nil && req.GetCount() > h.count:
		return badRequest("the count cannot be raised from %d to %d", h.count, req.GetCount())
	case !n.fits(growth):
		return n.errFull()
	default:
		return success()
	}
}

// reacquire changes the count and the data of an owner.
func (n *Node) reacquire(h *hold, req *Ydb_Coordination.SessionRequest_AcquireSemaphore) {
	n.send(h.session.stream, acquired(req.GetReqId(), success(), true))
	if h.count == req.GetCount() && bytes.Equal(h.data, req.GetData()) {
		return
	}
	h.semaphore.count -= h.count - req.GetCount()
	h.count = req.GetCount()
	n.setData(h, req.GetData())
	n.storeHold(h)
	n.grant(h.semaphore)
	n.notify(h.semaphore, false, true)
}

func (n *Node) release(s *session, req *Ydb_Coordination.SessionRequest_ReleaseSemaphore) {
	h := s.holds[req.GetName()]
	if h == nil {
		n.send(s.stream, released(req.GetReqId(), false))
		return
	}
	n.resolve(h, errSuperseded(), false)
	n.send(s.stream, released(req.GetReqId(), true))
	n.remove(h)
}

// addHold adds a waiter at the end of the queue.
func (n *Node) addHold(s *session, sem *semaphore, order uint64) *hold {
	h := &hold{session: s, semaphore: sem, order: order}
	h.expiry.waiter = h
	s.holds[sem.name] = h
	sem.holds = append(sem.holds, h)
	n.charge(h.size())
	return h
}

func (n *Node) setData(h *hold, data []byte) {
	n.charge(len(data) - len(h.data))
	h.data = bytes.Clone(data)
}

func (n *Node) startWaiting(now time.Time, h *hold) {
	if h.timeoutMs == forever {
		n.deadlines.clear(&h.expiry)
	} else {
		n.deadlines.set(&h.expiry, now.Add(millis(h.timeoutMs)))
	}
}

// grant promotes waiters in their order until one does not fit, and reports whether it promoted any.
func (n *Node) grant(sem *semaphore) bool {
	before := sem.owners
	for _, h := range sem.holds[before:] {
		if h.count > sem.limit-sem.count {
			break
		}
		h.owner = true
		sem.owners++
		sem.count += h.count
		n.deadlines.clear(&h.expiry)
		n.resolve(h, success(), true)
	}
	return sem.owners > before
}

// resolve sends the result of the hold's acquire request, if a stream waits for it.
func (n *Node) resolve(h *hold, st status, got bool) {
	if h.pending {
		h.pending = false
		n.send(h.session.stream, acquired(h.request, st, got))
	}
}

// remove removes an owner or a waiter, and promotes the waiters that now fit.
func (n *Node) remove(h *hold) {
	sem := h.semaphore
	i, _ := slices.BinarySearchFunc(sem.holds, h.order, func(h *hold, order uint64) int { return cmp.Compare(h.order, order) })
	sem.holds = slices.Delete(sem.holds, i, i+1)
	if h.owner {
		sem.owners--
		sem.count -= h.count
	}
	n.forget(h)
	if sem.ephemeral && len(sem.holds) == 0 {
		n.removeSemaphore(sem)
	} else if n.grant(sem) || h.owner {
		n.notify(sem, false, true)
	}
}

// forget removes a hold from everything but its semaphore.
func (n *Node) forget(h *hold) {
	delete(h.session.holds, h.semaphore.name)
	n.deadlines.clear(&h.expiry)
	n.charge(-h.size())
	n.erase(holdKey(h))
}

func errSuperseded() status {
	return status{Ydb.StatusIds_ABORTED, "the request was superseded by a later one"}
}
