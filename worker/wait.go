package worker

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"
)

// After [Wait], a head leaves its handler, and pauses with its lease. Each successful call resumes some paused heads. A round
// without a success makes one call. If that goes on, this process may be at fault, so it gives its messages back.
// Any outcome other than Wait resumes heads as a success does, or bad messages could take up every round. But only a success
// shows that this process works.

const (
	round = time.Second
	// patience is how long a message waits before it is given back. It also spaces log records and rejected undos.
	patience = 10 * round
	// busyPatience replaces it while other calls succeed. Those may only filter messages, and hide a broken process.
	busyPatience = 5 * time.Minute
	// failuresOfAnOutage is how many messages must begin to wait, with no other outcome in between, to end the long polls.
	failuresOfAnOutage = 10
	// offerTime is the age up to which a failing message is given back. Then it stays, or its lease would never reach
	// the 12 hours that move it towards the dead-letter queue.
	offerTime = time.Hour

	maxPaused      = 2000
	maxPausedBytes = 64 << 20
)

// wait is the state of a delivery after Wait.
type wait struct {
	call    int       // identifies the first call that has made it wait; 0 if there is none
	since   time.Time // when that call returned
	pauses  backoff
	due     time.Time // when its pause ends
	failing bool      // it has failed alone although a later call than its first had succeeded
	leaving bool      // it is being given back
}

// waits is a Worker's state of Wait. Worker.mu guards it.
type waits struct {
	paused  []*delivery // heads, in the order of their last calls
	resumed []*delivery // heads that are ready or in a handler again
	blocked int         // handlers for which the Worker receives nothing, because of paused messages
	gauged  int         // this Worker's share of the metric
	calls   int         // of the handler
	logged  time.Time

	succeeded time.Time // when the call of the last success began
	fruitless int       // rounds that have begun since that success
	quiet     int       // rounds that have begun since the last outcome other than Wait
	failures  int       // messages that have begun to wait since then

	undoes    bool      // the server has accepted the last undo
	hasUndone bool      // it has accepted any, so the Worker may hold many more paused heads than it has handlers
	refused   time.Time // when it last rejected one
	burst     int       // messages given back since the last success, or receive in a round
}

// isDown reports whether the Worker receives only one message in each round.
func (s *waits) isDown() bool { return s.undoes && s.failures >= failuresOfAnOutage }

// pauseLocked takes the messages that wait out of j, whose handler has returned, and reports whether there are any.
func (w *Worker) pauseLocked(ctx context.Context, j *job) (waits bool) {
	s := &w.waits
	s.calls++
	s.resumed = slices.DeleteFunc(s.resumed, func(d *delivery) bool { return d.job == j })
	mustReturn := w.receivesEnded.Load() || slices.ContainsFunc(j.batch, isLost)

	succeeded, decided := false, false
	for i, r := range j.runs {
		first := slices.IndexFunc(r, func(d *delivery) bool { return !d.outcome.deletes() })
		succeeded = succeeded || first != 0
		decided = decided || r[0].outcome.kind != kindWait
		if first < 0 || r[first].outcome.kind != kindWait {
			continue
		}

		waits = true
		w.noteWaitLocked(ctx, r[first:], w.shape.pools && len(j.batch) > 1)
		if mustReturn {
			continue
		}
		for _, d := range r[first:] {
			d.stage = waiting
			d.job, d.run = nil, nil // They would keep the whole batch in memory.
		}
		j.runs[i] = r[:first]
		for _, d := range j.runs[i] {
			d.run = j.runs[i]
		}
		if first == 0 { // Otherwise the delete of its predecessors makes it ready.
			s.paused = append(s.paused, r[0])
		}
	}
	j.runs = slices.DeleteFunc(j.runs, func(r run) bool { return len(r) == 0 })

	if succeeded {
		s.succeeded = j.started
		s.fruitless, s.burst = 0, 0
	}
	if decided {
		s.quiet, s.failures = 0, 0
		w.resumeLocked(false)
	}
	if waits || s.gauged > 0 {
		w.countWaitsLocked()
	}
	return waits
}

// noteWaitLocked records a call that has ended with Wait for the first message of r. If the call was shared, the next is smaller.
func (w *Worker) noteWaitLocked(ctx context.Context, r run, shared bool) {
	s, head := &w.waits, r[0]
	if head.wait.call == 0 {
		s.failures++
	}
	for _, d := range r {
		if d.wait.call == 0 {
			d.wait = wait{call: s.calls, since: time.Now()}
		}
		if shared {
			d.weight = min(d.weight*failedBatchParts, w.shape.limit.messages)
		}
	}
	head.wait.due = time.Now().Add(head.wait.pauses.advance())

	id, reason := slog.String("message_id", head.message.ID), slog.String("error", head.outcome.reason)
	if !shared && !head.wait.failing && s.succeeded.After(head.wait.since) {
		head.wait.failing = true
		w.metrics.failing.Inc()
		w.log.LogAttrs(ctx, slog.LevelWarn, "message fails while others succeed", id, slog.String("group_id", head.message.GroupID), reason)
	}
	head.alone = head.wait.failing || w.needsOwnCallLocked(head)

	if time.Since(s.logged) >= patience {
		s.logged = time.Now()
		w.log.LogAttrs(ctx, slog.LevelWarn, "handler cannot work now; keeping its messages", id, slog.Int("messages", max(s.gauged, 1)), reason)
		if s.blocked > 0 {
			w.log.LogAttrs(ctx, slog.LevelWarn, "limit of waiting messages reached; receiving fewer", slog.Bool("server_undoes_receives", s.undoes))
		}
	}
}

