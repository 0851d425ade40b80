package consumer_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testfault"
)

// history records every request and response of a simulation's clients, and the commits that the server
// applied. The checks use only the history and the final content of the dead-letter topics.
type history struct {
	serverClock testfault.Clock
	clockErrors testfault.ClockErrors // of the gateways, relative to serverClock

	mu       sync.Mutex
	began    time.Time
	moments  int64
	messages map[string]*simMessage // by body
	order    []*simMessage
	receives []*simReceive
	purges   []*simPurge
	tasks    []*simPurge // move tasks
	drops    []simDrop
	forgets  []simForget
	retained []simRetention
	commits  []simCommit
	sessions []simSession
	journals map[string]*journalOf // by journalName
	silences []moment              // when reads of a topic began to get no response
	notes    []simNote
	logs     []simNote // of the gateways
	foreign  []string  // messages and handles of deleted queues that were delivered or accepted
}

// moment is a point in the history. Many events happen at the same virtual time; n orders them.
type moment struct {
	n  int64
	at time.Time
}

// never is after every moment.
var never = moment{n: math.MaxInt64}

func (m moment) before(o moment) bool { return m.n < o.n }

// verdict is what a client knows about the outcome of a request.
type verdict int

const (
	unknown verdict = iota // no response, or an error: it may have taken effect
	done
	refused // rejected: it had no effect
)

// request is one request of a client. Its verdict is unknown until the response arrives.
type request struct {
	from, to moment // to is zero while the request is in flight
	gateway  string
	verdict  verdict
	err      error
}

// over reports whether the response arrived before m.
func (r *request) over(m moment) bool { return r.to.n > 0 && r.to.before(m) }

// place is the position of a message in its topic.
type place struct{ partition, offset int64 }

// simMessage is one message body. A client's retry has a different body and the same deduplication ID.
type simMessage struct {
	queue         *simQueue
	body          string
	group         string
	deduplication string
	delay         time.Duration // after which it may be received
	send          request
	via           *gateway
	foreign       bool        // a Topic API writer has written it, or another queue has accepted it
	otherQueue    codec.Stamp // of a send to another queue of the topic
	stray         bool        // it was sent while its queue was being recreated, and is in the new topic
	outdated      bool        // its gateway had not read the latest generation
	acknowledged  time.Time   // when the gateway learned that it is stored, possibly after the response
	duplicate     bool        // the response reported a duplicate
	reported      place       // by the response to the send
	at            place
	placed        bool
	written       time.Time // known from a delivery
	deliveries    []*simDelivery
	dead          []simDead
}

// simReceive is one receive; its messages are deliveries.
type simReceive struct {
	request
	queue      *simQueue
	visibility time.Duration
	attempt    string
	long       bool
	max        int
	got        []*simDelivery
}

// simDelivery is one message in the response of a receive.
type simDelivery struct {
	message *simMessage
	call    *simReceive
	at      place
	handle  string
	count   int
	pauses  int
	deletes []*request
	changes []*simChange
}

type simChange struct {
	request
	visibility time.Duration // 0 for an undo, which may end the lease at once
	// undo means that the handle had receipt.UndoPrefix, and longestPause is the timeout of that request.
	undo         bool
	longestPause time.Duration
}

type simPurge struct {
	request
	queue *simQueue
}

// simDrop is the deletion of a dead-letter topic.
type simDrop struct {
	moment
	dead string
}

// simForget is the deletion of a queue's journal.
type simForget struct {
	moment
	queue *simQueue
}

// simRetention is a change of a queue's retention.
type simRetention struct {
	moment
	queue *simQueue
	d     time.Duration
}

// simRaise is a raise of a queue's retention period, as the catalog records it.
type simRaise struct{ at, expiredBefore time.Time }

// simDead is a message found in a dead-letter topic.
type simDead struct {
	at      place
	written time.Time
	seen    moment // when the topic was read: in the end, or before it was dropped
}

type simNote struct {
	moment
	text string
}

func newHistory() *history {
	return &history{began: time.Now(), messages: make(map[string]*simMessage), journals: make(map[string]*journalOf)}
}

// of qualifies a name with one incarnation of a queue.
func (q *simQueue) of(name string) string { return fmt.Sprintf("%d/%s", q.spec.Incarnation, name) }

// id returns the deduplication key, qualified with the queue's incarnation.
func (m *simMessage) id() string { return m.keyIn(m.queue) }

