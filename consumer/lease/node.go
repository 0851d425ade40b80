package lease

// node is the optional part of a message's state. It exists only while the message has a timer or has been received. A
// node is in at most one list: a slot of the timing wheel, or a redelivery list such as Machine.requeue.
type node struct {
	at    int64 // deadline, due time or move sequence, by status; 0 = lease ended
	first int64 // time of the first receive; until then, see nodeMoved
	last  int64 // latest receive
	ref   uint32
	links
	list uint16 // the list that the node is in; 0 = none
	// receives saturates at maxReceives.
	receives uint16
	status   status // only while the message is not loaded; afterwards the record has it
	flags    uint8
	// repeats counts how often the last receive was retried with its ReceiveRequestAttemptId, minus the retries that Return
	// has undone. Once the count reaches maxRepeats, it no longer changes.
	repeats uint8
	pauses  uint8  // how often a client has paused the message, up to maxPauses; a restart keeps at most 1
	attempt uint32 // index of the retriable FIFO receive that holds the lease; 0 = none
}

const (
	// nodeForced: the next receive delivers the message even if it has reached maxReceiveCount. It is set if another queue
	// has rejected the message, or an operator has made it visible.
	nodeForced uint8 = 1 << iota
	// nodeMoved: FIFO only; the message came from another queue, so its sent time and write time differ. node.first holds
	// the write time until the first receive.
	nodeMoved
	// nodeWasMoved replaces nodeMoved once a receive has overwritten the write time in node.first.
	nodeWasMoved
	// nodeTimer: the node is the timer of a chunk with delayed messages, not a message.
	nodeTimer
	// nodeResponsesKnown: node.repeats is accurate. The journal does not count retried receives, so the flag is lost in a restart.
	nodeResponsesKnown
	// nodePaused: a pause has ended the last receive; see node.isPaused.
	nodePaused
	// nodeSuspect: the message has paused while no earlier message of its FIFO group was left; see pausedTooLong.
	nodeSuspect
)

const (
	maxReceives = 1<<12 - 1
	maxRepeats  = 1<<8 - 1
)

// pool holds the nodes. Index 0 is unused, so that 0 means none. A *node is
// valid until the next alloc.
type pool struct {
	nodes []node
	free  uint32 // head of the free list, linked through next
}

func newPool() pool { return pool{nodes: make([]node, 1)} }

func (p *pool) alloc() uint32 {
	n := p.free
	if n == 0 {
		p.nodes = append(p.nodes, node{})
		return uint32(len(p.nodes) - 1)
	}
	p.free = p.nodes[n].next
	p.nodes[n] = node{}
	return n
}

// recycle frees a node that is in no list.
func (p *pool) recycle(n uint32) {
	p.nodes[n] = node{next: p.free}
	p.free = n
}

func (p *pool) push(l *list, id uint16, n uint32) {
	x := &p.nodes[n]
	x.list = id
	x.insert(n, p.neighbour(l, l.last()), &l.ends)
}

func (p *pool) unlink(l *list, n uint32) {
	x := &p.nodes[n]
	x.list = 0
	x.remove(p.neighbour(l, x.prev), p.neighbour(l, x.next))
}

func (p *pool) neighbour(l *list, n uint32) *links {
	if n == 0 {
		return &l.ends
	}
	return &p.nodes[n].links
}
