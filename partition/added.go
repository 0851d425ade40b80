package partition

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/internal/ydb"
)

// A writer cannot miss a split, because its next write to the parent fails. But adding partitions to a topic without
// autopartitioning causes no error, although it remaps most message groups. Users drain a queue before they add
// partitions. If this gateway noticed the change late, a group's new messages would still end up in two partitions,
// out of order. So writes whose order matters first check for added partitions.

// Before a write whose order matters, the last check for manually added partitions must be at most layoutAge old. The
// manual tells users to wait twice as long after adding partitions, because DescribeTopic can be stale too.
const layoutAge = 5 * time.Second

// A write whose order matters starts a background check for added partitions once the last check is aheadAge old, so
// that steady writes never wait for a check. A failed background check is repeated at most once per aheadInterval.
const (
	aheadAge      = layoutAge / 2
	aheadInterval = time.Second
)

// awaitAdded waits until the partition map is fresh enough for an ordered write: it may lack only partitions that were
// added within the last layoutAge.
func (t *topic) awaitAdded(ctx context.Context) error {
	since := time.Now().Add(-layoutAge)
	for failures := 0; !t.checkedSince(since); failures++ {
		err := t.checkLayout(ctx, func() bool { return t.checkedSince(since) })
		switch {
		case err == nil:
			continue
		case errors.Is(err, errEvicted), errors.Is(err, ErrTopicGone):
			return err
		case ctx.Err() != nil, t.pool.aborted():
			return fmt.Errorf("%w: checking for added partitions: %w", ErrUnavailable, err)
		case !retryable(err):
			return denied(err)
		}
		t.pool.backOff(ctx, failures)
	}

	t.checkAhead()

	if t.groupsMoved.Load() && t.groupsMoved.Swap(false) && t.pool.opts.GroupsMoved != nil {
		t.pool.opts.GroupsMoved(ctx, t.path, len(t.known().All()))
	}
	return nil
}

// checkAhead starts a check for added partitions in the background if one is due. The caller has called Pool.enter.
func (t *topic) checkAhead() {
	since := time.Now().Add(-aheadAge)
	if t.checkedSince(since) || !t.checksAhead.Allow() {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), layoutAge)
	t.pool.running.spawn(func() {
		defer cancel()
		// If the failure lasts, a write repeats the check and reports it.
		_ = t.checkLayout(ctx, func() bool { return t.checkedSince(since) })
	})
	t.pool.running.spawn(func() {
		select {
		case <-t.pool.closing:
			cancel()
		case <-ctx.Done():
		}
	})
}

// checkedSince reports whether the topic was checked for manually added partitions at or after the given time. A
// topic with autopartitioning needs no check.
func (t *topic) checkedSince(since time.Time) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return !t.fixed || !t.checked.Before(since)
}

// checkLayout describes the topic, and refreshes the partition map if the topic has gained partitions or is missing.
// Concurrent callers share one check: fresh reports whether that of another caller suffices. The check asks for no
// statistics, so a tablet that is down does not block the writes to other partitions.
func (t *topic) checkLayout(ctx context.Context, fresh func() bool) error {
	select {
	case t.checking <- struct{}{}:
		defer func() { <-t.checking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if fresh() {
		return nil
	}

	seen := t.known()
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, ydb.ResponseTimeout)
	defer cancel()
	d, err := ydb.Describe(limited, t.pool.topics, ydb.DescribeRequest{Path: t.path})
	if err != nil && classify(err) != failureGone {
		return err
	}
	if err != nil || len(d.Partitions) > len(seen.All()) || t.checkIdentity(ydb.TopicID(d.Topic.GetSelf())) != nil {
		_, err = t.refresh(ctx, seen)
		return err
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.noteChecked(began)
	return nil
}

// noteChecked records that a DescribeTopic call, which began at the given time, found no partition that
// the map lacks. The caller holds mu.
func (t *topic) noteChecked(began time.Time) {
	if began.After(t.checked) {
		t.checked = began
	}
}

// noteLayout records whether a DescribeTopic response shows added partitions, before the response's partition map is
// installed. The caller holds mu.
func (t *topic) noteLayout(found *described) {
	if t.fixed && len(found.m.All()) > len(t.current.All()) {
		t.groupsMoved.Store(true)
	}
	t.fixed = found.fixed
	t.noteChecked(found.began)
}