// keyIn returns the deduplication key that the message has in q.
func (m *simMessage) keyIn(q *simQueue) string {
	if q.spec.DeduplicatesPerGroup() {
		return q.of(m.group + "/" + m.deduplication)
	}
	return q.of(m.deduplication)
}

// message returns the message with a body.
func (h *history) message(body string) *simMessage {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.messages[body]
}

func (h *history) moment() moment {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.now()
}

func (h *history) noteForeign(what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.foreign = append(h.foreign, what)
}

// movingOut records a move task that is about to begin.
func (h *history) movingOut(p *simPurge, gateway string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tasks = append(h.tasks, p)
	p.from, p.gateway = h.now(), gateway
}

// mayBeMovedOut reports whether a task may have moved the message.
func (h *history) mayBeMovedOut(m *simMessage) bool {
	return slices.ContainsFunc(h.tasks, func(p *simPurge) bool {
		return m.mayBeStoredIn(p.queue) && (p.to.n == 0 || m.send.from.before(p.to) || mayTakeEffect.covers(p.verdict != done))
	})
}

// mayBeStoredIn reports whether the message may belong to q. A message that was sent while its queue was
// being recreated may be in the new topic.
func (m *simMessage) mayBeStoredIn(q *simQueue) bool {
	return q == m.queue || m.queue.deleted.Load() && q.name == m.queue.name && (mayTakeEffect.covers(m.send.verdict == unknown) || !m.send.over(q.born))
}

// dropping records that a dead-letter topic is about to be dropped.
func (h *history) dropping(dead string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.drops = append(h.drops, simDrop{h.now(), dead})
}

// droppedBetween reports whether the dead-letter topic of a queue was dropped.
func (h *history) droppedBetween(q *simQueue, from, to moment) bool {
	return slices.ContainsFunc(h.drops, func(d simDrop) bool {
		return deletedTarget.covers(d.dead == q.dead && from.before(d.moment) && d.before(to))
	})
}

// droppingJournal records that the journal of a queue is about to be dropped.
func (h *history) droppingJournal(q *simQueue) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.forgets = append(h.forgets, simForget{h.now(), q})
}

// journalDroppedBetween reports whether the journal of a queue was dropped.
func (h *history) journalDroppedBetween(q *simQueue, from, to moment) bool {
	return slices.ContainsFunc(h.forgets, func(f simForget) bool {
		return forgottenIDs.covers(f.queue == q && from.before(f.moment) && f.before(to))
	})
}

// now returns the next moment. h.mu is held.
func (h *history) now() moment {
	h.moments++
	return moment{h.moments, time.Now()}
}

func (h *history) note(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.notes = append(h.notes, simNote{h.now(), fmt.Sprintf(format, args...)})
}

// silenceReads records the beginning of a fault that leaves reads without a response.
func (h *history) silenceReads() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.silences = append(h.silences, h.now())
}

// rereadMayOutlastLease reports whether a receive has lasted longer than its lease while reads got no response.
func (h *history) rereadMayOutlastLease(r *simReceive) bool {
	return r.to.at.Sub(r.from.at) >= r.visibility && slices.ContainsFunc(h.silences, func(began moment) bool {
		return began.before(r.to) && r.from.at.Sub(began.at) < overdue
	})
}

// retain records the retention period that a queue is about to get.
func (h *history) retain(q *simQueue, d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.retained = append(h.retained, simRetention{h.now(), q, d})
	old := time.Duration(q.retention.Load())
	raise := &simRaise{time.Now(), time.Now().Add(-old)}
	if last := q.raise.Load(); d > old && (last == nil || raise.expiredBefore.After(last.expiredBefore)) {
		q.raise.Store(raise)
	}
}

// end records the response to a request.
func (h *history) end(r *request, v verdict, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r.to, r.verdict, r.err = h.now(), v, err
}

// sending records a message that is about to be sent.
func (h *history) sending(m *simMessage, gateway string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.messages[m.body] = m
	h.order = append(h.order, m)
	m.send.from, m.send.gateway = h.now(), gateway
}

// stored records the position of a message. A duplicate has the position of the original.
func (h *history) stored(m *simMessage, at place, duplicate bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m.reported = at
	m.at, m.placed, m.duplicate = at, !duplicate, duplicate
}

// acknowledge records that a gateway has learned that its write of a message is stored.
func (h *history) acknowledge(m *simMessage) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m.acknowledged = time.Now()
}

