package consumer

import "time"

// A backlog that is blocked or delayed looks like any other until it is read, and each short poll would hold its worker
// for that long. So once a poll has waited in vain behind such messages, later ones do not wait. They do again when the
// queue has delivered a message, or when the partition has caught up, because the next backlog may be deliverable.

// backlogGap is how long a partition must have been caught up before more held-up messages are a new backlog. One read can
// take 8 s, so a steady producer's backlog comes and goes.
const backlogGap = 10 * time.Second

// deliveryRound numbers the periods between the deliveries of a queue, from 1.
type deliveryRound uint64

// vainWaits says when short polls stopped waiting for the held-up backlog of a partition.
type vainWaits struct {
	backlog  deliveryRound // the round in which they stopped, or 0
	caughtUp time.Time     // since when the partition has had no backlog; zero if it has one
}

func (q *Queue) currentRound() deliveryRound { return deliveryRound(q.deliveries.Load() + 1) }

// forgetEndedWaits clears the marks of what a poll would not wait for now.
func (s *status) forgetEndedWaits() {
	s.trackReads()

	v := &s.vain
	if v.backlog == 0 {
		return
	}

	pending := s.behind() || s.awaitsAncestors
	switch {
	case !pending && !s.heldUp, !v.caughtUp.IsZero() && time.Since(v.caughtUp) > backlogGap:
		v.backlog = 0
		v.caughtUp = time.Time{}
	case pending:
		v.caughtUp = time.Time{}
	case v.caughtUp.IsZero():
		v.caughtUp = time.Now()
	}
}

// backlogHeldUp reports whether the messages that are not loaded yet are probably not deliverable either.
func (s status) backlogHeldUp() bool { return s.heldUp || s.awaitsAncestors }

// waitedInVain notes that a poll has waited since began without finding a message. A wait for a turn says nothing
// about the partition, so it does not count.
func waitedInVain(owners []*owner, round deliveryRound, began time.Time) {
	abandoned(owners, round)
	for _, o := range owners {
		if !o.awaitsTurn() {
			o.changeStatus(func(s *status) { s.noteSlowRead(round, began) })
		}
	}
}

// abandoned notes that a waiting poll has ended without a message. A slow read or an impatient client must not end the
// drain of a deliverable backlog, so this counts only where the backlog is held up.
func abandoned(owners []*owner, round deliveryRound) {
	for _, o := range owners {
		if o.awaitsTurn() {
			continue
		}

		o.changeStatus(func(s *status) {
			if s.backlogHeldUp() {
				s.vain.backlog = round
			}
		})
	}
}

// AbandonBacklog reports that the client of a short poll has left, where the poll cannot see that: it was forwarded, or
// waited with WatchBacklog.
func (q *Queue) AbandonBacklog() { abandoned(q.assignment.serving(), q.currentRound()) }

// clientLeft reports whether Gone has signaled that the client has left.
func (r *ReceiveRequest) clientLeft() bool {
	if r.Gone == nil {
		return false
	}

	select {
	case <-r.Gone():
		return true
	default:
		return false
	}
}
