package lease

// Under a read quota, rereading an evicted body can take seconds, and a receive must not wait for that while it could
// deliver other messages. The caller therefore reports which bodies it lacks. A message that lacks only its body to be
// deliverable is called "unread", and receives skip it.
//
// A FIFO queue rereads bodies in offset order, so that a lagging group catches up with the others. A standard queue
// rereads them round-robin by tenant.

const (
	// maxMissingRun bounds the messages that MissingRun examines after the first.
	maxMissingRun = 4096
	// maxRetries bounds the messages that deliversOlder examines.
	maxRetries = 64
)

// RequireBodies makes receives deliver only the messages whose bodies the caller has. The caller has the body of
// each message that it has loaded, until it calls BodyEvicted. Call RequireBodies before StartLoading.
func (m *Machine) RequireBodies() { m.requiresBodies = true }

// BodyEvicted notes that the caller lacks the body of a message. It has no effect without RequireBodies.
func (m *Machine) BodyEvicted(offset int64) {
	if m.requiresBodies {
		m.setMissing(offset, true)
	}
}

// BodyRead undoes BodyEvicted.
func (m *Machine) BodyRead(offset int64) { m.setMissing(offset, false) }

func (m *Machine) setMissing(offset int64, lacks bool) {
	ref := m.window.find(offset)
	if ref == 0 {
		return
	}
	r := m.window.at(ref)
	if r.is(missing) == lacks {
		return
	}
	isVisible := r.status() == visible || r.status() == parked
	if isVisible && !m.cfg.FIFO {
		m.withdraw(ref)
	}
	r.set(missing, lacks)
	if isVisible {
		m.offer(ref)
	}
}

// reader returns the tenant whose share of the reads is used to reread the message's body.
func (r *record) reader() uint32 {
	if r.is(failed) {
		return failingTenant
	}
	return r.group
}

// awaitBody parks a visible message of a standard queue until its body is reread. The message must be in no list.
func (m *Machine) awaitBody(ref uint32) {
	s := &m.tenants
	w := &m.window
	r := w.at(ref)
	r.set(failed, m.yieldsReads(ref))
	x := &s.all[r.reader()]
	if x.unread.first() == 0 {
		s.joinTurns(r.reader())
	}
	overflowed := r.is(direct)
	m.setStatus(r, parked)
	r.insert(ref, w.neighbour(&x.unread, x.unread.last()), &x.unread.ends)
	s.unread++
	if overflowed {
		r.set(direct, true)
		x.overflowed++
		s.overflowed++
	}
}

// endAwait undoes awaitBody.
func (m *Machine) endAwait(ref uint32) {
	s := &m.tenants
	w := &m.window
	r := w.at(ref)
	x := &s.all[r.reader()]
	overflowed := r.is(direct)
	m.setStatus(r, visible)
	r.remove(w.neighbour(&x.unread, r.prev), w.neighbour(&x.unread, r.next))
	s.unread--
	if overflowed {
		r.set(direct, true)
		x.overflowed--
		s.overflowed--
	}
	if x.unread.first() == 0 {
		s.leaveTurns(r.reader())
	}
}

// tenants.turns stores tenant t as t+1, because 0 ends a list, and tenant 0 (messages without a group) must be listed too.

func (s *tenants) joinTurns(t uint32) {
	s.all[t].turn.insert(t+1, s.turnLinks(s.turns.last()), &s.turns.ends)
}

func (s *tenants) leaveTurns(t uint32) {
	turn := &s.all[t].turn
	turn.remove(s.turnLinks(turn.prev), s.turnLinks(turn.next))
}

func (s *tenants) turnLinks(id uint32) *links {
	if id == 0 {
		return &s.turns.ends
	}
	return &s.all[id-1].turn
}

// AwaitsBodies reports whether a receive could deliver more messages if the caller had their bodies.
func (m *Machine) AwaitsBodies() bool {
	unread := m.tenants.unread > 0 || m.groups.unread.first() != 0
	return unread && m.leasable(1) > 0
}

// NextUnread returns the message whose body should be reread next, and advances the round-robin over tenants. The message
// becomes deliverable once it has its body.
func (m *Machine) NextUnread() (offset int64, ok bool) {
	var ref uint32
	if m.cfg.FIFO {
		ref = m.nextUnreadHead()
	} else {
		ref = m.takeTurn()
	}

	if ref == 0 {
		return 0, false
	}
	return m.window.offset(ref), true
}

// nextUnreadHead returns the FIFO message whose body is reread next, or 0. It prefers the lowest offset that was never
// received. A message can be redelivered endlessly and would then always have the lowest offset. So a redelivery is chosen
// only if it has waited longest for its body.
func (m *Machine) nextUnreadHead() uint32 {
	s := &m.groups
	next := s.all[s.unread.first()].messages.first()
	if next == 0 || m.isRetry(next) {
		return next
	}

	for g := s.unread.first(); g != 0; g = s.all[g].next {
		ref := s.all[g].messages.first()
		if !m.isRetry(ref) && m.window.offset(ref) < m.window.offset(next) {
			next = ref
		}
	}
	return next
}

