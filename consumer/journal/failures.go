package journal

import (
	"errors"
	"maps"
	"sync"
	"time"

	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

const (
	firstFailureBackoff, lastFailureBackoff = 100 * time.Millisecond, 5 * time.Minute
	// maxFailures bounds how many journals have a backoff.
	maxFailures = 1 << 15
)

// failures holds a backoff for each journal that the server has rejected. An open queue retries
// every second or two, which would spend a serverless database's daily schema quota within minutes.
// The zero value is ready.
type failures struct {
	mu     sync.Mutex
	byPath map[string]failure // by topic path
}

type failure struct {
	err   error
	count int
	until time.Time
}

// recent returns the last error of a journal while its backoff lasts.
func (f *failures) recent(topic string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if last := f.byPath[topic]; time.Now().Before(last.until) {
		return last.err
	}
	return nil
}

// record starts or extends a journal's backoff after an error. It ignores transient errors, and errors for which the
// connection has its own backoff.
func (f *failures) record(topic string, err error) {
	_, responded := errors.AsType[*ydb.Error](err)
	transient := ydb.Retryable(err) || ydb.Denied(err) || ydb.OverLimit(err)
	rejected := responded && !transient
	if !rejected && !errors.Is(err, ydb.ErrChanging) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	if f.byPath == nil {
		f.byPath = make(map[string]failure)
	}
	if now.Before(f.byPath[topic].until) {
		return // a repetition of the recorded error
	}
	maps.DeleteFunc(f.byPath, func(_ string, old failure) bool { return now.Sub(old.until) > lastFailureBackoff })
	last, known := f.byPath[topic]
	if !known && len(f.byPath) >= maxFailures {
		return
	}
	pause := retry.Backoff{First: firstFailureBackoff, Last: lastFailureBackoff}.Whole(last.count)
	f.byPath[topic] = failure{err: err, count: last.count + 1, until: now.Add(pause)}
}
