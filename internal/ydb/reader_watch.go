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
// without a consumer always reports 0 as the start of the partition.
//
// A session whose read waits for the read quota receives nothing either, and before YDB 25.4 not even
// a status response. Replacing it would make things worse, because the server still charges the
// abandoned read. So a silent session that has credit and a backlog is taken to be throttled.

const (
	// minFirstData is the minimum wait for the first messages before the partition is described.
	minFirstData = 20 * time.Millisecond
	// stallTimeout is the minimum time for which the server may withhold messages.
	stallTimeout = time.Minute
	// blobBytes is the size of the blobs in which YDB stores a backlog. A read of a blob continues to
	// its end, whatever the credit.
	blobBytes = 8 << 20
	// debtBytes is how far a read quota is expected to be overdrawn at most. The server admits all
	// waiting reads together, and one that begins within a blob also returns the next.
	debtBytes = 3 * 2 * blobBytes
	// BacklogBytes is the size of a response that suggests a backlog, and an overdrawn read quota.
	BacklogBytes = 256 << 10
)

// watch starts watching an open session. opening is how long the server took to open it.
func (r *Reader) watch(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, opening time.Duration) {
	r.checkEmptied = func() error {
		// While any message is retained, the server skips a gap by itself.
		start, end, err := retained(ctx, topics, r.req.Path, r.req.Partition)
		if err == nil && start >= end {
			r.emptiedTo.Store(end)
		}
		return err
	}
	r.describer = ondemand.New(func() {
		// A failure is retried after the next probe.
		if r.checkEmptied() == nil && r.emptiedTo.Load() > r.next.Load() {
			r.requestStatus() // the response wakes Read
		}
	})
	r.limiter = ondemand.New(func() {
		// A failure is retried while the session stays silent.
		if topic, err := DescribeSettings(ctx, topics, r.req.Path); err == nil {
			r.stallLimit.Store(int64(stallLimitOf(topic.GetPartitionWriteSpeedBytesPerSecond())))
		}
	})
	r.watchdog = NewWatchdog(r.stream, WatchdogHooks{Probe: r.probe, Throttled: r.throttled, Cancel: r.cancel})
	if first := r.next.Load(); first < r.end {
		r.firstData = time.AfterFunc(max(minFirstData, 2*opening), func() {
			if r.next.Load() == first && ctx.Err() == nil {
				r.describer.Wake()
			}
		})
	}
}

// probe requests the status of the partition session, unless the caller has no use for messages.
func (r *Reader) probe() bool {
	if r.req.Idle != nil && r.req.Idle() {
		return false
	}
	r.requestStatus()
	return true
}

// throttled reports whether the read quota can explain a silence of the given length.
func (r *Reader) throttled(silence time.Duration) bool {
	if r.credit.Load() <= 0 {
		return false
	}
	next := r.next.Load()
	if next >= r.expected.Load() && r.req.InDebt != nil && r.req.InDebt() {
		r.expected.Store(next + 1) // The debt can outlast the caller's memory of it.
	}
	return next < r.expected.Load() && r.mayWithhold(silence)
}

// mayWithhold reports whether a read quota can delay messages for that long. Only a long delay is
// worth describing the topic for its write speed.
func (r *Reader) mayWithhold(delay time.Duration) bool {
	limit := time.Duration(r.stallLimit.Load())
	if limit == 0 && delay >= stallTimeout/2 {
		r.limiter.Wake()
	}
	return delay < max(limit, stallTimeout)
}

// stallLimitOf returns how long the read quota can delay a read of a partition with the given write
// speed, in bytes per second. The quota is twice that speed.
func stallLimitOf(writeSpeed int64) time.Duration {
	if writeSpeed <= 0 {
		return stallTimeout
	}
	return max(stallTimeout, debtBytes/2*time.Second/time.Duration(writeSpeed))
}

func (r *Reader) requestStatus() {
	r.statusDue.Store(true)
	r.sender.Wake()
}

// noteStatus handles a status response, which means that no messages came for a while.
func (r *Reader) noteStatus(status *Ydb_Topic.StreamReadMessage_PartitionSessionStatusResponse) error {
	end := status.GetPartitionOffsets().GetEnd()
	r.expected.Store(end)
	if max(r.next.Load(), r.emptiedTo.Load()) >= end {
		r.stalled = time.Time{}
		return nil
	}
	switch {
	case r.credit.Load() <= 0 || r.filtering:
		r.stalled = time.Time{}
	case r.stalled.IsZero():
		r.stalled = time.Now()
	case !r.mayWithhold(time.Since(r.stalled)):
		return fmt.Errorf("waiting for offset %d: %w", r.next.Load(), ErrNoResponse)
	}
	if r.credit.Load() > 0 {
		r.describer.Wake()
	}
	return nil
}
