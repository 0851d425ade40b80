package topicclient

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"sqsgate/internal/repeats"
)

// A read session has one credit for all its partitions, and the server spends it on the oldest messages. This file keeps
// a slow partition from taking it all.
//
// A partition counts as at most one share of the buffer. Half a share is the window, which is both the most credit that
// the server gets, and the most that it may send of a partition beyond the commit. YDB before 26.1 ignores the latter. A
// partition then overflows, which means that it gets messages although it has its share, and the credit is withheld.
//
// If that lasts, the Reader holds the partition. It briefly opens a second session that names it, so that the server asks
// the first one to give it back. The Reader confirms that only when it has finished the partition's messages. Until then,
// the partition can commit, but gets no more. Only delays depend on this; to everything else, a hold is a handover.
//
// If the buffer is full, partitions that make no progress are held too, and shed all but their current batch.
const (
	maxShare = 8 << 20
	// holdAfter is how long other partitions wait for an overflowing one, or for a full buffer, before a hold.
	holdAfter = 2 * time.Second
	// holdTimeout is how long the server may take to ask for a partition. A hold that fails is not repeated sooner.
	holdTimeout = 10 * time.Second
	// shedAfter is how long a partition must have made no progress before it sheds messages. If it has shed them before,
	// shedAgainAfter applies, so that a slow partition is not downloaded again and again.
	shedAfter, shedAgainAfter = 5 * time.Second, 5 * time.Minute
	// abandonedAfter is how long a Reader without a running loop keeps the held partitions from other Readers.
	abandonedAfter = 10 * time.Second
	// warnAfter is how long the buffer may be full while other partitions wait, before that is logged.
	warnAfter = 10 * time.Second

	// A backlog that gets nothing for quotaWaitFrom seems to wait for its read quota, which takes less than quotaWaitUntil.
	quotaWaitFrom, quotaWaitUntil = time.Second, time.Minute
	// Meanwhile, the server gets 1/trickleParts of a window in each trickleInterval, up to a second window.
	trickleParts    = 128
	trickleInterval = 50 * time.Millisecond
)

var errHoldIgnored = errors.New("the server has not asked for the partitions")

// flow is the state of a session's flow control.
type flow struct {
	credit    int64     // that the server has left; one response can overdraw it
	fullSince time.Time // zero while the buffer has room
	grantedAt time.Time
	holding   bool
	shedTo    map[int64]int64 // by partition, the offset after the last message that was shed
	warned    repeats.Line
}

// full reports whether the buffer lacks room for a window. The mutex is held.
func (in *inbox) full() bool {
	room := in.limit
	for _, a := range in.assigned {
		room -= min(a.memory(), in.share)
	}
	return room < in.window
}

// noteOverflow is called before a partition gets messages. The mutex is held.
func (in *inbox) noteOverflow(a *assignment) {
	if a.memory() >= in.share && a.overflowedAt.IsZero() {
		a.overflowedAt = time.Now()
	}
}

func (in *inbox) overflows(a *assignment) bool {
	return !a.overflowedAt.IsZero() && a.receiving() && a.memory() >= in.share
}

// hungry reports whether a partition would take more messages, if it has any.
func (in *inbox) hungry(a *assignment) bool { return a.receiving() && a.memory() < in.window }

// regulate starts a hold if one is needed, and returns the credit to grant now. The mutex is held.
func (s *session) regulate(ctx context.Context, now time.Time) (credit int64) {
	in, f := s.inbox, &s.flow
	full := in.full()
	if !full {
		f.fullSince = time.Time{}
	} else if f.fullSince.IsZero() {
		f.fullSince = now
	}
	if full || in.has(in.overflows) {
		s.holdBlockers(ctx, now)
		return 0
	}

	// One read can take all the credit, and then wait for its partition's quota. So the window is granted in two halves,
	// which leaves the second one to the other partitions. If several backlogs wait, each takes the next grant, so small
	// ones follow until one is left over.
	switch {
	case f.credit <= in.window/2:
		credit = (in.window+1)/2 - min(0, f.credit)
	case now.Sub(f.grantedAt) >= trickleInterval && s.mayTrickle(now, quotaWaitFrom):
		credit = max(1, in.window/trickleParts, in.window-f.credit)
	default:
		return 0
	}
	f.credit += credit
	f.grantedAt = now
	return credit
}

