package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/repeats"
	"sqsgate/partition"
)

const (
	// unservedExpiry is how long a failure is reported if no further request follows it. It is
	// longer than the longest request, so a queue that is polled stays listed throughout an outage.
	unservedExpiry = 2 * time.Minute
	// maxUnserved bounds the queues that are tracked.
	maxUnserved = 20_000
)

// unserved tracks the queues whose requests end in ServiceUnavailable, whatever the cause. Each
// action is tracked by itself, because sends can work while receives fail.
type unserved struct {
	log *slog.Logger
	// disconnected reports whether the gateway has lost its connection to the cluster.
	disconnected func() bool
	count        atomic.Int64 // len(queues); spares successful requests the lock
	// failedLately is set by a request that was unavailable or throttled; see RequestsFailed.
	failedLately atomic.Bool

	mu     sync.Mutex
	queues map[string]*outage
}

// outage is the state of one unserved queue.
type outage struct {
	logged  repeats.Line
	actions map[string]failure
}

// failure is the last failed request of one action.
type failure struct {
	at    time.Time
	cause string
	// disconnected: the gateway had no connection, so the failure ends when it has one again.
	disconnected bool
}

func newUnserved(log *slog.Logger, disconnected func() bool) *unserved {
	return &unserved{log: log, disconnected: disconnected, queues: map[string]*outage{}}
}

// observe records a finished request. It returns true for a failure that it has reported, which
// needs no warning of its own.
func (u *unserved) observe(ctx context.Context, e *event, now time.Time) (reported bool) {
	if e.status == http.StatusServiceUnavailable || errors.Is(e.cause, partition.ErrThrottled) {
		u.failedLately.Store(true)
	}
	switch {
	case e.queue == "", e.action == "CreateQueue": // there is no queue to serve yet
	case e.status == http.StatusOK:
		if u.count.Load() > 0 {
			u.succeeded(ctx, e)
		}
	// The process's limits, a lost response and a client that left say nothing about the queue.
	case e.status == http.StatusServiceUnavailable && ctx.Err() == nil &&
		!errors.Is(e.cause, errOverload) && !errors.Is(e.cause, consumer.ErrInDoubt):
		return u.failed(ctx, e, now)
	}
	return false
}

func (u *unserved) failed(ctx context.Context, e *event, now time.Time) (tracked bool) {
	disconnected := u.disconnected()
	u.mu.Lock()
	defer u.mu.Unlock()
	o := u.queues[e.queue]
	if o == nil {
		if len(u.queues) >= maxUnserved {
			return false
		}
		o = &outage{actions: map[string]failure{}}
		u.queues[strings.Clone(e.queue)] = o
		u.count.Store(int64(len(u.queues)))
	}
	cause := strings.ReplaceAll(fmt.Sprint(e.cause), "\n", "; ")
	o.actions[strings.Clone(singleAction(e.action))] = failure{now, cause, disconnected}
	if o.logged.Due() {
		u.log.LogAttrs(ctx, slog.LevelWarn, "queue is unavailable", slog.String("queue", e.queue),
			slog.String("action", e.action), slog.String("request_id", e.requestID), slog.String("cause", cause))
	}
	return true
}

func (u *unserved) succeeded(ctx context.Context, e *event) {
	u.mu.Lock()
	defer u.mu.Unlock()
	o := u.queues[e.queue]
	if o == nil {
		return
	}
	delete(o.actions, singleAction(e.action))
	if len(o.actions) == 0 {
		u.remove(e.queue)
		u.log.LogAttrs(ctx, slog.LevelInfo, "queue is available again", slog.String("queue", e.queue))
	}
}

// singleAction returns the action that a batch action is the batch of.
func singleAction(action string) string { return strings.TrimSuffix(action, "Batch") }

// forget stops reporting a queue that was deleted.
func (u *unserved) forget(queue string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.remove(queue)
}

// remove requires u.mu.
func (u *unserved) remove(queue string) {
	delete(u.queues, queue)
	u.count.Store(int64(len(u.queues)))
}

// list drops expired failures and returns one error for each unserved queue, sorted by name.
func (u *unserved) list(now time.Time) []error {
	connected := !u.disconnected()
	u.mu.Lock()
	defer u.mu.Unlock()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(u.queues)) {
		actions := u.queues[name].actions
		maps.DeleteFunc(actions, func(_ string, f failure) bool { return now.Sub(f.at) >= unservedExpiry || f.disconnected && connected })
		if len(actions) == 0 {
			u.remove(name)
			continue
		}
		last := slices.MaxFunc(slices.Collect(maps.Values(actions)), func(a, b failure) int { return a.at.Compare(b.at) })
		errs = append(errs, fmt.Errorf("queue %s: %s failed: %s", name, strings.Join(slices.Sorted(maps.Keys(actions)), ", "), last.cause))
	}
	return errs
}

// Unserved returns the queues whose latest requests ended in ServiceUnavailable, one per line with
// the cause, or nil if there are none.
func (s *Server) Unserved() error { return errors.Join(s.unserved.list(s.opts.Now())...) }

// RequestsFailed reports whether a request was unavailable or a send was throttled since the last
// call. It is the catalog's RequestsFailed.
func (s *Server) RequestsFailed() bool { return s.unserved.failedLately.Swap(false) }
