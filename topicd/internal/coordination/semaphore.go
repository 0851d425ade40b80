package coordination

import (
	"bytes"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
)

type semaphore struct {
	name      string
	data      []byte // replaced, never modified: events share it
	limit     uint64
	ephemeral bool

	holds   []*hold // the owners, then the waiters
	owners  int
	count   uint64           // the sum over the owners
	watches map[uint64]watch // by session
}

func (sem *semaphore) size() int { return overhead + len(sem.name) + len(sem.data) }

// watch is a session's request for one notification.
type watch struct {
	request      uint64
	data, owners bool
}

func checkSizes(name string, data []byte) status {
	switch {
	case len(name) > maxName:
		return badRequest("the name of the semaphore is longer than %d bytes", maxName)
	case len(data) > maxData:
		return badRequest("the data is larger than %d bytes", maxData)
	default:
		return success()
	}
}

func (n *Node) create(req *Ydb_Coordination.SessionRequest_CreateSemaphore) status {
	if st := checkSizes(req.GetName(), req.GetData()); !st.ok() {
		return st
	}
	sem := &semaphore{name: req.GetName(), data: bytes.Clone(req.GetData()), limit: req.GetLimit()}
	switch old := n.semaphores[sem.name]; {
	case sem.limit == 0:
		return badRequest("the limit of a semaphore must be greater than 0")
	case old != nil && old.ephemeral:
		return preconditionFailed("an ephemeral semaphore has this name")
	case old != nil:
		return status{Ydb.StatusIds_ALREADY_EXISTS, "the semaphore already exists"}
	case !n.fits(sem.size()):
		return n.errFull()
	}
	n.addSemaphore(sem)
	n.storeSemaphore(sem)
	return success()
}

func (n *Node) addSemaphore(sem *semaphore) {
	sem.watches = make(map[uint64]watch)
	n.semaphores[sem.name] = sem
	n.charge(sem.size())
}

func (n *Node) update(s *session, req *Ydb_Coordination.SessionRequest_UpdateSemaphore) {
	sem := n.semaphores[req.GetName()]
	st := checkSizes(req.GetName(), req.GetData())
	switch {
	case !st.ok():
	case sem == nil:
		st = errNoSemaphore()
	case !n.fits(len(req.GetData()) - len(sem.data)):
		st = n.errFull()
	}
	n.send(s.stream, updated(req.GetReqId(), st))
	if !st.ok() || bytes.Equal(sem.data, req.GetData()) {
		return
	}
	n.charge(len(req.GetData()) - len(sem.data))
	sem.data = bytes.Clone(req.GetData())
	n.storeSemaphore(sem)
	n.notify(sem, true, false)
}

func (n *Node) delete(req *Ydb_Coordination.SessionRequest_DeleteSemaphore) status {
	sem := n.semaphores[req.GetName()]
	switch {
	case sem == nil:
		return errNoSemaphore()
	case sem.ephemeral:
		return preconditionFailed("an ephemeral semaphore cannot be deleted")
	case len(sem.holds) > 0 && !req.GetForce():
		return preconditionFailed("the semaphore has owners or waiters")
	}
	for _, h := range sem.holds {
		n.resolve(h, status{Ydb.StatusIds_ABORTED, "the semaphore was deleted"}, false)
		n.forget(h)
	}
	n.removeSemaphore(sem)
	return success()
}

// removeSemaphore deletes a semaphore that no session holds any more.
func (n *Node) removeSemaphore(sem *semaphore) {
	n.notify(sem, true, true)
	delete(n.semaphores, sem.name)
	n.charge(-sem.size())
	n.erase(semaphoreKey(sem))
}

func (n *Node) describe(s *session, req *Ydb_Coordination.SessionRequest_DescribeSemaphore) {
	sem := n.semaphores[req.GetName()]
	if sem == nil {
		n.send(s.stream, described(req.GetReqId(), errNoSemaphore(), nil, false))
		return
	}
	w := watch{request: req.GetReqId(), data: req.GetWatchData(), owners: req.GetWatchOwners()}
	watching := w.data || w.owners
	if watching {
		switch old, replaced := sem.watches[s.id]; {
		case replaced:
			n.send(s.stream, changed(old.request, false, false))
		case n.fits(overhead):
			n.charge(overhead)
		default:
			n.send(s.stream, described(req.GetReqId(), n.errFull(), nil, false))
			return
		}
		sem.watches[s.id] = w
		s.watched[sem.name] = sem
	}
	d := &Ydb_Coordination.SemaphoreDescription{Name: sem.name, Data: sem.data, Count: sem.count, Limit: sem.limit, Ephemeral: sem.ephemeral}
	if req.GetIncludeOwners() {
		d.Owners = describeHolds(sem.holds[:sem.owners])
		// YDB lists the owners in hash table order, so clients must not expect the order of their requests.
		slices.Reverse(d.Owners)
	}
	if req.GetIncludeWaiters() {
		d.Waiters = describeHolds(sem.holds[sem.owners:])
	}
	n.send(s.stream, described(req.GetReqId(), success(), d, watching))
}

func describeHolds(holds []*hold) []*Ydb_Coordination.SemaphoreSession {
	out := make([]*Ydb_Coordination.SemaphoreSession, len(holds))
	for i, h := range holds {
		out[i] = &Ydb_Coordination.SemaphoreSession{OrderId: h.order, SessionId: h.session.id, Count: h.count, Data: h.data}
		if !h.owner {
			out[i].TimeoutMillis = h.timeoutMs
		}
	}
	return out
}

// notify fires and removes the watches that asked for one of the changes.
func (n *Node) notify(sem *semaphore, data, owners bool) {
	var ids []uint64
	for id, w := range sem.watches {
		if (data && w.data) || (owners && w.owners) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		s := n.sessions[id]
		n.send(s.stream, changed(sem.watches[id].request, data, owners))
		n.unwatch(s, sem)
	}
}

func (n *Node) unwatch(s *session, sem *semaphore) {
	delete(sem.watches, s.id)
	delete(s.watched, sem.name)
	n.charge(-overhead)
}
