package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/consumer/lease"
)

// backlogWait bounds how long a short poll waits for a backlog to be read. It is the longest wait of a long poll.
const backlogWait = 20 * time.Second

// If a partition's read still waits at the read bound, WatchBacklog returns an error. It does so boundNotice
// before its timeout, so that the error reaches the short poll in time.
const boundNotice = 3 * readYourWrites

// receiveBacklog calls receiveLoaded, and records an empty result so that later short polls can skip a useless wait.
func (q *Queue) receiveBacklog(ctx context.Context, owners []*owner, r ReceiveRequest) ([]Received, error) {
	began := time.Now()
	round := q.currentRound()
	got, err := q.receiveLoaded(ctx, owners, r)

	switch {
	case len(got) > 0 || q.waits.isClosed(): // Record nothing: after a close, confirmEmpty must still see the backlog.
	case errors.Is(ctx.Err(), context.Canceled) || r.clientLeft():
		abandoned(owners, round)
	case time.Since(began) > readYourWrites:
		waitedInVain(owners, round, began)
	}
	return got, err
}

// receiveLoaded retries a short poll until it gets messages, or until all messages that existed when it began have been
// read from the topic. It leaves a tenth of the time until the deadline of ctx for the response.
func (q *Queue) receiveLoaded(ctx context.Context, owners []*owner, r ReceiveRequest) ([]Received, error) {
	wait := backlogWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/10*9)
	}
	lastRound := time.Now().Add(wait - readYourWrites)
	ends := make(writtenEnds)

	for {
		loading, expected := pendingBelow(q.assignment.withUnserved(), ends, q.currentRound())
		served, err := q.assignment.ready(ctx)
		if err != nil {
			return nil, err
		}
		pending := loading || expected || !slices.Equal(served, owners)
		owners = served

		got, err := q.receiveNow(ctx, owners, r)
		mayRetry := (pending || q.unblocksGroups(owners)) && !q.waits.isClosed() && !r.clientLeft()
		if err != nil || len(got) > 0 || !mayRetry {
			return got, err
		}
		if !time.Now().Before(lastRound) {
			return nil, boundError(owners, q.currentRound())
		}
		if err := q.readable(ctx); err != nil {
			return nil, err
		}

		if !expected {
			awaitLoad(ctx, owners)
			continue
		}
		got, err = q.longPoll(ctx, ReceiveRequest{Wait: readYourWrites, Gone: r.Gone}, newCall(r.input(lease.Receive, r.Max)))
		if err != nil || len(got) > 0 {
			return got, err
		}
	}
}

// unblocksGroups reports whether an empty receive from a FIFO queue is worth another try because of moves. The receive may have
// dead-lettered the first messages of a group. The group then waits for that write, or is already ready again.
func (q *Queue) unblocksGroups(owners []*owner) bool {
	return q.spec.FIFO && slices.ContainsFunc(owners, func(o *owner) bool {
		s := o.status()
		return s.expectsMoves() || (s.hasReady && !s.awaitsBodies)
	})
}

// confirmEmpty checks a short poll that has found nothing and could not wait, because the queue is being handed off or the
// process is stopping. It returns nil if the queue is still served and has no message to deliver or read. Otherwise it
// returns an error, so that the poll is retried.
func (q *Queue) confirmEmpty(ctx context.Context) error {
	pending, err := q.WatchBacklog(ctx, 0)
	if pending {
		return ErrUnavailable
	}
	return err
}

// WatchBacklog waits until a message is available, the current backlog has been read from the topic, or about the given
// time has passed. It receives nothing, and reports whether a receive may find a message now or after more reading. The
// error is ErrBroken if the time runs out because other backlogs are being read.
//
// On a sharded queue, a short poll does not wait in Receive, because the waits of the shards would add up. The caller
// runs WatchBacklog on all shards concurrently instead.
func (q *Queue) WatchBacklog(ctx context.Context, wait time.Duration) (pending bool, err error) {
	owners, err := q.assignment.ready(ctx)
	if err != nil {
		return false, err
	}

	began := time.Now()
	round := q.currentRound()
	pending, err = q.watchUntil(ctx, owners, began.Add(wait))
	if err != nil {
		return true, fmt.Errorf("%w: %w", ErrBroken, err)
	}

	// The caller cancels ctx at its own deadline, which can be slightly earlier than the end of the wait time. That counts
	// as a timeout too.
	took := time.Since(began)
	expired := took > wait-readYourWrites
	if took > readYourWrites && (expired || !pending) {
		waitedInVain(owners, round, began)
	}
	return pending, nil
}

