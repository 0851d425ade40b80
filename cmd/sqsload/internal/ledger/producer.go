package ledger

import (
	"sync"
	"time"
)

type state uint8

const (
	sent        state = 1 << iota // the send was acknowledged
	unconfirmed                   // the send is unconfirmed
	rejected                      // the send was rejected
	received                      // at least once
	deleting                      // a delete was sent
	deleted                       // the delete was acknowledged, or the message was dead-lettered
	again                         // received more than once
	clean                         // received once and deleted before its lease ended
)

// message is the state of one message. Times are relative to the ledger's start.
type message struct {
	until time.Duration // end of the lease; after a delete, the time of its response

	predecessors uint32 // acknowledged sends of its group when its own send began
	distance     uint16 // the number of its own acknowledgement minus predecessors; 0 if unknown

	state state
}

const chunkSize = 1024

// chunk is a range of consecutive messages. It is complete when all of them are deleted.
type chunk struct {
	messages *[chunkSize]message // nil if not started or already freed
	deleted  int32
	clean    int32         // of the deleted messages
	gone     time.Duration // the latest time at which one of its messages was deleted
}

// producer holds the messages of one producer by sequence number. A send may be recorded after its
// receive, because the two responses use different connections.
type producer struct {
	mu      sync.Mutex
	chunks  []chunk
	keep    bool        // chunks are never freed, because Traces needs them
	last    map[int]int // per group, the highest sequence number received
	orders  []order     // by group; shared by all producers
	missing int64
	result  Result

	unfinished int64 // received, and neither deleting nor deleted
	compared   int64 // see Ledger.Compared

	lastCompleted *int // index of the chunk that was completed last; nil if none is complete
}

func (p *producer) count(add func(*Result)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	add(&p.result)
}

// at returns a message, or nil if its chunk was freed.
func (p *producer) at(seq int) *message {
	n := seq / chunkSize
	if n >= len(p.chunks) {
		p.chunks = append(p.chunks, make([]chunk, n+1-len(p.chunks))...)
	}
	c := &p.chunks[n]
	if c.messages == nil && c.deleted == chunkSize {
		return nil
	}
	if c.messages == nil {
		c.messages = new([chunkSize]message)
	}
	return &c.messages[seq%chunkSize]
}

// deletedInLease reports whether a message is known to be clean. In a freed chunk, that requires all to be clean.
func (p *producer) deletedInLease(seq int) bool {
	if m := p.at(seq); m != nil {
		return m.state&clean != 0
	}
	return p.chunks[seq/chunkSize].clean == chunkSize
}

func (p *producer) note(id ID, what state) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch what {
	case sent:
		p.result.Sent++
	case unconfirmed:
		p.result.Unsure++
	case rejected:
		p.result.Rejected++
	case received, deleting, deleted, again, clean:
	}
	m := p.at(id.Seq)
	if m == nil {
		return // It was received and deleted before its send was recorded.
	}
	m.state |= what
	if what == sent && id.Group >= 0 && id.Group < len(p.orders) {
		p.orders[id.Group].acknowledge(m)
	}
	if m.state&received == 0 && what == sent {
		p.missing++
	}
	if m.state&received != 0 && what == rejected {
		p.result.Unsent++
	}
}

func (p *producer) received(id ID, asked, responded, until time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.at(id.Seq)
	if m == nil {
		p.receivedDeleted(asked, until, p.chunks[id.Seq/chunkSize].gone, p.deletedInLease(id.Seq))
		return
	}

	if m.state&received != 0 {
		m.state |= again
	}
	switch {
	case m.state&received == 0:
		p.first(m)
		if id.Group >= 0 {
			p.checkOrder(id, m, responded < until)
		}
	case m.state&deleted != 0:
		p.receivedDeleted(asked, until, m.until, p.deletedInLease(id.Seq))
		return
	case responded < min(m.until, until): // Either receive may have been the first, so both leases must last.
		p.result.Duplicates++
	default:
		p.result.Again++
	}
	m.until = until
}

// receivedDeleted counts a receive of a message whose delete was acknowledged at the time gone. If the receive
// overlapped with the delete, only the end of a lease explains it: that of the deleting receiver, or its own.
func (p *producer) receivedDeleted(asked, until, gone time.Duration, deletedInLease bool) {
	switch {
	case asked > gone:
		p.result.CameBack++
	case deletedInLease && gone < until:
		p.result.Duplicates++
	default:
		p.result.Again++
	}
}

func (p *producer) first(m *message) {
	m.state |= received
	p.result.Received++
	if m.state&(deleting|deleted) == 0 {
		p.unfinished++
	}
	if m.state&sent != 0 {
		p.missing--
	}
	if m.state&rejected != 0 {
		p.result.Unsent++
	}
}

func (p *producer) deleting(seq int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.at(seq); m != nil {
		p.finish(m, deleting)
	}
}

// finish adds the state deleting or deleted to a message.
func (p *producer) finish(m *message, how state) {
	if m.state&(received|deleting|deleted) == received {
		p.unfinished--
	}
	m.state |= how
}

func (p *producer) deleted(seq int, responded time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.at(seq)
	if m == nil || m.state&deleted != 0 {
		return
	}
	p.result.Deleted++
	if m.state&again == 0 && responded <= m.until {
		m.state |= clean
	}
	p.remove(seq, m, responded)
}

// deadLettered ends a message as a delete does. A message may reach the dead-letter queue without a
// receive that was seen, because responses get lost, and it may arrive there more than once.
func (p *producer) deadLettered(seq int, at time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.at(seq)
	switch {
	case p.deletedInLease(seq):
		p.result.CameBack++
		return
	case m == nil || m.state&deleted != 0: // a delete after the end of its lease may come too late
		p.result.Again++
		return
	case m.state&received == 0:
		p.first(m) // order is promised only within a queue
	case m.state&deleting == 0 && at < m.until:
		p.result.Duplicates++
	}
	p.result.DeadLettered++
	p.remove(seq, m, at)
}

// remove records that a message has left the queue.
func (p *producer) remove(seq int, m *message, responded time.Duration) {
	p.finish(m, deleted)
	m.until = responded

	c := &p.chunks[seq/chunkSize]
	c.deleted++
	c.gone = max(c.gone, responded)
	if m.state&clean != 0 {
		c.clean++
	}

	if c.deleted == chunkSize && !p.keep {
		p.complete(seq / chunkSize)
	}
}

// complete records that a chunk is complete, and frees the one that was completed before it. Freeing lags because
// the receives in flight overlap with the chunk's last delete. Only the delete time of each message shows whether
// such a receive began after that message was deleted.
func (p *producer) complete(index int) {
	if p.lastCompleted != nil {
		p.chunks[*p.lastCompleted].messages = nil
	}
	p.lastCompleted = &index
}

// renewed records that a lease was extended.
func (p *producer) renewed(seq int, until time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.at(seq); m != nil && m.state&(deleting|deleted) == 0 {
		m.until = max(m.until, until)
	}
}
