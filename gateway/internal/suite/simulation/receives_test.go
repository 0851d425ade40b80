package simulation_test

import (
	"slices"
	"strings"
	"time"
)

// simPromptly is how long it may take, without faults, until a message that no client holds can be received. For a
// publication it includes the delivery to the queue.
const simPromptly = 3 * time.Second

// receive is a ReceiveMessage request.
type receive struct {
	ask
	hidden time.Duration
	empty  bool
}

// period is a time in which faults take effect, or gateways recover from them.
type period struct{ from, to time.Time }

// noteFaults records that faults took effect between two times.
func (h *history) noteFaults(from, to time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.faults = append(h.faults, period{from, to.Add(simOverdue)})
}

// troubled reports whether faults may have affected something between two times.
func (h *history) troubled(from, to time.Time) bool {
	return slices.ContainsFunc(h.faults, func(p period) bool { return !p.from.After(to) && !p.to.Before(from) })
}

// calmFrom returns the first time from at on that is followed by simPromptly without faults.
func (h *history) calmFrom(at time.Time) time.Time {
	for _, p := range h.faults {
		if !p.from.After(at.Add(simPromptly)) {
			at = latest(at, p.to)
		}
	}
	return at
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// lostLeases returns how many leases of one message the receives of a queue may have lost between two times, and
// when the last of these leases has certainly ended.
func (h *history) lostLeases(queue string, from, to time.Time) (n int, ended time.Time) {
	for _, r := range h.receives[queue] {
		last := r.to.at
		troubled := h.troubled(r.from.at, r.to.at)
		if troubled {
			last = last.Add(simOverdue) // a forwarded attempt can arrive late
		}
		if r.from.at.After(to) || last.Before(from) {
			continue
		}
		// A gateway repeats a receive only after a pause, so an instant response had a single attempt.
		took := r.to.at.Sub(r.from.at)
		repeated := lostForward.covers(troubled && took > 0)
		if !lostReceive.covers(r.verdict == unknown) && !repeated {
			continue
		}
		n++
		if repeated {
			n += int(took / max(r.hidden, time.Second))
		}
		ended = latest(ended, last.Add(r.hidden))
	}
	return n, ended
}

// checkReceives checks that every counted receive of a message reached a client or lost its response, and that
// the message was never hidden without a reason. m.got is sorted by count.
func (h *history) checkReceives(m *message, wrong func(*message, string, ...any)) {
	since, count := m.send.from.at, 0
	for i, d := range m.got {
		free, known := h.freeSince(m, i)
		if unseen := d.count - count - 1; unseen > 0 {
			lost, ended := h.lostLeases(m.queue, since, d.to.at)
			if unseen > lost {
				wrong(m, "its receive count went from %d to %d, but only %d receives lost their responses", count, d.count, lost)
				return
			}
			free = latest(free, ended)
		}
		// The next message of a FIFO group waits for a move, whose end no client sees.
		waitsForMove := m.deadLetters && strings.HasSuffix(m.queue, ".fifo")
		if known && !waitsForMove && h.missed(m.queue, h.calmFrom(free).Add(simPromptly), d) {
			wrong(m, "no client held it since %.3f, but it stayed hidden until it was received (count %d)", free.Sub(h.began).Seconds(), d.count)
			return
		}
		since, count = d.from.at, d.count
	}
}

// missed reports whether a receive found no message between due and a delivery, or the delivery itself waited.
func (h *history) missed(queue string, due time.Time, d *delivery) bool {
	if from := latest(due, d.from.at); d.to.at.Sub(from) > simPromptly+h.mayWait && !h.troubled(from, d.to.at) {
		return true
	}
	return slices.ContainsFunc(h.receives[queue], func(r *receive) bool {
		return r.empty && r.to.at.After(due) && r.over(d.from) && !h.troubled(r.to.at, r.to.at)
	})
}

// freeSince returns the time from which no client's request hid a message before its i-th delivery.
func (h *history) freeSince(m *message, i int) (free time.Time, known bool) {
	if m.send.verdict != done {
		return free, false
	}
	free = m.send.to.at
	for j, d := range m.got[:i] {
		replaced := slices.ContainsFunc(d.changes, func(c *change) bool { return c.verdict == done && c.over(m.got[i].to) })
		if j == i-1 && !replaced {
			free = latest(free, d.to.at.Add(d.hidden))
		}
		for _, c := range d.changes {
			if c.verdict != rejected && c.from.n < m.got[i].to.n {
				free = latest(free, c.to.at.Add(c.hidden))
			}
		}
	}
	if !m.fifo {
		return free, true
	}
	for _, o := range h.groups[m.queue+" "+m.group] {
		if o == m || m.send.over(o.send.from) {
			continue
		}
		deleted, ok := o.deletedAt()
		if !ok {
			return free, false
		}
		free = latest(free, deleted)
	}
	return free, true
}

// deletedAt returns when a delete of the message was acknowledged.
func (m *message) deletedAt() (at time.Time, ok bool) {
	for _, d := range m.got {
		for _, r := range d.deletes {
			if r.verdict == done {
				return r.to.at, true
			}
		}
	}
	return at, false
}

// checkHandles checks that a receipt handle was rejected only if its lease may have ended.
func (h *history) checkHandles(m *message, wrong func(*message, string, ...any)) {
	for _, d := range m.got {
		requests := slices.Clone(d.deletes)
		for _, c := range d.changes {
			requests = append(requests, &c.ask)
		}
		for _, r := range requests {
			held := d.hidden - h.mayEndEarly(d.from.at, r.to.at) - time.Millisecond
			if r.verdict == rejected && r.to.at.Before(d.from.at.Add(held)) && !m.settledByOthers(d, r.to) {
				wrong(m, "the handle of count %d was rejected during its lease", d.count)
			}
		}
	}
}

// settledByOthers reports whether the handle of another delivery may have deleted the message or ended d's lease.
func (m *message) settledByOthers(d *delivery, by instant) bool {
	mayApply := func(a *ask) bool { return a.verdict != rejected && a.from.n < by.n }
	return slices.ContainsFunc(m.got, func(o *delivery) bool {
		changed := slices.ContainsFunc(o.changes, func(c *change) bool { return mayApply(&c.ask) && !c.over(d.from) })
		return o != d && (changed || slices.ContainsFunc(o.deletes, mayApply))
	})
}
