package ydb

import (
	"context"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ondemand"
)

// A read session receives nothing in three cases that look alike: there is nothing to read, the
// session is dead, or retention has removed everything from the read offset on. A status request
// distinguishes the first two. For the third the partition must be described, because a session
// without a consumer always reports 0 as the start of the partition. Retention empties a partition
// under the feature flag EnableTopicRetentionDeleteLastBlob.
//
// A queue's read sessions are probed only while a long poll waits, or for 30 s after a request. A
// commit session is never probed, because it is replaced whenever a commit goes unconfirmed.

// minFirstData is the minimum wait for the first messages before the partition is described to check whether
// retention has emptied it.
const minFirstData = 20 * time.Millisecond

// watch sets up the background checks that detect a dead session or an emptied partition. The argument opening is how
// long the session took to open.
func (r *Reader) watch(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, opening time.Duration) {
	r.checkEmptied = func() (retention, error) {
		held, err := retained(ctx, topics, r.req.Path, r.req.Partition)
		if err == nil {
			r.noteRetention(held)
		}
		return held, err
	}
	r.describer = ondemand.New(func() { r.runDescriber(ctx, topics) })
	r.limiter = ondemand.New(func() {
		// A failure is retried while the session stays silent.
		if topic, err := DescribeSettings(ctx, topics, r.req.Path); err == nil {
			r.stallLimit.Store(int64(stallLimitOf(topic.GetPartitionWriteSpeedBytesPerSecond())))
		}
	})
	r.watchdog = newWatchdog(r.stream, watchdogHooks{Probe: r.probe, Throttled: r.throttled, Cancel: r.abandon})
	if first := r.next.Load(); first < r.end {
		r.firstData = time.AfterFunc(max(minFirstData, 2*opening), func() {
			if r.next.Load() == first && ctx.Err() == nil {
				r.describer.Wake()
			}
		})
	}
}

// runDescriber describes the partition, to learn whether retention has emptied it and how large its messages are.
func (r *Reader) runDescriber(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient) {
	held, err := retainedOrRecent(ctx, topics, r.req.Path, r.req.Partition, r.acceptRecent)
	if err != nil {
		return // The call is retried after the session's next liveness probe.
	}

	r.noteRetention(held)
	if r.emptiedTo.Load() > r.next.Load() {
		r.requestStatus() // The response wakes Read.
	}
}

// acceptRecent reports whether a cached offset range may be used for size estimates, and extends it by
// the messages written since. It rejects a range that would make the Reader skip messages, because the
// range may belong to an earlier topic at the same path.
func (r *Reader) acceptRecent(held *retention) bool {
	if held.start >= held.end && held.end > r.next.Load() {
		return false
	}

	held.end = max(held.end, r.expected.Load())
	return true
}

// noteRetention updates the size estimates from what the partition stores, and records whether it is empty.
func (r *Reader) noteRetention(held retention) {
	r.noteSize(held)
	r.noteMessageBytes(r.req.Bound.AverageBytes(held.bytes, held.end-held.start), false)

	if held.start >= held.end { // Only an empty partition needs this: otherwise the server skips removed offsets itself.
		r.emptiedTo.Store(held.end)
	}
}

// probe tests whether the session is alive by requesting its status. It returns false instead if nobody needs messages
// at present.
func (r *Reader) probe() bool {
	if r.req.Idle != nil && r.req.Idle() {
		return false
	}
	r.requestStatus()
	if r.credit.Load() > 0 && r.behind() && r.littleAfter.Load() != r.next.Load() {
		r.estimateSize() // r.throttled needs the estimate
	}
	return true
}

func (r *Reader) requestStatus() {
	r.statusDue.Store(true)
	r.sender.Wake()
}

// noteStatus handles a status response. The status is usually requested because no messages came for a while.
func (r *Reader) noteStatus(status *Ydb_Topic.StreamReadMessage_PartitionSessionStatusResponse) error {
	end := status.GetPartitionOffsets().GetEnd()
	r.expected.Store(end)
	if r.noteEnd() {
		return nil // Grant requested this status, so it does not indicate a stall.
	}

	if max(r.next.Load(), r.emptiedTo.Load()) >= end {
		r.overdrawn.Store(false)
		r.stalled = time.Time{}
		return nil
	}
	switch {
	case r.credit.Load() <= 0 || r.filtering:
		r.stalled = time.Time{}
	case r.stalled.IsZero():
		r.stalled = time.Now()
	case !r.mayWithhold(time.Since(r.stalled)):
		// A server that hides all remaining messages looks the same as one that hangs.
		return fmt.Errorf("waiting for offset %d: %w; if that record is older than the topic's retention period, "+
			"the server may be hiding it: %s", r.next.Load(), ErrNoResponse, hiddenRemedy)
	}
	if r.credit.Load() > 0 {
		r.describer.Wake()
	}
	return nil
}
