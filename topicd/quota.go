package topicd

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// quota is the write quota of a partition, or the read quota of one of its consumers. It is a token bucket of
// bytes. A request passes unless the bucket is overdrawn, and may overdraw it, so a request larger than the
// burst passes too and the following ones wait.
type quota struct {
	mu    sync.Mutex
	level float64 // bytes; below 0 = overdrawn
	at    time.Time
}

// take takes n bytes and returns how long their write must wait.
func (q *quota) take(now time.Time, n, speed, burst int64) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.fill(now, speed, burst)
	var wait time.Duration
	if q.level < 0 {
		wait = time.Duration(-q.level / float64(speed) * float64(time.Second))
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

func (q *quota) fill(now time.Time, speed, burst int64) {
	if q.at.IsZero() {
		q.level = float64(burst)
	} else {
		q.level = min(float64(burst), q.level+now.Sub(q.at).Seconds()*float64(speed))
	}
	q.at = now
}

// throttle delays a request of n bytes until the partition's quota admits it, and returns the delay.
func (s *writeSession) throttle(ctx context.Context, n int64) (time.Duration, error) {
	if !s.topic.srv.opts.EnforceQuota {
		return 0, nil
	}
	cfg := s.topic.config.Load()
	wait := s.part.quota.take(time.Now(), n, cfg.WriteSpeed, cfg.WriteBurst)
	if wait <= 0 {
		return 0, nil
	}
	if s.topic.throttleLogged.CompareAndSwap(false, true) {
		s.topic.srv.opts.Logger.LogAttrs(ctx, slog.LevelInfo, "throttling writes to the partition's write speed, as a YDB cluster does",
			slog.String("topic", s.topic.entry.path), slog.Int64("partition", int64(s.part.id)), slog.Int64("bytes_per_second", cfg.WriteSpeed))
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
		return wait, nil
	case <-s.ending:
		return 0, context.Canceled
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}
