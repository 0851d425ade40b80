package ledger

import (
	"slices"
	"sync"
	"time"
)

// ID names a message: the Seq-th of a producer, counted from 0 in the order of
// sending. Group is -1 without one.
type ID struct {
	Producer int
	Seq      int
	Group    int
}

// Result is what was seen. Everything from Lost on should be 0.
type Result struct {
	Sent     int64 `json:"sent"`     // answered
	Unsure   int64 `json:"unsure"`   // no answer: may or may not be there
	Received int64 `json:"received"` // different messages
	Again    int64 `json:"again"`    // received again after the lease ran out
	Deleted  int64 `json:"deleted"`  // answered
	Foreign  int64 `json:"foreign"`  // received, of no message of this run

	Rejected     int64 `json:"rejected,omitempty"`      // sends with an error that rules out storing, such as RequestThrottled
	DeadLettered int64 `json:"dead_lettered,omitempty"` // received from the dead-letter queue, and not deleted before

	Missing int64 `json:"missing"` // answered sends, not received when the run was cut; may be anywhere

	Lost       int64 `json:"lost"`        // answered sends that were never received; see also RequireFinish
	Duplicates int64 `json:"duplicates"`  // received while another lease held
	CameBack   int64 `json:"came_back"`   // received after an answered delete
	Disorder   int64 `json:"disorder"`    // received after a later one of its producer and group
	GroupTwice int64 `json:"group_twice"` // received while another receiver held the group
	Corrupt    int64 `json:"corrupt"`     // received with another body
	Unsent     int64 `json:"unsent"`      // received, though its send was refused
}

// Broken counts the broken promises.
func (r Result) Broken() int64 {
	return r.Lost + r.Duplicates + r.CameBack + r.Disorder + r.GroupTwice + r.Corrupt + r.Unsent
}

// maxSeq keeps a damaged message from growing the ledger without bound.
const maxSeq = 1 << 32

// Ledger follows the messages of one run.
type Ledger struct {
	start      time.Time
	visibility time.Duration
	producers  []producer
	groups     []group
	mustFinish bool // see RequireFinish
}

// New makes a ledger for a queue with the given visibility timeout. groups is
// how many there are, 0 on a standard queue.
func New(start time.Time, visibility time.Duration, producers, groups int) *Ledger {
	l := &Ledger{start: start, visibility: visibility, producers: make([]producer, producers), groups: make([]group, groups)}
	for i := range l.producers {
		l.producers[i].last = map[int]int{}
	}
	return l
}

// RequireFinish makes a received message count as missing or lost until its delete is requested or it is
// dead-lettered. It must be called before any message is recorded.
func (l *Ledger) RequireFinish() { l.mustFinish = true }

// Sent notes an answered send.
func (l *Ledger) Sent(id ID) { l.producers[id.Producer].note(id.Seq, sent) }

// Unsure notes a send without an answer.
func (l *Ledger) Unsure(id ID) { l.producers[id.Producer].note(id.Seq, unsure) }

// Refused notes a send that the server refused.
func (l *Ledger) Refused(id ID) { l.producers[id.Producer].note(id.Seq, refused) }

// Foreign notes a received message that the run did not send.
func (l *Ledger) Foreign() { l.producers[0].count(func(r *Result) { r.Foreign++ }) }

// Corrupt notes a received message with another body than it was sent with.
func (l *Ledger) Corrupt(id ID) { l.producers[id.Producer].count(func(r *Result) { r.Corrupt++ }) }

// Knows reports whether an ID read from a message can be one of this run.
func (l *Ledger) Knows(id ID) bool {
	return id.Producer >= 0 && id.Producer < len(l.producers) &&
		id.Seq >= 0 && id.Seq < maxSeq &&
		id.Group >= -1 && id.Group < len(l.groups)
}

// Received notes the messages of one answer, in its order: the request was sent
// at asked and answered at answered.
func (l *Ledger) Received(ids []ID, asked, answered time.Time) {
	until := asked.Add(l.visibility)
	for _, id := range ids {
		l.producers[id.Producer].received(id, l.since(asked), l.since(answered), l.since(until))
		if id.Group >= 0 && l.groups[id.Group].received(id, ids, answered, until) {
			l.producers[id.Producer].count(func(r *Result) { r.GroupTwice++ })
		}
	}
}

// Renewed notes that the server has answered a change of the messages' visibility timeout, asked
// for at asked: their leases last as long from then on.
func (l *Ledger) Renewed(ids []ID, asked time.Time) {
	until := asked.Add(l.visibility)
	for _, id := range ids {
		l.producers[id.Producer].renewed(id.Seq, l.since(until))
		if id.Group >= 0 {
			l.groups[id.Group].renewed(id, until)
		}
	}
}

// Deleting notes that a delete is being asked for: from here on the server may
// let others have what the message kept back.
func (l *Ledger) Deleting(id ID) {
	l.producers[id.Producer].deleting(id.Seq)
	if id.Group >= 0 {
		l.groups[id.Group].released(id)
	}
}

// Deleted notes an answered delete.
func (l *Ledger) Deleted(id ID, answered time.Time) {
	l.producers[id.Producer].deleted(id.Seq, l.since(answered))
}

// DeadLettered records a message that was received from the dead-letter queue at the given time.
func (l *Ledger) DeadLettered(id ID, at time.Time) {
	l.producers[id.Producer].deadLettered(id.Seq, l.since(at))
}

// Owed counts the messages that would be lost if the run ended now.
func (l *Ledger) Owed() int64 { return l.Result(true).Lost }

// Missing counts the answered sends that were not received yet.
func (l *Ledger) Missing() (missing int64) {
	for i := range l.producers {
		p := &l.producers[i]
		p.mu.Lock()
		missing += p.missing
		p.mu.Unlock()
	}
	return missing
}

// Seen counts the messages received, each as often as it came.
func (l *Ledger) Seen() (seen int64) {
	for i := range l.producers {
		p := &l.producers[i]
		p.mu.Lock()
		seen += p.result.Received + p.result.Again
		p.mu.Unlock()
	}
	return seen
}

// Held counts the messages that were received and are neither deleted nor dead-lettered.
func (l *Ledger) Held() (held int64) {
	for i := range l.producers {
		p := &l.producers[i]
		p.mu.Lock()
		held += p.result.Received - p.result.Deleted - p.result.DeadLettered
		p.mu.Unlock()
	}
	return held
}

// Result sums up. Messages that are missing count as lost when the run went on
// until they should have come.
func (l *Ledger) Result(settled bool) (sum Result) {
	for i := range l.producers {
		p := &l.producers[i]
		p.mu.Lock()
		r, owed := p.result, p.missing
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
	held []holding // a few: one receiver's
}

type holding struct {
	id    ID
	until time.Time
}

// received notes one message of an answer with all of ids, and reports whether
// the lease of another receive on the group still held.
func (g *group) received(id ID, ids []ID, answered, until time.Time) (twice bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = slices.DeleteFunc(g.held, func(h holding) bool { return h.id == id || !h.until.After(answered) })
	for _, h := range g.held {
		twice = twice || !slices.Contains(ids, h.id) // of another answer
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

func (g *group) released(id ID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = slices.DeleteFunc(g.held, func(h holding) bool { return h.id == id })
}