// countWaitsLocked brings waits.blocked and the metric up to date. Without undo, a restart costs each message that the Worker
// holds an attempt, and no other Worker can take it over. So the Worker then holds only what its handlers could.
func (w *Worker) countWaitsLocked() {
	s := &w.waits
	s.paused = slices.DeleteFunc(s.paused, isGone)
	s.resumed = slices.DeleteFunc(s.resumed, func(d *delivery) bool { return isGone(d) || d.lost })
	for ; s.gauged < len(s.paused)+len(s.resumed); s.gauged++ {
		w.metrics.waiting.Inc()
	}
	for ; s.gauged > len(s.paused)+len(s.resumed); s.gauged-- {
		w.metrics.waiting.Dec()
	}

	var held load
	for _, head := range s.paused {
		for _, d := range w.runLocked(head) {
			held = held.plus(load{1, d.bytes})
		}
	}
	calls := map[int]bool{}
	if !s.undoes || held.exceeds(load{maxPaused, maxPausedBytes}) {
		for _, d := range s.paused {
			calls[d.wait.call] = true
		}
	}
	s.blocked = len(calls)
	w.changedLocked()
}

// resumeLocked makes the heads ready whose pauses have ended, or else one head, for a call of its own. The retries get
// only half of the handlers, because they may hang.
func (w *Worker) resumeLocked(onlyOne bool) {
	s, limit := &w.waits, w.batchLimit()
	now := time.Now()
	room := max(w.opts.Concurrency/2, 1) * limit.messages
	if !s.hasUndone && !w.shape.pools { // Each paused head keeps a handler idle anyway.
		room = w.opts.Concurrency
	}
	for _, d := range s.resumed {
		room -= d.load(limit).messages
	}

	if onlyOne && rand.N(2) == 0 { // The head that has failed least often has the best chance, but must not starve the others.
		best := slices.Index(s.paused, slices.MinFunc(s.paused, func(a, b *delivery) int { return cmp.Compare(a.wait.pauses.limit, b.wait.pauses.limit) }))
		s.paused[0], s.paused[best] = s.paused[best], s.paused[0]
	}
	s.paused = slices.DeleteFunc(s.paused, func(d *delivery) bool {
		if room <= 0 || d.wait.leaving || !onlyOne && now.Before(d.wait.due) {
			return false
		}
		room -= d.load(limit).messages
		if onlyOne {
			d.alone, room = true, 0
		}
		w.ready = append(w.ready, d)
		s.resumed = append(s.resumed, d)
		return true
	})
}

// runRounds makes the calls that no success prompts, until ctx ends.
func (w *Worker) runRounds(ctx, calls context.Context) error {
	for sleep(ctx, round) == nil {
		received := w.receiveIfDown(ctx, calls)
		w.startAfter(calls, func() {
			w.waits.fruitless++
			w.waits.quiet++
			if received { // What it gave back now would come before the messages that it has not yet tried.
				w.waits.burst = 0
				w.filling.flushed = time.Now()
			} else if len(w.waits.paused) > 0 {
				w.startGivingBackLocked()
				w.resumeLocked(w.waits.quiet > 1)
				w.countWaitsLocked()
			}
		})
	}
	return nil
}

// startGivingBackLocked gives back messages that have waited in vain. Their number doubles in each round while
// other Workers take them. If the server is not known to undo receives, any one message finds that out.
func (w *Worker) startGivingBackLocked() {
	s := &w.waits
	isBusy := w.handlers > w.opts.Concurrency/2 // The messages may come back, and hang in the other handlers.
	if time.Since(s.refused) < patience || s.undoes && isBusy {
		return
	}

	hold := patience
	if s.fruitless <= int(patience/round) {
		hold = busyPatience
	}
	left := 1 + s.burst
	for _, d := range s.paused {
		stays := time.Since(d.wait.since) < hold || d.wait.failing && time.Since(d.message.Sent) > offerTime
		if left > 0 && !d.wait.leaving && (!stays || !s.undoes) {
			left--
			d.wait.leaving = true
			d.giveBack <- struct{}{} // buffered
		}
	}
}

// giveBack undoes the receives of the paused head d and its successors. It returns false if the server refuses, which leaves
// them paused. After any other failure, another Worker may have them.
func (w *Worker) giveBack(ctx context.Context, d *delivery) bool {
	err := w.makeVisible(ctx, d, true, d.end)

	w.mu.Lock()
	w.waits.undoes = err == nil
	if permanent(err) {
		w.waits.refused = time.Now()
		d.wait.leaving = false
		w.mu.Unlock()
		return false
	}
	w.waits.hasUndone = w.waits.hasUndone || err == nil
	w.waits.burst++
	w.waits.failures = failuresOfAnOutage // Its own long polls would win the messages back.
	followers := w.loseLocked(ctx, d)
	for _, f := range followers {
		f.wait.call = d.wait.call
	}
	w.mu.Unlock()

	w.metrics.returned.Inc()
	w.returnUnhandled(ctx, followers)
	return true
}
