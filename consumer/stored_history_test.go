package consumer_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

const (
	closedHistories = 40
	// A history acts at the start of a slot, and is counted at countedAt within one. No message expires or becomes visible
	// in the minutes that follow, so the counts can be compared.
	historySlot = 20 * time.Minute
	countedAt   = 5 * time.Minute
)

// closedHistory is a random history of a queue that ends with the queue closed.
type closedHistory struct {
	*aged
	rnd     *rand.Rand
	began   time.Time
	crashed bool
	// moving means that a move was interrupted, at the given time.
	moving      bool
	interrupted time.Time
}

// A closed queue has the counts that it has after opening, and neither they nor a search read its deleted ranges.
func TestClosedCountsOfRandomHistories(t *testing.T) {
	testsize.Long(t)
	for seed := range uint64(closedHistories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 0))
			m := []mode{soleMode, homeMode}[rnd.IntN(2)]
			m.run(t, func(t *testing.T, m mode) {
				h := &closedHistory{aged: openAged(t, m, rnd.IntN(2) == 0), rnd: rnd, began: time.Now()}
				defer h.close()
				h.of.FIFO = seed%4 == 3
				h.allowMoves()

				for range 4 + rnd.IntN(8) {
					h.act()
				}
				h.closeQueue()
				h.compare()
			})
		})
	}
}

// awaitSlot waits for the start of the n-th next slot.
func (h *closedHistory) awaitSlot(n int) {
	h.t.Logf("%d slots pass", n)
	testcheck.Sleep(time.Duration(n)*historySlot - time.Since(h.began)%historySlot)
}

func (h *closedHistory) act() {
	switch h.rnd.IntN(8) {
	case 0:
		h.t.Log("a few messages are deleted")
		h.pass(1 + h.rnd.Int64N(3))
	case 1, 2:
		h.t.Log("a long range is deleted")
		h.pass(longRange + h.rnd.Int64N(longRange))
	case 3, 4:
		h.t.Log("a message fails")
		h.fail()
	case 5:
		h.t.Log("a message is delayed")
		h.send(message{body: "bad and delayed", delay: 900})
	case 6:
		h.t.Log("a message is moved")
		h.send(plain("bad and moved")...)
		_, err := startMove(h.t.Context(), h.c, h.c.Queue(h.of), consumer.TargetOf("x"), 1)
		testcheck.Must(h.t, err)
	default:
		h.awaitSlot(1)
	}
}

// closeQueue ends the history. Messages can expire and arrive while the queue is closed.
func (h *closedHistory) closeQueue() {
	for _, m := range h.failures {
		if h.rnd.IntN(2) == 0 {
			// It fails for a message that has expired.
			_ = h.c.Queue(h.of).ChangeVisibility(h.t.Context(), []consumer.VisibilityChange{{Handle: m.Handle}})
		}
	}

	switch h.rnd.IntN(6) {
	case 0:
		h.t.Log("a move is interrupted")
		h.moving = true
		h.interrupted = time.Now()
		h.send(plain("moving")...)
		h.interruptMove()
	case 1, 2:
		h.t.Log("the gateway crashes")
		h.crashed = true
		h.closeWithoutSnapshot()
	default:
		h.restart()
	}

	if slots := h.rnd.IntN(4); slots > 0 {
		h.awaitSlot(slots)
	}
	for range h.rnd.IntN(4) {
		delay := 900 * h.rnd.IntN(2)
		h.t.Logf("a message arrives with a delay of %d s", delay)
		h.send(message{body: "new", delay: delay})
	}
	testcheck.Sleep(countedAt - time.Since(h.began)%historySlot)
}

// compare counts and searches the closed queue, and then opens it.
func (h *closedHistory) compare() {
	ctx := h.t.Context()
	closed := make(map[string]consumer.Counts)
	h.wantRangesSkipped("a scrape", func() {
		depth, err := h.c.Depth(ctx, h.of)
		testcheck.Must(h.t, err)
		closed["a scrape"] = depth.Counts
	})

	var found []int64
	h.wantRangesSkipped("a search", func() { found = h.search(0) })

	h.wantRangesSkipped("a count", func() {
		var err error
		closed["a count"], err = h.c.CountsAt(ctx, h.of, nil)
		testcheck.Must(h.t, err)
	})
	if open := h.c.Open(h.of); open != h.moving {
		h.t.Errorf("open after a count: %v, want %v", open, h.moving)
	}

	q := h.c.Queue(h.of)
	testcheck.Sleep(time.Minute)
	want, err := q.Counts(ctx)
	testcheck.Must(h.t, err)

	for what, got := range closed {
		if got != want && !h.isDocumented(got, want) {
			h.t.Errorf("%s returned %+v, but the open queue has %+v", what, got, want)
		}
	}

	// A message that is being moved counts even if it is past the retention period, but a search may skip it then.
	missing := want.Visible + want.InFlight + want.Delayed - int64(len(found))
	skippedMove := missing == 1 && h.moving && time.Since(h.interrupted) > h.of.Settings.Retention
	if missing != 0 && !skippedMove {
		h.t.Errorf("a search found the offsets %v, but the open queue has %+v", found, want)
	}
}

// isDocumented reports whether edge case C2 permits a count: "All unread messages count as visible", even delayed
// ones. Without loading the queue, a count reads up to 2,000 messages or 1 MiB of a partition, and can be a minute
// old. Without a snapshot, the count reads the failures and the deleted messages behind them.
func (h *closedHistory) isDocumented(got, want consumer.Counts) bool {
	unread := want.Delayed - got.Delayed
	return h.crashed && unread > 0 && got.Visible == want.Visible+unread && got.InFlight == want.InFlight
}
