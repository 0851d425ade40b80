package topicd

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// quota is a write quota of a partition, or the read quota of one of its consumers. It is a token bucket of bytes
// or deduplication IDs. A request passes unless the bucket is overdrawn, and may overdraw it, so a request
// larger than the burst passes too and the following ones wait.
type quota struct {
	mu    sync.Mutex
	level float64 // below 0 = overdrawn
	at    time.Time
	last  time.Time // when the last request that had to wait passes
}

// take takes n bytes and returns how long their write must wait.
func (q *quota) take(now time.Time, n, speed, burst int64) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.fill(now, speed, burst)
	var wait time.Duration
	if q.level < 0 {
		wait = time.Duration(-q.level / float64(speed) * float64(time.Second))
		q.last = now.Add(wait)
	}
	q.level -= float64(n)
	return wait
}

// pass takes n bytes and returns true if their write need not wait. Otherwise it takes nothing.
func (q *quota) pass(now time.Time, n, speed, burst int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.fill(now, speed, burst)
	if q.level < 0 {
		return false
	}
	q.level -= float64(n)
	return true
}

// queued returns how long it takes until the requests that are waiting now have passed.
func (q *quota) queued(now time.Time) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return max(q.last.Sub(now), 0)
}

func (q *quota) fill(now time.Time, speed, burst int64) {
	if q.at.IsZero() {
		q.level = float64(burst)
	} else {
		q.level = min(float64(burst), q.level+now.Sub(q.at).Seconds()*float64(speed))
	}
	q.at = now
}

// limitsIDs reports whether deduplication IDs have a quota.
func (s *Server) limitsIDs() bool {
	return s.opts.EnforceQuota && s.rules.cluster && !s.rules.noContentID
}

// takeIDs charges the deduplication IDs of a request, and returns how long it must wait. A request without any waits
// too.
func (p *partition) takeIDs(op *writeOp) time.Duration {
	if !p.topic.srv.limitsIDs() {
		return 0
	}
	rate := p.topic.srv.rules.dedupIDsPerSecond
	return p.idQuota.take(time.Now(), op.contentIDs(), rate, rate)
}

// awaitThrottled delays the opening of a session until the partition's throttled writes have passed, because YDB puts
// both into one queue (partition_write.cpp HandlePendingRequests).
func (s *writeSession) awaitThrottled(ctx context.Context) error {
	if !s.topic.srv.rules.cluster {
		return nil
	}
	now := time.Now()
	return s.sleep(ctx, max(s.part.quota.queued(now), s.part.idQuota.queued(now)))
}

// throttle delays a request until the partition's quotas admit it, and returns the delay.
func (s *writeSession) throttle(ctx context.Context, op *writeOp) (time.Duration, error) {
	if !s.topic.srv.opts.EnforceQuota {
		return 0, nil
	}
	cfg := s.topic.config.Load()
	wait := s.part.quota.take(time.Now(), int64(op.charge), cfg.WriteSpeed, cfg.WriteBurst)
	wait = max(wait, s.part.takeIDs(op))
	if wait <= 0 {
		return 0, nil
	}
	if s.topic.throttleLogged.CompareAndSwap(false, true) {
		s.topic.srv.opts.Logger.LogAttrs(ctx, slog.LevelInfo, "throttling writes to the partition's write speed, as a YDB cluster does",
			slog.String("topic", s.topic.entry.path), slog.Int64("partition", int64(s.part.id)), slog.Int64("bytes_per_second", cfg.WriteSpeed))
	}
	return wait, s.sleep(ctx, wait)
}

// sleep returns an error if the session ends before the time has passed.
func (s *writeSession) sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	select {
	case <-time.After(d):
		return nil
	case <-s.ending:
		return context.Canceled
	case <-ctx.Done():
		return ctx.Err()
	}
}