func (q *Queue) watchUntil(ctx context.Context, owners []*owner, lastRound time.Time) (pending bool, err error) {
	ends := make(writtenEnds)
	reportsBound := time.Until(lastRound) > boundNotice

	for {
		round := q.currentRound()

		// pendingBelow must precede anyReady. Otherwise the last messages could be loaded between the two checks, and
		// neither would see them.
		loading, expected := pendingBelow(q.assignment.withUnserved(), ends, round)
		ready := anyReady(owners, round)
		over := !time.Now().Before(lastRound) || ctx.Err() != nil || q.waits.isClosed()

		switch {
		case !slices.Equal(q.assignment.serving(), owners):
			return true, nil
		case !loading && !expected:
			return ready, nil
		case over, ready && !expected:
			return true, nil
		case reportsBound && time.Until(lastRound) < boundNotice && boundError(owners, round) != nil:
			return true, errWaitsAtBound
		case !expected:
			awaitLoad(ctx, owners)
		case q.watchBriefly(ctx):
			return true, nil
		}
	}
}

// anyReady reports whether a receive would find a message. A message whose body must be reread counts too, unless short
// polls have given up on the partition's reads.
func anyReady(owners []*owner, round deliveryRound) bool {
	return slices.ContainsFunc(owners, func(o *owner) bool {
		s := o.status()
		if s.awaitsBodies {
			return !s.faultLasts(round)
		}
		return s.hasReady
	})
}

// watchBriefly acts as a long poll for a moment, which makes the partitions reread evicted message bodies. It reports
// whether a receive would now get a message or an error.
func (q *Queue) watchBriefly(ctx context.Context) bool {
	watch := &call{watch: true, done: make(chan struct{})}
	_, err := q.longPoll(ctx, ReceiveRequest{Wait: readYourWrites}, watch)

	return isClosed(watch.done) || err != nil
}

// writtenEnds maps each owner to its partition's end offset at the time when a short poll first checked it.
type writtenEnds map[*owner]int64

// pendingBelow reports two reasons for a short poll to keep waiting. The first is that a partition is still reading the
// messages that existed when the poll began. The second is that a partition is reopening, or waits for message bodies, for
// its moves or for its parent. Faults and backlogs that polls have given up on are ignored. Each partition's end offset is saved in
// the map on first use.
//
// Each status is read only once, because a partition that changes from one reason to the other could otherwise show neither.
func pendingBelow(owners []*owner, ends writtenEnds, round deliveryRound) (loading, expected bool) {
	for _, o := range owners {
		s := o.status()
		if _, seen := ends[o]; !seen {
			ends[o] = s.written
		}
		if s.faultLasts(round) {
			continue
		}

		expected = expected || s.awaitsBodies || s.reopensWithMessages() || s.expectsMoves()
		if s.vain.backlog != round || !s.backlogHeldUp() {
			loading = loading || (s.wantsMore && s.cursor < ends[o])
			expected = expected || s.expectsAncestors()
		}
	}
	return loading, expected
}

// anyPending reports whether some partition may soon have a message that a receive does not find now.
func anyPending(owners []*owner) bool {
	return slices.ContainsFunc(owners, func(o *owner) bool {
		s := o.status()
		return s.behind() || s.expectsMessages() || s.reopensWithMessages()
	})
}

// awaitRecentSends waits briefly until all acknowledged sends have been read from the topic. If a partition is too slow,
// later calls skip it until it has read those messages. One throttled read would otherwise delay every receive.
func awaitRecentSends(ctx context.Context, owners []*owner) {
	var awaited []*owner
	var ends []int64
	for _, o := range owners {
		if s := o.status(); s.behind() && s.cursor >= o.awaited.Load() {
			awaited = append(awaited, o)
			ends = append(ends, s.written)
		}
	}

	if len(awaited) == 0 {
		return
	}

	began := time.Now()
	awaitLoad(ctx, awaited)
	if time.Since(began) < readYourWrites {
		return
	}

	for i, o := range awaited {
		o.awaited.Store(ends[i])
	}
}

// awaitLoad waits until the partitions have read all messages that are known to be written, but no longer than
// readYourWrites. It reports whether it had to wait.
func awaitLoad(ctx context.Context, owners []*owner) (waited bool) {
	var timer *time.Timer
	for _, o := range owners {
		passed := o.caughtUp()
		if passed == nil {
			continue
		}
		if !waited {
			waited = true
			timer = time.NewTimer(readYourWrites)
			defer timer.Stop()
		}
		select {
		case <-passed:
		case <-timer.C:
			return true
		case <-ctx.Done():
			return true
		}
	}
	return waited
}
