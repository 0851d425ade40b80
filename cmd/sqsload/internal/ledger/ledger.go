package ledger

import (
	"slices"
	"sync"
	"time"
)

// ID identifies a message by its producer and its sequence number, counted from 0 in send order. Group
// is -1 if the message has no group.
type ID struct {
	Producer int
	Seq      int
	Group    int
}

// Result holds the ledger's counts. Lost and the fields after it are violations and should be 0.
type Result struct {
	Sent     int64 `json:"sent"`     // acknowledged sends
	Unsure   int64 `json:"unsure"`   // unconfirmed sends, which may or may not be stored
	Received int64 `json:"received"` // distinct messages
	Again    int64 `json:"again"`    // redelivered after the visibility timeout
	Deleted  int64 `json:"deleted"`  // acknowledged deletes
	Foreign  int64 `json:"foreign"`  // received, but not sent by this run

	Rejected     int64 `json:"rejected,omitempty"`      // sends with an error that rules out storing, such as RequestThrottled
	DeadLettered int64 `json:"dead_lettered,omitempty"` // received from the dead-letter queue, and not deleted before

	Missing int64 `json:"missing"` // acknowledged but not yet received when the run was aborted

	Lost       int64 `json:"lost"`        // acknowledged but never received; see also RequireFinish
	Duplicates int64 `json:"duplicates"`  // received while another lease was held
	CameBack   int64 `json:"came_back"`   // redelivered after an acknowledged delete
	Disorder   int64 `json:"disorder"`    // out of order within its group
	GroupTwice int64 `json:"group_twice"` // received while another receiver held the group
	Corrupt    int64 `json:"corrupt"`     // received with a different body
	Unsent     int64 `json:"unsent"`      // received although its send was rejected
}

// Broken counts the violations.
func (r Result) Broken() int64 {
	return r.Lost + r.Duplicates + r.CameBack + r.Disorder + r.GroupTwice + r.Corrupt + r.Unsent
}

// maxSeq keeps a corrupt message from growing the ledger without bound.
const maxSeq = 1 << 32

// Ledger tracks the messages of one run.
type Ledger struct {
	start      time.Time
	visibility time.Duration
	producers  []producer
	groups     []group
	mustFinish bool // see RequireFinish
}

// New creates a ledger for a queue with the given visibility timeout. groups is the number of message
// groups, or 0 for a standard queue.
func New(start time.Time, visibility time.Duration, producers, groups int) *Ledger {
	l := &Ledger{start: start, visibility: visibility, producers: make([]producer, producers), groups: make([]group, groups)}
	orders := make([]order, groups)
	for i := range l.producers {
		l.producers[i].last = map[int]int{}
		l.producers[i].orders = orders
	}
	return l
}

// RequireFinish makes a received message count as missing or lost until its delete is requested or it is
// dead-lettered. It must be called before any message is recorded.
func (l *Ledger) RequireFinish() { l.mustFinish = true }

// Sent records an acknowledged send.
func (l *Ledger) Sent(id ID) { l.producers[id.Producer].note(id, sent) }

// Unsure records an unconfirmed send.
func (l *Ledger) Unsure(id ID) { l.producers[id.Producer].note(id, unconfirmed) }

// Rejected records a send that the server rejected.
func (l *Ledger) Rejected(id ID) { l.producers[id.Producer].note(id, rejected) }

// Foreign records a received message that the run did not send.
func (l *Ledger) Foreign() { l.producers[0].count(func(r *Result) { r.Foreign++ }) }

// Corrupt records a received message whose body differs from what was sent.
func (l *Ledger) Corrupt(id ID) { l.producers[id.Producer].count(func(r *Result) { r.Corrupt++ }) }

// Knows reports whether an ID read from a message can be one of this run.
func (l *Ledger) Knows(id ID) bool {
	knownProducer := id.Producer >= 0 && id.Producer < len(l.producers)
	knownSeq := id.Seq >= 0 && id.Seq < maxSeq
	knownGroup := id.Group >= -1 && id.Group < len(l.groups)
	return knownProducer && knownSeq && knownGroup
}

// Awaits reports whether a message has not been received yet, and its send has not failed.
func (l *Ledger) Awaits(id ID) bool {
	p := &l.producers[id.Producer]
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.at(id.Seq)
	return m != nil && m.state&(received|unconfirmed|rejected) == 0
}