// takeTurn returns the standard message whose body is reread next, or 0. It moves that message's tenant to the end of the
// round-robin list.
func (m *Machine) takeTurn() uint32 {
	ref := m.firstUnread()
	if ref == 0 {
		return 0
	}

	t := m.window.at(ref).reader()
	if t == failingTenant {
		m.tenants.failingRead = failingRead{unpaid: true, began: m.now}
		ref = m.firstFailing()
	}
	m.tenants.leaveTurns(t)
	m.tenants.joinTurns(t)
	return m.firstOverflowed(ref)
}

// firstOverflowed returns where to start rereading for the given message. If the message is part of a backlog that did
// not fit into the cache, that is the start of the backlog. The cache evicts a backlog from its end, so rereading in
// eviction order would go backwards.
func (m *Machine) firstOverflowed(ref uint32) uint32 {
	w := &m.window
	if !w.at(ref).is(direct) {
		return ref
	}
	for id := ref >> chunkBits; id != 0; id = w.chunks[id].prev {
		first := uint32(0)
		c := w.chunks[id]
		c.each(id, c.live, func(_ int64, other uint32) {
			if first == 0 && w.at(other).is(direct) && m.isUnread(other) && !m.waitsInGroup(other) {
				first = other
			}
		})
		if first == 0 {
			break
		}
		ref = first
	}
	return ref
}

// firstUnread picks the next tenant in round-robin order, and returns its message that has waited longest for a body, or
// 0. It skips a noisy tenant that is about to deliver an older message for the first time.
func (m *Machine) firstUnread() uint32 {
	s := &m.tenants
	clusterModeWait := s.turns.first() != s.turns.last()
	for id := s.turns.first(); id != 0; id = s.all[id-1].turn.next {
		if id-1 == failingTenant && clusterModeWait && m.failingMustWait() {
			continue
		}

		x := &s.all[id-1]
		ref := x.unread.first()
		if x.in != s.noisy || !m.deliversOlder(x, m.window.offset(ref)) {
			return ref
		}
	}
	return 0
}

// deliversOlder reports whether the first never-received message in a tenant's subqueue lies below offset. It ignores
// redeliveries, because they can recur endlessly, and gives up after maxRetries of them.
func (m *Machine) deliversOlder(x *tenant, offset int64) bool {
	ref := x.subqueue.first()
	for retries := 0; ref != 0 && retries < maxRetries; retries++ {
		if !m.isRetry(ref) {
			return m.window.offset(ref) < offset
		}
		ref = m.window.at(ref).next
	}
	return false
}

// oldestUnread returns the first message of a standard queue that would be deliverable if its body were cached, or 0. The
// search starts at the given chunk.
func (m *Machine) oldestUnread(id uint32) (oldest uint32) {
	if m.tenants.unread == 0 {
		return 0
	}
	for ; id != 0 && oldest == 0; id = m.window.chunks[id].next {
		c := m.window.chunks[id]
		c.each(id, c.live, func(_ int64, ref uint32) {
			if oldest == 0 && m.isUnread(ref) {
				oldest = ref
			}
		})
	}
	return oldest
}

// isUnread reports whether a message is undeliverable only because its body is not cached.
func (m *Machine) isUnread(ref uint32) bool {
	r := m.window.at(ref)
	if !m.cfg.FIFO {
		return r.is(missing) && r.status() == parked
	}
	x := &m.groups.all[r.group]
	return r.is(missing) && x.messages.first() == ref && x.state != groupBlocked
}

// MissingRun returns a range [from, upto) of uncached bodies to reread, given a result of NextUnread. The range starts
// at the first uncached body in [offset-reach, offset]. It does not start at an earlier message that is blocked in its
// group, because that body is not needed soon.
func (m *Machine) MissingRun(offset, reach int64) (from, upto int64) {
	w := &m.window
	id := w.find(offset) >> chunkBits
	for w.chunks[id].prev != 0 && w.chunks[id].number<<chunkBits > offset-reach {
		id = w.chunks[id].prev
	}
	count := 0
	for ended := false; id != 0 && !ended; id = w.chunks[id].next {
		c := w.chunks[id]
		c.each(id, c.live, func(at int64, ref uint32) {
			if ended || at < offset-reach {
				return
			}
			if !c.at(ref & chunkMask).is(missing) {
				ended = count > 0
				return
			}
			if count == 0 && at < offset && m.waitsInGroup(ref) {
				return
			}
			if count == 0 {
				from = at
			}
			count++
			upto = at + 1
			ended = count > maxMissingRun
		})
	}
	return from, upto
}
