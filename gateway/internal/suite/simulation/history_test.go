package simulation_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/teststack"
)

// history records only the requests and responses that the simulated clients saw. A reported
// violation holds regardless of the effect of requests that got no response.
type history struct {
	serverClock testfault.Clock
	clockErrors testfault.ClockErrors // of the gateways, relative to serverClock

	mu    sync.Mutex
	began time.Time
	n     int64
	by    map[string]*message // by queue and body
	order []*message
	notes []note

	groups   map[string][]*message // by queue and group; check fills it
	receives map[string][]*receive // by queue
	counts   []*counts
	renamed  []renaming
	faults   []period // in order
	// mayWait is how much longer than simPromptly a receive may wait for a message after the faults.
	mayWait time.Duration
}

// instant is a point in the history; n orders events with the same time.
type instant struct {
	n  int64
	at time.Time
}

type note struct {
	instant
	text string
}

// verdict is what a client knows of its request.
type verdict string

const (
	unknown  verdict = "?" // it may have taken effect, at any time
	done     verdict = "done"
	rejected verdict = "refused"
)

// ask is a request.
type ask struct {
	at       string                 // the gateway
	process  *teststack.FleetMember // the gateway's process, if known
	from, to instant
	verdict  verdict
}

type message struct {
	queue, group, body string
	fifo               bool // its group's order is checked
	published          bool // send is a Publish request, so the message reaches its queue later
	deadLetters        bool // nobody deletes it, so it becomes a dead letter
	send               ask
	got                []*delivery
}

// delivery is a message in a receive response.
type delivery struct {
	*ask
	place   int // position in the response
	hidden  time.Duration
	count   int
	handle  string
	deletes []*ask
	changes []*change
}

// renaming is a repeated send that got another message ID than the first.
type renaming struct {
	m        *message
	again    ask
	from, to string
}

type change struct {
	ask
	hidden time.Duration
}

func newHistory() *history {
	return &history{began: time.Now(), by: make(map[string]*message), receives: make(map[string][]*receive)}
}

func (h *history) now() instant {
	h.n++
	return instant{h.n, time.Now()}
}

// instant returns the next instant.
func (h *history) instant() instant {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.now()
}

// expect registers a message that is about to be sent.
func (h *history) expect(m *message) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.by[m.queue+" "+m.body] = m
	h.order = append(h.order, m)
}

// repeated records the message IDs of a send and of its repetition. An ID is "" if its request has failed.
func (h *history) repeated(m *message, again ask, first, second string) {
	if first == "" || second == "" || first == second {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.renamed = append(h.renamed, renaming{m, again, first, second})
}

func (h *history) note(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.notes = append(h.notes, note{h.now(), fmt.Sprintf(format, args...)})
}

func (h *history) begin(a *ask, at string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.at, a.from, a.verdict = at, h.now(), unknown
}

func (h *history) end(a *ask, v verdict) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.to, a.verdict = h.now(), v
}

// over reports whether a request completed before another instant.
func (a *ask) over(i instant) bool { return a.to.n > 0 && a.to.n < i.n }

// check verifies the queue's guarantees against the history. It reports only the first violations,
// because one cause may have thousands, each with a long story.
func (h *history) check(t testing.TB) {
	h.mu.Lock()
	defer h.mu.Unlock()
	const maxReported = 5
	violations := 0
	wrong := func(m *message, format string, args ...any) {
		violations++
		if violations <= maxReported {
			t.Errorf("%s in %s: %s%s", m.body, m.queue, fmt.Sprintf(format, args...), h.story(m))
		}
	}
	h.groups = make(map[string][]*message)
	for _, m := range h.order {
		h.groups[m.queue+" "+m.group] = append(h.groups[m.queue+" "+m.group], m)
	}
	h.checkCounts(wrong)
	for _, r := range h.renamed {
		if !ownMessageID.covers(h.troubled(r.m.send.from.at, r.again.to.at)) {
			wrong(r.m, "it was sent twice, as %s at %s and %s at %s", r.from, r.m.send.at, r.to, r.again.at)
		}
	}
	for _, m := range h.order {
		if violations >= maxReported {
			return
		}
		deleted := slices.ContainsFunc(m.got, func(d *delivery) bool { return len(d.deletes) > 0 })
		if m.send.verdict == done && !deleted && !m.deadLetters {
			wrong(m, "it was sent, and is lost") // the final drain deletes all remaining messages
		}
		slices.SortStableFunc(m.got, func(a, b *delivery) int { return a.count - b.count })
		for i, d := range m.got {
			for _, o := range m.got {
				for _, r := range o.deletes {
					if r.verdict == done && r.over(d.from) {
						wrong(m, "received (count %d) after its delete was answered", d.count)
					}
				}
			}
			if i == 0 {
				continue
			}
			before := m.got[i-1]
			if before.count == d.count {
				wrong(m, "received twice with count %d", d.count)
			}
			early := h.mayEndEarly(before.from.at, d.to.at)
			if until := m.leased(i-1, d, early); d.to.at.Before(until.Add(-time.Millisecond)) {
				wrong(m, "received (count %d) %v before its lease ended", d.count, until.Sub(d.to.at))
			}
		}
		if m.fifo {
			h.inOrder(m, wrong)
		}
		if m.deadLetters {
			h.checkDeadLetter(m, wrong)
		}
		h.checkReceives(m, wrong)
		h.checkHandles(m, wrong)
	}
}

