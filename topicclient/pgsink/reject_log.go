package pgsink

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"sqsgate/topicclient"
)

// In each rejectLogInterval, at most maxRejectLines rejects get a line of their own.
const (
	rejectLogInterval = 10 * time.Second
	maxRejectLines    = 10
)

// rejectLog logs the rejects of one call of Run. It counts those beyond its limit, and logs their number when the
// interval ends.
type rejectLog struct {
	log *slog.Logger

	mu    sync.Mutex
	count int         // of the rejects in this interval
	timer *time.Timer // ends the interval; nil if none has begun
}

func (l *rejectLog) note(m topicclient.Received, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil {
		l.timer = time.AfterFunc(rejectLogInterval, l.flush)
	}
	l.count++
	if l.count <= maxRejectLines {
		l.log.LogAttrs(context.Background(), slog.LevelWarn, "rejected a message; it is in the table sqsgate_rejects",
			slog.Int64("partition", m.Partition), slog.Int64("offset", m.Offset), slog.Any("error", cause))
	}
}

// flush ends the interval.
func (l *rejectLog) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer == nil {
		return
	}
	if l.count > maxRejectLines {
		further := slog.Int("messages", l.count-maxRejectLines)
		l.log.LogAttrs(context.Background(), slog.LevelWarn,
			"rejected further messages; they are in the table sqsgate_rejects", further)
	}
	l.timer.Stop()
	l.timer = nil
	l.count = 0
}
