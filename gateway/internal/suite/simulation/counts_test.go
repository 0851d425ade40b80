package simulation_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"sqsgate/internal/testing/teststack"
)

// counts is a response of GetQueueAttributes.
type counts struct {
	ask
	queue                      string
	visible, inFlight, delayed int
}

func (c *counts) total() int { return c.visible + c.inFlight + c.delayed }

// readCounts asks a gateway for the counts of a queue.
func (w *simulation) readCounts(m *teststack.FleetMember, q simulated) *counts {
	c := &counts{queue: q.name}
	names := []string{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible", "ApproximateNumberOfMessagesDelayed"}
	attributes := teststack.Nested(w.callAt(context.Background(), m, &c.ask, "GetQueueAttributes", object{"QueueUrl": q.url, "AttributeNames": names}), "Attributes")
	for i, n := range []*int{&c.visible, &c.inFlight, &c.delayed} {
		*n, _ = strconv.Atoi(teststack.Text(attributes[names[i]])) // 0 if the request has failed
	}
	return c
}

// sampleCounts records the counts of the queues that have consumers, at random gateways.
func (w *simulation) sampleCounts(ctx context.Context, rnd *rand.Rand) {
	for teststack.Sleep(ctx, time.Duration(rnd.IntN(4000))*time.Millisecond) {
		m, over := w.pick(rnd)
		c := w.readCounts(m, w.queues[rnd.IntN(len(w.queues))])
		over()
		if c.verdict != done {
			continue
		}
		w.hit("count under load", 1)
		w.h.mu.Lock()
		w.h.counts = append(w.h.counts, c)
		w.h.mu.Unlock()
	}
}

// checkCounts checks that each sample includes every message that was certainly unfinished, and no other
// than those that may have been.
func (h *history) checkCounts(wrong func(*message, string, ...any)) {
	for _, c := range h.counts {
		minCount, maxCount := 0, 0
		for _, m := range h.order {
			if m.queue != c.queue || m.send.verdict == rejected || m.send.from.n > c.to.n {
				continue
			}
			if !m.hasDelete(func(a *ask) bool { return a.verdict == done && a.over(c.from) }) {
				maxCount++
			}
			if h.mustCount(c, m) && !m.hasDelete(func(a *ask) bool { return a.verdict != rejected && a.from.n < c.to.n }) {
				minCount++
			}
		}
		onlyDelayed := c.visible == 0 && c.inFlight == 0
		tooHigh := c.total() > maxCount && !pendingPublications.covers(onlyDelayed) && !estimatedCounts.covers(h.troubled(c.from.at, c.to.at))
		if c.total() < minCount || tooHigh {
			wrong(&message{queue: c.queue, body: "the count", send: c.ask}, "it is %d visible, %d not visible and %d delayed, but %d to %d messages were unfinished",
				c.visible, c.inFlight, c.delayed, minCount, maxCount)
		}
	}
}

// mustCount reports whether the message had certainly been stored in its queue, and the count may not miss it.
func (h *history) mustCount(c *counts, m *message) bool {
	recent := func(a *ask) bool { return c.total() > 0 && c.from.at.Sub(a.to.at) < teststack.CountsLag }
	acknowledged := !m.published && m.send.verdict == done && m.send.over(c.from)
	if acknowledged && !laggingCounts.covers(m.send.process != c.process && recent(&m.send)) {
		return true
	}
	// The owner that delivered a message has loaded it, so only a former owner can miss it.
	troubled := h.troubled(c.from.at, c.to.at)
	return slices.ContainsFunc(m.got, func(d *delivery) bool {
		return d.over(c.from) && !laggingCounts.covers(troubled && recent(d.ask))
	})
}

// wantCounts checks the counts of a queue at every gateway.
func (w *simulation) wantCounts(q simulated, visible, inFlight, delayed int) {
	for _, m := range w.All {
		c := w.readCounts(m, q)
		if c.verdict != done || c.visible != visible || c.inFlight != inFlight || c.delayed != delayed {
			w.T.Errorf("%s at %s has %d visible, %d not visible and %d delayed messages (%s), want %d, %d and %d%s",
				q.name, m.Name, c.visible, c.inFlight, c.delayed, c.verdict, visible, inFlight, delayed, w.h.story())
			return
		}
	}
}
