package consumer_test

import (
	"fmt"
	"slices"
	"strings"
)

// complete returns all that a run has recorded, in sections. Their times are comparable.
func (h *history) complete() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var b strings.Builder
	line := func(m moment, format string, args ...any) {
		fmt.Fprintf(&b, "\n  %9.3fs %s", m.at.Sub(h.began).Seconds(), fmt.Sprintf(format, args...))
	}
	b.WriteString("faults and logs")
	events := slices.Concat(h.notes, h.logs)
	slices.SortFunc(events, func(a, b simNote) int { return int(a.n - b.n) })
	for _, e := range events {
		line(e.moment, "%s", e.text)
	}
	var queues []*simQueue
	messages := make(map[*simQueue][]*simMessage)
	for _, m := range h.order {
		if messages[m.queue] == nil {
			queues = append(queues, m.queue)
		}
		messages[m.queue] = append(messages[m.queue], m)
	}
	for _, q := range queues {
		fmt.Fprintf(&b, "\n\nmessages of %s, incarnation %x%s", q.name, q.spec.Incarnation, h.timeline(messages[q]...))
	}
	b.WriteString("\n\nreceives")
	for _, r := range h.receives {
		line(r.from, "%s> receive %d of %s for %v, attempt %q, long: %v", r.gateway, r.max, r.queue.name, r.visibility, r.attempt, r.long)
		if r.to.n > 0 {
			line(r.to, "%s< %d messages, %v: %v", r.gateway, len(r.got), r.verdict, r.err)
		}
	}
	b.WriteString("\n\nread sessions")
	for _, s := range h.sessions {
		line(s.moment, "%+v", s.ReadSessionEvent)
	}
	b.WriteString("\n\ncommits")
	for _, c := range h.commits {
		line(c.moment, "%+v", c.CommitEvent)
	}
	return b.String()
}