// Received records the messages of one response, in order. The request was sent at asked, and the
// response arrived at answered.
func (l *Ledger) Received(ids []ID, asked, responded time.Time) {
	until := asked.Add(l.visibility)
	for _, id := range ids {
		l.producers[id.Producer].received(id, l.since(asked), l.since(responded), l.since(until))
		if id.Group >= 0 && l.groups[id.Group].received(id, ids, responded, until) {
			l.producers[id.Producer].count(func(r *Result) { r.GroupTwice++ })
		}
	}
}

// Renewed records an acknowledged visibility change that was requested at asked. The leases now last
// one visibility timeout from that time.
func (l *Ledger) Renewed(ids []ID, asked time.Time) {
	until := asked.Add(l.visibility)
	for _, id := range ids {
		l.producers[id.Producer].renewed(id.Seq, l.since(until))
		if id.Group >= 0 {
			l.groups[id.Group].renewed(id, until)
		}
	}
}

// Deleting records that a delete is about to be sent. From now on, the server may deliver the next
// messages of the group.
func (l *Ledger) Deleting(id ID) {
	l.producers[id.Producer].deleting(id.Seq)
	if id.Group >= 0 {
		l.groups[id.Group].deleting(id)
	}
}

// Deleted records an acknowledged delete.
func (l *Ledger) Deleted(id ID, responded time.Time) {
	l.producers[id.Producer].deleted(id.Seq, l.since(responded))
}

// DeadLettered records a message that was received from the dead-letter queue at the given time.
func (l *Ledger) DeadLettered(id ID, at time.Time) {
	l.producers[id.Producer].deadLettered(id.Seq, l.since(at))
}

// Owed counts the messages that would be lost if the run ended now.
func (l *Ledger) Owed() int64 { return l.Result(true).Lost }

// Missing counts the acknowledged messages that have not been received yet.
func (l *Ledger) Missing() int64 {
	return l.sum(func(p *producer) int64 { return p.missing })
}

// sum adds up one count of all producers. It calls count with the producer locked.
func (l *Ledger) sum(count func(*producer) int64) (total int64) {
	for i := range l.producers {
		p := &l.producers[i]
		p.mu.Lock()
		total += count(p)
		p.mu.Unlock()
	}
	return total
}

// Seen counts the deliveries, including redeliveries.
func (l *Ledger) Seen() (seen int64) {
	r := l.Result(false)
	return r.Received + r.Again
}

// Held counts the messages that were received and are neither deleted nor dead-lettered.
func (l *Ledger) Held() (held int64) {
	r := l.Result(false)
	return r.Received - r.Deleted - r.DeadLettered
}

// Result returns the totals. Outstanding messages count as lost if settled is true, which means that
// the run waited long enough for them, and otherwise as missing.
func (l *Ledger) Result(settled bool) (sum Result) {
	for i := range l.producers {
		p := &l.producers[i]
		p.mu.Lock()
		r := p.result
		owed := p.missing
		if l.mustFinish {
			owed += p.unfinished
		}
		if settled {
			r.Lost = owed
		} else {
			r.Missing = owed
		}
		p.mu.Unlock()
		sum = sum.plus(r)
	}
	return sum
}

func (l *Ledger) since(t time.Time) time.Duration { return t.Sub(l.start) }

// group is the lease on the messages of a group.
type group struct {
	mu   sync.Mutex
	held []holding // few entries, normally from one receiver
}

type holding struct {
	id    ID
	until time.Time
}

// received records id, one of the ids in a response. It reports whether another receive still held a
// lease on the group.
func (g *group) received(id ID, ids []ID, responded, until time.Time) (twice bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = slices.DeleteFunc(g.held, func(h holding) bool { return h.id == id || !h.until.After(responded) })
	for _, h := range g.held {
		twice = twice || !slices.Contains(ids, h.id) // from another response
	}
	g.held = append(g.held, holding{id, until})
	return twice
}

func (g *group) renewed(id ID, until time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.held {
		if g.held[i].id == id {
			g.held[i].until = until
		}
	}
}

func (g *group) deleting(id ID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = slices.DeleteFunc(g.held, func(h holding) bool { return h.id == id })
}