// receiving records a receive that is about to begin.
func (h *history) receiving(r *simReceive, gateway string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.receives = append(h.receives, r)
	r.from, r.gateway = h.now(), gateway
}

func (h *history) purging(p *simPurge, gateway string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.purges = append(h.purges, p)
	p.from, p.gateway = h.now(), gateway
}

// received records the response to a receive.
func (h *history) received(r *simReceive, got []consumer.Received) []*simDelivery {
	h.mu.Lock()
	defer h.mu.Unlock()
	r.to, r.verdict = h.now(), done
	for _, g := range got {
		m := h.messages[string(g.Record.Data)]
		if m == nil {
			panic(fmt.Sprintf("received %q, which nobody sent", g.Record.Data))
		}
		at := place{g.Partition, g.Offset}
		if !m.placed {
			m.at, m.placed = at, true
		}
		if m.queue != r.queue {
			if m.send.verdict == done && m.send.over(r.queue.born) {
				h.foreign = append(h.foreign, fmt.Sprintf("%s of incarnation %d was received from %d", m.body, m.queue.spec.Incarnation, r.queue.spec.Incarnation))
			}
			m.stray = true
			m.queue, m.at = r.queue, place{g.Partition, g.Offset} // sent while the queue was being recreated
		}
		m.written = h.serverClock.RightTime(g.Written.UnixMilli())
		d := &simDelivery{message: m, call: r, at: at, handle: g.Handle, count: g.ReceiveCount, pauses: g.PauseCount}
		r.got = append(r.got, d)
		m.deliveries = append(m.deliveries, d)
	}
	return r.got
}

// asking adds a delete or a visibility change to a delivery.
func (h *history) asking(add func(), r *request, gateway string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	add()
	r.from, r.gateway = h.now(), gateway
}

func (v verdict) String() string { return [...]string{"unknown", "done", "refused"}[v] }

// timeline describes what happened to messages, in time order.
func (h *history) timeline(messages ...*simMessage) string {
	type line struct {
		moment
		text string
	}
	var lines []line
	about := func(r *request, format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		lines = append(lines, line{r.from, fmt.Sprintf("%s> %s", r.gateway, text)})
		if r.to.n > 0 {
			what := r.verdict.String()
			if r.err != nil {
				what += ": " + r.err.Error()
			}
			lines = append(lines, line{r.to, fmt.Sprintf("%s< %s: %s", r.gateway, text, what)})
		}
	}
	queue := messages[0].queue
	for _, m := range messages {
		name := m.body
		about(&m.send, "send %s group %q id %q delay %v, by Topic API: %v", name, m.group, m.deduplication, m.delay, m.foreign)
		if m.placed || m.duplicate {
			lines = append(lines, line{m.send.to, fmt.Sprintf("   %s lies at %d/%d, duplicate: %v, outdated: %v", name, m.at.partition, m.at.offset, m.duplicate, m.outdated)})
		}
		for _, d := range m.deliveries {
			lines = append(lines, line{d.call.from, fmt.Sprintf("%s> receive for %v attempt %q", d.call.gateway, d.call.visibility, d.call.attempt)})
			lines = append(lines, line{d.call.to, fmt.Sprintf("%s< receive: %s count %d", d.call.gateway, name, d.count)})
			for _, r := range d.deletes {
				about(r, "delete %s count %d", name, d.count)
			}
			for _, c := range d.changes {
				if c.undo {
					about(&c.request, "undo %s count %d, pausing up to %v", name, d.count, c.longestPause)
				} else {
					about(&c.request, "change %s count %d to %v", name, d.count, c.visibility)
				}
			}
		}
		for _, d := range m.dead {
			lines = append(lines, line{moment{0, d.written}, fmt.Sprintf("   %s written to the dead-letter topic at %d/%d", name, d.at.partition, d.at.offset)})
		}
	}
	for _, p := range h.purges {
		if p.queue == queue {
			about(&p.request, "purge")
		}
	}
	for _, n := range h.notes {
		lines = append(lines, line{n.moment, "== " + n.text})
	}
	slices.SortStableFunc(lines, func(a, b line) int {
		if c := a.at.Compare(b.at); c != 0 {
			return c
		}
		return int(a.n - b.n)
	})
	var b strings.Builder
	for _, l := range lines {
		fmt.Fprintf(&b, "\n  %9.3fs %s", l.at.Sub(h.began).Seconds(), l.text)
	}
	return b.String()
}