// leased returns the time until which the i-th delivery certainly hid the message from a later one. Any timeout may
// end early by the given time.
func (m *message) leased(i int, later *delivery, early time.Duration) time.Time {
	d := m.got[i]
	until := d.from.at.Add(d.hidden - early)
	shorten := func(c *change) {
		if to := c.from.at.Add(c.hidden - early); to.Before(until) {
			until = to
		}
	}
	for _, c := range d.changes {
		switch {
		case c.verdict == rejected || c.from.n > later.to.n:
		case c.verdict == done && c.over(later.from) && c.to.at.Before(until):
			until = c.from.at.Add(c.hidden - early)
		default:
			shorten(c)
		}
	}
	for _, o := range m.got[:i] { // an older handle of a standard queue changes it, too
		for _, c := range o.changes {
			if c.verdict != rejected && !c.over(d.from) && c.from.n < later.to.n {
				shorten(c)
			}
		}
	}
	return until
}

// inOrder checks that no earlier message of the same group was skipped.
func (h *history) inOrder(m *message, wrong func(*message, string, ...any)) {
	for _, o := range h.groups[m.queue+" "+m.group] {
		if o.send.verdict != done || !o.send.over(m.send.from) {
			continue
		}
		for _, d := range m.got {
			gone := slices.ContainsFunc(o.got, func(of *delivery) bool {
				return of.ask == d.ask && of.place < d.place || slices.ContainsFunc(of.deletes, func(r *ask) bool { return r.verdict != rejected && r.from.n < d.to.n })
			})
			if !gone {
				wrong(m, "received (count %d) before %s was deleted%s", d.count, o.body, h.story(o))
				return
			}
		}
	}
}

// lockedStory returns the notes while clients may be adding more.
func (h *history) lockedStory() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.story()
}

// complete returns the events of all messages, and then all receives and counts.
func (h *history) complete() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var lines []note
	for queue, receives := range h.receives {
		for _, r := range receives {
			lines = append(lines, r.notes(fmt.Sprintf("receive from %s for %v, empty: %v", queue, r.hidden, r.empty))...)
		}
	}
	for _, c := range h.counts {
		lines = append(lines, c.notes(fmt.Sprintf("count %s: %d visible, %d in flight, %d delayed", c.queue, c.visible, c.inFlight, c.delayed))...)
	}
	return "messages and faults" + h.story(h.order...) + "\n\nreceives and counts" + h.format(lines)
}

// notes returns the beginning of a request, and its end if it has one.
func (a *ask) notes(text string) []note {
	lines := []note{{a.from, a.at + "> " + text}}
	if a.to.n > 0 {
		lines = append(lines, note{a.to, fmt.Sprintf("%s< %s: %s", a.at, text, a.verdict)})
	}
	return lines
}

// story returns the events of some messages, interleaved with the faults.
func (h *history) story(messages ...*message) string {
	lines := slices.Clone(h.notes)
	for _, m := range messages {
		add := func(a *ask, format string, args ...any) {
			lines = append(lines, a.notes(fmt.Sprintf("%s in %s: %s", m.body, m.queue, fmt.Sprintf(format, args...)))...)
		}
		add(&m.send, "send to group %q", m.group)
		for _, d := range m.got {
			add(d.ask, "receive count %d for %v", d.count, d.hidden)
			for _, r := range d.deletes {
				add(r, "delete count %d", d.count)
			}
			for _, c := range d.changes {
				add(&c.ask, "change count %d to %v", d.count, c.hidden)
			}
		}
	}
	return h.format(lines)
}

// format sorts notes, and returns a line for each.
func (h *history) format(lines []note) string {
	slices.SortStableFunc(lines, func(a, b note) int { return byOrder(a.instant, b.instant) })
	var b strings.Builder
	for _, l := range lines {
		fmt.Fprintf(&b, "\n  %8.3f %s", l.at.Sub(h.began).Seconds(), l.text)
	}
	return b.String()
}
