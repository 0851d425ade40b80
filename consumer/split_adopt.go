package consumer

import "context"

// startOwners starts owners for the children of split partitions that this process serves; in cluster
// mode, for all unfinished partitions. The server assigns children only after the read session has
// read their parent to its end, and this session reads nothing. But it assigns them to the session
// that has the parent, so a claim to the parent is also a claim to its children. Opening their
// journals fences any other owner.
func (s *session) startOwners(ctx context.Context) {
	a := s.assignment
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.current != s {
		return // the server has not accepted the session yet
	}
	for again := true; again; {
		again = false
		for id := range a.partitions {
			if a.owners[id] == nil && a.adoptable(id) {
				o := newOwner(ctx, s, id, noSession)
				a.owners[id], a.view = o, nil
				o.committed.Store(a.partitions[id].committed)
				if granted, ok := s.granted[id]; ok {
					a.bind(o, granted)
				}
				o.start()
				again = true
			}
		}
	}
}

// keep reports whether an owner that has lost its partition may try to take it back. The owner of
// an adopted partition may not once the claim is gone, or it and the new owner would keep fencing
// each other.
func (s *session) keep(ctx context.Context, o *owner) bool {
	if s.mandate.clustered() || o.partitionSession.Load() != noSession || s.refresh(ctx) != nil {
		return true
	}
	a := s.assignment
	a.mu.Lock()
	defer a.mu.Unlock()
	if o.partitionSession.Load() != noSession || a.adoptable(o.partition) {
		return true
	}
	if a.owners[o.partition] == o {
		delete(a.owners, o.partition)
		a.view = nil
	}
	return false
}
