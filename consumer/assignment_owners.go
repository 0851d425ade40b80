package consumer

import (
	"maps"
	"slices"
)

// This file changes which owners and partition sessions an assignment has. The ownership mode decides when.

// claim reports whether this process may serve a partition without a partition session. It is called
// with assignment.mu held.
type claim func(partition int64, partitions topology, owners map[int64]*owner) bool

// add registers a new owner. a.mu is held.
func (a *assignment) add(o *owner, committed int64) {
	o.committed.Store(committed)
	o.written.Store(a.written[o.partition])
	delete(a.written, o.partition)
	a.owners[o.partition] = o
	a.notify()
}

// bind gives an owner the partition session that it commits in. a.mu is held.
func (a *assignment) bind(o *owner, id int64) {
	o.bindings.Add(1)
	o.partitionSession.Store(id)
	a.sessions[id] = o
	o.mailbox.poke()
}

// addClaimed creates the owners of the claimed partitions that have none. The caller must start them.
func (a *assignment) addClaimed(s *session, claims claim, create func(partition int64) *owner) (added []*owner) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for again := a.current == s; again; { // a new owner may extend the claim to its children
		again = false
		for id, p := range a.partitions {
			if a.owners[id] == nil && claims(id, a.partitions, a.owners) {
				o := create(id)
				a.add(o, p.committed)
				if granted, ok := a.granted[id]; ok {
					a.bind(o, granted)
				}
				added, again = append(added, o), true
			}
		}
	}
	return added
}

// retain removes an owner that has neither a partition session nor a claim, and reports whether it stays.
func (a *assignment) retain(o *owner, claims claim) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if o.partitionSession.Load() != noSession || claims(o.partition, a.partitions, a.owners) {
		return true
	}
	a.remove(o)
	return false
}

// remove unregisters an owner, unless it was replaced. a.mu is held.
func (a *assignment) remove(o *owner) {
	if a.owners[o.partition] == o {
		delete(a.owners, o.partition)
	}
	a.notify()
}

// assign gives a partition session to the partition's owner if that has none, and returns nil. Otherwise
// it creates an owner, which the caller must start once the replaced one, if any, has stopped.
func (a *assignment) assign(p partitionStart, create func(partition int64) *owner) (added, replaced *owner) {
	a.mu.Lock()
	defer a.mu.Unlock()
	replaced = a.owners[p.partition]
	if replaced != nil && replaced.partitionSession.Load() == noSession {
		replaced.committed.Store(p.committed)
		a.bind(replaced, p.session)
		return nil, nil
	}
	added = create(p.partition)
	a.add(added, p.committed)
	a.bind(added, p.session)
	return added, replaced
}

// unassign removes an owner that has stopped and its partition session, and returns the orphans.
func (a *assignment) unassign(o *owner, partitionSession int64) []*owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.remove(o)
	delete(a.sessions, partitionSession)
	return a.orphans()
}

// orphans removes and returns the owners of adopted children that no longer have a parent served
// here. The claim to them went with the parent, whose next owner adopts them. a.mu is held.
func (a *assignment) orphans() []*owner {
	var list []*owner
	for again := true; again; {
		again = false
		for id, o := range a.owners {
			hasParent := slices.ContainsFunc(a.partitions[id].parents, func(p int64) bool { return a.owners[p] != nil })
			if o.partitionSession.Load() == noSession && !hasParent {
				delete(a.owners, id)
				list = append(list, o)
				again = true
			}
		}
	}
	sortOwners(list)
	return list
}

// grant records a partition session that serves only for commits, and reports whether the partition has
// an owner. If it has none, addClaimed binds the session later.
func (a *assignment) grant(p partitionStart) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.granted[p.partition] = p.session
	o := a.owners[p.partition]
	if o != nil {
		o.committed.Store(p.committed) // It is lower after a reset, and a commit that leaves a gap has no effect.
		a.bind(o, p.session)
	}
	return o != nil
}

// revoke ends the granted partition sessions that match. Their owners keep serving.
func (a *assignment) revoke(matches func(partitionSession int64) bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.granted, func(_, id int64) bool { return matches(id) })
	for id, o := range a.sessions {
		if matches(id) {
			o.partitionSession.CompareAndSwap(id, noSession)
			delete(a.sessions, id)
		}
	}
}

func (a *assignment) bySession(id int64) *owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sessions[id]
}

// lacksPartitionSession reports whether the server has not given the read session a partition that
// is unfinished. It also returns one of the partition sessions that it has given, or noSession.
func (a *assignment) lacksPartitionSession() (lacks bool, other int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, p := range a.partitions {
		o := a.owners[id]
		lacks = lacks || !p.finished() && (o == nil || o.partitionSession.Load() == noSession)
	}
	for id := range a.sessions {
		return lacks, id
	}
	return lacks, noSession
}

// all lists the owners, whether they serve or not.
func (a *assignment) all() []*owner {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Values(a.owners))
}

// dropOwners aborts the owners of a session that has ended.
func (a *assignment) dropOwners() {
	a.mu.Lock()
	a.current = nil
	owners := a.owners
	a.owners, a.sessions = make(map[int64]*owner), make(map[int64]*owner)
	a.notify()
	a.mu.Unlock()
	for _, o := range owners {
		o.abort()
	}
}

func sortOwners(list []*owner) {
	slices.SortFunc(list, func(a, b *owner) int { return int(a.partition - b.partition) })
}
