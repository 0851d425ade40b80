package consumer

import (
	"context"
	"slices"
	"time"

	"sqsgate/consumer/lease"
)

// backlogWait bounds how long a short poll waits for a backlog to be read. It is the longest wait of a long poll.
const backlogWait = 20 * time.Second

// receiveBacklog is receiveLoaded for as long as waiting helps.
func (q *Queue) receiveBacklog(ctx context.Context, owners []*owner, r ReceiveRequest) ([]Received, error) {
	began := time.Now()
	got, err := q.receiveLoaded(ctx, owners, r, q.patience.begin())

	inVain := time.Since(began) > readYourWrites || ctx.Err() != nil || r.clientLeft()
	if len(got) == 0 && inVain {
		q.patience.waitedInVain(owners)
	}
	return got, err
}

// receiveLoaded repeats receiveNow while it finds nothing and an owner is reading messages that exist by now. Later
// sends do not prolong that. It leaves a tenth of the time until the deadline of ctx for the response.
func (q *Queue) receiveLoaded(ctx context.Context, owners []*owner, r ReceiveRequest, scope waitScope) ([]Received, error) {
	wait := backlogWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/10*9)
	}
	lastRound := time.Now().Add(wait - readYourWrites)
	ends := writtenEnds(owners)

	for {
		loading, expected := pendingBelow(owners, ends, scope)
		got, err := q.receiveNow(ctx, owners, r)
		mayRetry := (loading || expected) && time.Now().Before(lastRound) && !q.waits.isClosed() && !r.clientLeft()
		if err != nil || len(got) > 0 || !mayRetry {
			return got, err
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

// confirmEmpty checks a short poll that has found nothing and could not wait, because the queue is being handed off or
// the process is stopping. It returns an error unless the queue is still served, and has neither a message nor a backlog
// left to read, so that the poll is retried.
func (q *Queue) confirmEmpty(ctx context.Context) error {
	pending, err := q.WatchBacklog(ctx, 0)
	if pending {
		return ErrUnavailable
	}
	return err
}

// WatchBacklog waits until a receive would find a message, or until the messages that exist by now are read. It leases
// nothing, and waits for about the given time at most. It reports whether a receive may find a message now or after more reading.
//
// A short poll of a shard does not wait for a backlog, because the waits of several shards would add up. Its caller
// watches their backlogs at the same time instead.
func (q *Queue) WatchBacklog(ctx context.Context, wait time.Duration) (pending bool, err error) {
	owners, err := q.assignment.ready(ctx)
	if err != nil {
		return false, err
	}
	began := time.Now()
	lastRound := began.Add(wait)
	ends := writtenEnds(owners)
	scope := q.patience.begin()

	for {
		// In the other order, the last messages could be loaded between the two checks, and neither would see them.
		loading, expected := pendingBelow(owners, ends, scope)
		ready := slices.ContainsFunc(owners, func(o *owner) bool { return o.status().hasReady })
		over := !time.Now().Before(lastRound) || ctx.Err() != nil || q.waits.isClosed()

		switch {
		case !loading && !expected:
			if !ready && time.Since(began) > readYourWrites {
				q.patience.waitedInVain(owners)
			}
			return ready, nil
		case over, ready && !expected:
			return true, nil
		case !expected:
			awaitLoad(ctx, owners)
		case q.watchBriefly(ctx):
			return true, nil
		}
	}
}

// watchBriefly waits like a long poll, so that the owners read missing bodies. It reports whether a receive would now
// find a message or an error.
func (q *Queue) watchBriefly(ctx context.Context) bool {
	watch := &call{watch: true, done: make(chan struct{})}
	_, err := q.longPoll(ctx, ReceiveRequest{Wait: readYourWrites}, watch)

	select {
	case <-watch.done:
		return true
	default:
		return err != nil
	}
}

// writtenEnds returns for each owner the offset after the last message that it knows of.
func writtenEnds(owners []*owner) []int64 {
	ends := make([]int64, len(owners))
	for i, o := range owners {
		ends[i] = o.status().written
	}
	return ends
}

// pendingBelow reports whether an owner is loading messages below its offset in ends, and whether one expects messages for another
// reason. It reads each status only once, because an owner that passes from one reason to the next would otherwise show none.
// Reasons outside the scope do not count.
func pendingBelow(owners []*owner, ends []int64, scope waitScope) (loading, expected bool) {
	for i, o := range owners {
		s := o.status()
		switch scope {
		case waitForAll, waitOnTrial:
			loading = loading || (s.wantsMore && s.reading() && s.cursor < ends[i])
			expected = expected || s.expectsMessages()
		case waitForBodies:
			expected = expected || s.awaitsBodies
		case waitForNothing:
		}
	}
	return loading, expected
}

// anyPending reports whether some owner may soon have a message that a receive does not find now.
func anyPending(owners []*owner) bool {
	return slices.ContainsFunc(owners, func(o *owner) bool {
		s := o.status()
		return s.behind() || s.expectsMessages()
	})
}

// awaitRecentSends waits briefly until the owners have loaded what this process saw acknowledged. It skips an owner that
// still lacks what an earlier receive has waited for, because a throttled read would delay them all.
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

// awaitLoad waits until the owners have loaded what this process saw
// acknowledged. It reports whether there was something to wait for.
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
