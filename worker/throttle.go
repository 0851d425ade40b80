package worker

import "time"

const (
	maxExtraReceives = 100
	// promptResponse is the longest time in which a full response shows a backlog. A slower receive has waited for
	// its messages, or the server is overloaded. Under steady traffic, receives then wait for up to twice as
	// long, which must stay below receiveGrace.
	promptResponse = 400 * time.Millisecond
)

// throttle decides how many extra receives (backlog.go) may run at once. That is the lowest of three numbers.
type throttle struct {
	// streak counts the consecutive responses that have shown a backlog. Each allows one more receive, which doubles
	// their number per round trip. Any other response resets it, so an idle Worker makes none.
	streak int
	// afterEmpty applies after an empty response: the queue has too few messages or FIFO groups for so many receives.
	afterEmpty ceiling
	// afterFailure applies after a failed receive: the server may have too few connections for so many.
	afterFailure ceiling

	groups map[string]struct{} // the FIFO groups in the responses of the streak
}

func newThrottle() throttle {
	return throttle{
		afterEmpty:   ceiling{lasts: time.Second}, // It costs little to hit this one again.
		afterFailure: ceiling{lasts: 30 * time.Second},
		groups:       map[string]struct{}{},
	}
}

func (t *throttle) limit() int { return min(t.streak, t.afterEmpty.value(), t.afterFailure.value()) }

// noteResponse adjusts the limit to the response to any receive.
func (t *throttle) noteResponse(r request, res response, took time.Duration) {
	empty := len(res.deliveries) == 0
	full := len(res.deliveries) >= r.limit
	prompt := took <= promptResponse

	if r.isExtra() {
		switch {
		case !res.firstTry, empty && !prompt:
			t.afterFailure.lower(r.rank / 2)
		case empty:
			t.afterEmpty.lower(r.rank - 1)
		}
	}

	if full && prompt {
		t.extendStreak(res.deliveries)
		return
	}
	t.streak = 0
	clear(t.groups)
}

// extendStreak counts a response that shows a backlog. In a FIFO queue, it must have a new group, because only one
// receive at a time can get the messages of a group.
func (t *throttle) extendStreak(list []*delivery) {
	if t.streak == maxExtraReceives {
		return
	}
	if !list[0].queue.fifo {
		t.streak++
		return
	}

	known := len(t.groups)
	for _, d := range list {
		t.groups[d.message.GroupID] = struct{}{}
	}
	if len(t.groups) > known {
		t.streak++
	}
}

// ceiling is a temporary limit of the extra receives.
type ceiling struct {
	lasts    time.Duration
	receives int
	until    time.Time
}

func (c *ceiling) value() int {
	if time.Now().Before(c.until) {
		return c.receives
	}
	return maxExtraReceives
}

// lower does not prolong a limit that is in effect, so that occasional failures cannot keep it down for good.
func (c *ceiling) lower(receives int) {
	c.receives = min(c.value(), receives)
	if now := time.Now(); !now.Before(c.until) {
		c.until = now.Add(c.lasts)
	}
}
