package ledger

import (
	"math"
	"sync/atomic"
)

// order checks a group's order across producers. A message must arrive before another if it was acknowledged
// before the other's send began. The check counts acknowledgements, so it does not depend on any clock.
type order struct {
	acknowledged atomic.Int64 // sends of the group so far
	// next is the number of the first acknowledgement, counted from 1, whose message may still arrive.
	// It is 0 until a message has arrived.
	next atomic.Int64
}

// begin records that the send of a message is about to begin.
func (o *order) begin(m *message) {
	m.predecessors = uint32(min(o.acknowledged.Load(), math.MaxUint32))
}

// acknowledge gives a message the number of its acknowledgement.
func (o *order) acknowledge(m *message) {
	if distance := o.acknowledged.Add(1) - int64(m.predecessors); distance <= math.MaxUint16 {
		m.distance = uint16(distance)
	}
}

// arrive records the first receive of a message. It reports whether the message has an order relative to
// earlier arrivals, and whether one of them has overtaken it.
func (o *order) arrive(m *message) (compared, overtaken bool) {
	next := o.next.Load()
	predecessors := int64(m.predecessors)

	// A group has one receiver at a time. If two race here, the lower value only weakens the check.
	if predecessors >= next {
		o.next.Store(predecessors + 1)
	}

	overtaken = m.distance > 0 && predecessors+int64(m.distance) < next
	return overtaken || (next > 0 && predecessors > 0), overtaken
}

// Sending records that one producer is about to send messages. Without this call, their order is checked
// only against the other messages of that producer.
func (l *Ledger) Sending(ids []ID) {
	if len(ids) == 0 || len(l.groups) == 0 {
		return
	}

	p := &l.producers[ids[0].Producer]
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		if m := p.at(id.Seq); m != nil && id.Group >= 0 {
			p.orders[id.Group].begin(m)
		}
	}
}

// Compared counts the received messages whose order was checked against another message of their group.
func (l *Ledger) Compared() int64 {
	return l.sum(func(p *producer) int64 { return p.compared })
}

// checkOrder judges the first receive of a message that has a group. leased is false if the response took so long
// that its lease may have ended, which lets the group go on before the response arrives.
func (p *producer) checkOrder(id ID, m *message, leased bool) {
	last, compared := p.last[id.Group]
	overtaken := id.Seq < last
	p.last[id.Group] = max(last, id.Seq)

	if leased {
		comparedToOthers, overtakenByOthers := p.orders[id.Group].arrive(m)
		compared = compared || comparedToOthers
		overtaken = overtaken || overtakenByOthers
	}

	if compared {
		p.compared++
	}
	if overtaken {
		p.result.Disorder++
	}
}
