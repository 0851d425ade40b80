package lease

// group is one message group of a FIFO queue: its messages that are not gone,
// in offset order. A message on its way to the dead-letter queue is not in the
// list, but keeps the group alive.
type group struct {
	hash     Hash
	messages list
	links           // in the ready list
	moves    uint32 // its messages that are on their way to the dead-letter queue
	ready    bool
	held     bool // a parent partition has messages of it
}

// groups holds the message groups that have messages, and the list of ready groups in the order
// in which they became ready. A group is ready if its first message is visible and it is not held.
type groups struct {
	all    []group // [0] has the ends of the ready list
	free   uint32  // chained by next
	byHash map[Hash]uint32
	ready  int
	holds  holds
}

func newGroups() groups {
	return groups{all: make([]group, 1), byHash: make(map[Hash]uint32)}
}

// get returns the group of a hash, creating it if necessary.
func (s *groups) get(h Hash) uint32 {
	if g, ok := s.byHash[h]; ok {
		return g
	}
	g := s.free
	if g != 0 {
		s.free = s.all[g].next
	} else {
		g = uint32(len(s.all))
		s.all = append(s.all, group{})
	}
	s.all[g] = group{hash: h, held: s.holds.has(h)}
	s.byHash[h] = g
	return g
}

func (s *groups) setReady(g uint32) {
	x := &s.all[g]
	x.ready = true
	x.insert(g, &s.all[s.all[0].prev].links, &s.all[0].links)
	s.ready++
}

func (s *groups) clearReady(g uint32) {
	x := &s.all[g]
	x.ready = false
	x.remove(&s.all[x.prev].links, &s.all[x.next].links)
	s.ready--
}

// firstReady returns the group that became ready first, 0 if there is none.
func (s *groups) firstReady() uint32 { return s.all[0].next }

// updateReady brings the ready list up to date after a change at the head of g, and
// frees g when nothing is left of it.
func (m *Machine) updateReady(g uint32) {
	x := &m.groups.all[g]
	first := x.messages.first()
	ready := first != 0 && !x.held && m.window.at(first).status() == visible
	switch {
	case ready && !x.ready:
		m.groups.setReady(g)
	case !ready && x.ready:
		m.groups.clearReady(g)
	}
	if first == 0 && x.moves == 0 {
		if m.ended {
			m.effects = append(m.effects, Effect{Kind: Drained, Group: x.hash})
		}
		delete(m.groups.byHash, x.hash)
		*x = group{links: links{next: m.groups.free}}
		m.groups.free = g
	}
}

// link inserts a message into its group by offset. A new message is appended. For a message that
// returns from a move, the search starts at the front, where it was.
func (m *Machine) link(g, ref uint32) {
	w := &m.window
	x := &m.groups.all[g]
	r := w.at(ref)
	r.group = g
	before := w.neighbour(&x.messages, x.messages.last())
	after := &x.messages.ends
	if offset := w.offset(ref); after.prev != 0 && w.offset(after.prev) > offset {
		before = after
		for w.offset(before.next) < offset {
			before = &w.at(before.next).links
		}
		after = &w.at(before.next).links
	}
	r.insert(ref, before, after)
}

func (m *Machine) unlink(ref uint32) {
	w := &m.window
	r := w.at(ref)
	l := &m.groups.all[r.group].messages
	r.remove(w.neighbour(l, r.prev), w.neighbour(l, r.next))
}

// runScanLimit bounds how many messages of a group NextOfRun checks. No response holds more.
const runScanLimit = 10

// NextOfRun returns the due time of the first delayed message that follows the visible messages
// of the FIFO group that a Receive would take first. It returns 0 if there is no such message or
// if the visible messages already fill a response.
func (m *Machine) NextOfRun() (at int64) {
	if !m.cfg.FIFO || m.cfg.Delay == 0 || m.groups.ready == 0 {
		return 0
	}
	ref := m.groups.all[m.groups.firstReady()].messages.first()
	for range runScanLimit {
		if ref == 0 {
			return 0
		}
		switch r := m.window.at(ref); r.status() {
		case visible:
			ref = r.next
		case delayed:
			return m.nodes.nodes[r.node].at
		case leased, held, moving, parked, statuses:
			return 0
		}
	}
	return 0
}
