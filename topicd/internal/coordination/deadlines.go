package coordination

import (
	"container/heap"
	"time"
)

// Next returns when Tick has something to do, or false if nothing can time out.
func (n *Node) Next() (time.Time, bool) {
	if len(n.deadlines) == 0 {
		return time.Time{}, false
	}
	return n.deadlines[0].at, true
}

// Tick ends the sessions and waits that have timed out.
func (n *Node) Tick(now time.Time) {
	for len(n.deadlines) > 0 && !n.deadlines[0].at.After(now) {
		if d := n.deadlines[0]; d.waiter != nil {
			n.resolve(d.waiter, success(), false)
			n.remove(d.waiter)
		} else {
			n.destroy(d.session)
		}
	}
}

// deadline is the timeout of a session or of a waiter.
type deadline struct {
	at       time.Time
	position int // in the heap, from 1; 0 while the deadline is not set
	session  *session
	waiter   *hold
}

// deadlines is a heap with the earliest deadline first.
type deadlines []*deadline

func (h *deadlines) set(d *deadline, at time.Time) {
	h.clear(d)
	d.at = at
	heap.Push(h, d)
}

func (h *deadlines) clear(d *deadline) {
	if d.position > 0 {
		heap.Remove(h, d.position-1)
	}
}

func (h deadlines) Len() int { return len(h) }

func (h deadlines) Less(i, j int) bool { return h[i].at.Before(h[j].at) }

func (h deadlines) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].position, h[j].position = i+1, j+1
}

func (h *deadlines) Push(x any) {
	d := x.(*deadline) //nolint:errcheck // only set pushes
	*h = append(*h, d)
	d.position = len(*h)
}

func (h *deadlines) Pop() any {
	last := len(*h) - 1
	d := (*h)[last]
	(*h)[last] = nil
	d.position = 0
	*h = (*h)[:last]
	return d
}