// mayTrickle reports whether the credit may exceed the window, because a backlog has got nothing for at least the given
// time. The mutex is held.
func (s *session) mayTrickle(now time.Time, silence time.Duration) bool {
	return s.flow.credit < 2*s.inbox.window && s.inbox.has(func(a *assignment) bool {
		return a.receiving() && now.Sub(a.backlogAt) >= silence && now.Sub(a.backlogAt) < quotaWaitUntil
	})
}

// starves reports whether the full buffer has kept messages from an idle application for some time. The mutex is held.
func (s *session) starves(now time.Time, d time.Duration) bool {
	since := s.flow.fullSince
	return !since.IsZero() && now.Sub(since) >= d && s.inbox.idle && s.inbox.has(s.inbox.hungry)
}

// holdBlockers holds the partitions that keep others from getting credit. The mutex is held.
func (s *session) holdBlockers(ctx context.Context, now time.Time) {
	in := s.inbox
	if !in.looping || !in.has(in.hungry) {
		return
	}
	starves := s.starves(now, holdAfter)
	var blockers []*assignment
	for _, a := range in.assigned {
		a.shed = (a.shed && a.held) || (starves && s.stuck(now, a))
		overflows := in.overflows(a) && now.Sub(a.overflowedAt) >= holdAfter
		if a.receiving() && (overflows || a.shed) {
			blockers = append(blockers, a)
		}
	}
	s.startHold(ctx, blockers)
}

// startHold holds some partitions, unless another hold is running. The mutex is held.
func (s *session) startHold(ctx context.Context, blockers []*assignment) {
	if len(blockers) == 0 || s.flow.holding {
		return
	}
	s.flow.holding = true
	for _, a := range blockers {
		a.held = true
	}
	s.goroutines.Go(func() { s.hold(ctx, blockers) })
}

// stuck reports whether a partition should shed its messages if the buffer is full.
func (s *session) stuck(now time.Time, a *assignment) bool {
	patience := shedAfter
	if a.finished < s.flow.shedTo[a.partition] {
		patience = shedAgainAfter
	}
	return !a.attemptedAt.IsZero() && now.Sub(a.attemptedAt) >= patience && len(a.queue) > max(1, a.claimed)
}

// hold makes the server ask for some partitions.
func (s *session) hold(ctx context.Context, blockers []*assignment) {
	var partitions []int64
	for _, a := range blockers {
		partitions = append(partitions, a.partition)
	}
	holding, cancel := context.WithTimeout(ctx, holdTimeout)
	defer cancel()
	stream, end := context.WithCancel(holding)
	_, err := s.openStream(stream, end, partitions)
	if err == nil && s.inbox.awaitNone(holding, func(a *assignment) bool { return !a.stopping && slices.Contains(blockers, a) }) != nil {
		err = errHoldIgnored
	}
	end()

	if err != nil && ctx.Err() == nil {
		if s.flow.warned.ShouldLog(err) {
			s.warn("cannot pause partitions, so they may delay the others", slog.Any("partitions", partitions), slog.Any("error", err))
		}
		<-holding.Done()
	}
	s.inbox.update(func() {
		s.flow.holding = false
		for _, a := range blockers {
			a.held = a.stopping
			a.holdFailed = !a.stopping
		}
	})
}

// trim discards the messages that a stopping partition leaves to its next assignment. The mutex is held.
func (s *session) trim(now time.Time, a *assignment) {
	abandoned := !s.inbox.looping && now.Sub(s.inbox.loopEnded) >= abandonedAfter
	switch {
	case !a.stopping:
	case !a.held || abandoned:
		a.truncate(0)
	case a.shed:
		s.flow.shedTo[a.partition] = a.received
		a.truncate(1)
	}
}

func (s *session) warnOfFullBuffer() {
	s.inbox.mu.Lock()
	starves := s.starves(time.Now(), warnAfter)
	s.inbox.mu.Unlock()
	if starves && s.flow.warned.Due() {
		s.warn("slow partitions have filled the buffer, and delay the others; raise BufferBytes", slog.Int64("buffer_bytes", s.inbox.limit))
	}
}
