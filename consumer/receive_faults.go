package consumer

import (
	"errors"
	"slices"
	"time"

	"sqsgate/internal/ydb"
)

// A slow read, a failed read and a partition that is reopening say nothing about the messages behind them, so short polls
// wait for all three. Those waits are bounded, because a lasting fault would keep a worker from its other queues.

const (
	// faultWait is how long after a partition has become unreadable short polls wait for it. It fits into one poll.
	faultWait = 8 * time.Second
	// maxEmptySessions is how many read sessions may open in a row without a response before their partition is unreadable.
	maxEmptySessions = 3
)

// slowRead is a period in which short polls have waited for a readable partition, and the queue has delivered nothing.
// Progress does not end it, because heldUp does not recognize every backlog that has nothing to deliver.
type slowRead struct {
	round deliveryRound
	since time.Time
	stuck bool // it has lasted for over backlogWait
}

// trackReads notes when the partition has become unreadable, and forgets a slow read that has ended.
func (s *status) trackReads() {
	switch {
	case s.readsSucceed():
		s.unreadableSince = time.Time{}
	case s.unreadableSince.IsZero():
		s.unreadableSince = time.Now()
	}

	// A read that hangs looks slow at first, so that wait was for the same fault.
	waited := s.slow.round != 0 && s.slow.since.Before(s.unreadableSince)
	if waited && errors.Is(s.readErr, ydb.ErrNoResponse) {
		s.unreadableSince = s.slow.since
	}

	needsRead := s.behind() || s.awaitsBodies
	if !needsRead || !s.readsSucceed() {
		s.slow = slowRead{}
	}
}

// noteSlowRead records a poll that has waited in vain since began.
func (s *status) noteSlowRead(round deliveryRound, began time.Time) {
	if s.slow.round != round {
		s.slow = slowRead{round: round, since: began}
		return
	}
	s.slow.stuck = time.Since(s.slow.since) > backlogWait
}

// sessionsFail reports whether read sessions open, but keep ending before they return the messages that exist.
func (s status) sessionsFail() bool { return s.emptySessions > maxEmptySessions && s.behind() }

// readsSucceed reports whether the partition's loop runs, and its reads do not fail.
func (s status) readsSucceed() bool { return s.published && s.seesNewMessages() && !s.sessionsFail() }

// reopensWithMessages reports whether the partition may have messages, but no loop that could tell.
func (s status) reopensWithMessages() bool {
	return !s.published && !s.corrupt() && max(s.committed, s.durable) < max(s.written, s.cursor)
}

// faultLasts reports whether short polls have stopped waiting for the partition's reads.
func (s status) faultLasts(round deliveryRound) bool {
	if !s.unreadableSince.IsZero() {
		return time.Since(s.unreadableSince) >= faultWait
	}
	return s.slow.stuck && s.slow.round == round
}

// restartFaultWaits begins each faultWait anew if no partition can be read. Receives fail meanwhile instead of waiting,
// and the partition that recovers first may be an empty one.
func (q *Queue) restartFaultWaits() {
	owners := q.assignment.withUnserved()
	anyReadable := slices.ContainsFunc(owners, func(o *owner) bool {
		s := o.status()
		return s.readsSucceed() && !s.ended
	})
	if anyReadable {
		return
	}

	for _, o := range owners {
		o.changeStatus(func(s *status) { s.unreadableSince = time.Now() })
	}
}
