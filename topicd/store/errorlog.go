package store

import (
	"log/slog"
	"strings"
	"sync"
	"time"
)

const (
	// errorLogInterval is the minimum time between two log lines with the same message. Pebble retries failures
	// immediately, thousands of times a second while file descriptors or disk space are exhausted.
	errorLogInterval = 10 * time.Second
	// maxErrorDetail bounds the detail of a log line in bytes, because some errors contain stack traces.
	maxErrorDetail = 500
)

// errorLog rate-limits repeated errors. It logs the first error of a kind immediately, and then at most one per
// errorLogInterval with the number of those omitted.
type errorLog struct {
	log *slog.Logger

	mu    sync.Mutex
	kinds map[string]*errorKind // by message; there are only a few
}

type errorKind struct {
	at      time.Time // time of the last log line
	omitted int
}

// report logs a constant message with its detail, unless it is suppressed.
func (t *errorLog) report(message, detail string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.kinds[message]
	if k == nil {
		k = new(errorKind)
		if t.kinds == nil {
			t.kinds = make(map[string]*errorKind)
		}
		t.kinds[message] = k
	}
	now := time.Now()
	if !k.at.IsZero() && now.Sub(k.at) < errorLogInterval {
		k.omitted++
		return
	}
	detail, _, _ = strings.Cut(detail, "\n")
	if len(detail) > maxErrorDetail {
		detail = detail[:maxErrorDetail]
	}
	t.log.Error(message, slog.String("detail", detail), slog.Int("omitted", k.omitted)) //nolint:sloglint // callers pass constants
	k.at = now
	k.omitted = 0
}
