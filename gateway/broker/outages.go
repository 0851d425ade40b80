package broker

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/repeats"
	"sqsgate/internal/ydb"
)

const (
	// unservedExpiry is how long a failure is reported if no further request follows it. It is
	// longer than the longest request, so a queue that is polled stays listed throughout an outage.
	unservedExpiry = 2 * time.Minute
	maxUnserved    = 20_000
)

// Outages tracks the queues whose requests end in ServiceUnavailable, whatever the cause. Each
// action is tracked by itself, because sends can work while receives fail.
type Outages struct {
	log     *slog.Logger
	catalog *catalog.Catalog // not ready while the gateway has no connection to the cluster
	count   atomic.Int64     // len(queues); lets successful requests skip the lock

	mu     sync.Mutex
	queues map[string]*outage
	full   repeats.Line // replaces outage.logged for a full disk, which affects all queues
}

type outage struct {
	logged  repeats.Line
	actions map[string]failure
}

type failure struct {
	at    time.Time
	cause string
	// disconnected means that the gateway had no connection to YDB. The failure is cleared when it reconnects.
	disconnected bool
}

// Failed records and logs a failed request. It returns false if there is no room for another queue.
func (u *Outages) Failed(ctx context.Context, queue, action, requestID string, err error, now time.Time) (tracked bool) {
	disconnected := u.catalog.Ready() != nil
	u.mu.Lock()
	defer u.mu.Unlock()
	o := u.queues[queue]
	if o == nil {
		if len(u.queues) >= maxUnserved {
			return false
		}
		o = &outage{actions: map[string]failure{}}
		u.queues[strings.Clone(queue)] = o
		u.count.Store(int64(len(u.queues)))
	}
	cause := strings.ReplaceAll(fmt.Sprint(err), "\n", "; ")
	o.actions[strings.Clone(singleAction(action))] = failure{now, cause, disconnected}
	line := &o.logged
	if ydb.DiskFull(err) {
		line = &u.full
	}
	if line.Due() {
		u.log.LogAttrs(ctx, slog.LevelWarn, "queue is unavailable", slog.String("queue", queue),
			slog.String("action", action), slog.String("request_id", requestID), slog.String("cause", cause))
	}
	return true
}

// Succeeded records a successful request.
func (u *Outages) Succeeded(ctx context.Context, queue, action string) {
	if u.count.Load() == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	o := u.queues[queue]
	if o == nil {
		return
	}
	delete(o.actions, singleAction(action))
	if len(o.actions) == 0 {
		u.remove(queue)
		if o.logged.Reset() {
			u.log.LogAttrs(ctx, slog.LevelInfo, "queue is available again", slog.String("queue", queue))
		}
	}
}

// singleAction maps a batch action to its single form, such as SendMessageBatch to SendMessage.
func singleAction(action string) string { return strings.TrimSuffix(action, "Batch") }

// forget stops reporting a queue that was deleted.
func (u *Outages) forget(queue string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.remove(queue)
}

// remove requires u.mu.
func (u *Outages) remove(queue string) {
	delete(u.queues, queue)
	u.count.Store(int64(len(u.queues)))
}

// List drops expired failures and returns one error for each unavailable queue, sorted by name.
func (u *Outages) List(now time.Time) []error {
	connected := u.catalog.Ready() == nil
	u.mu.Lock()
	defer u.mu.Unlock()
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(u.queues)) {
		actions := u.queues[name].actions
		maps.DeleteFunc(actions, func(_ string, f failure) bool {
			reconnected := f.disconnected && connected
			return reconnected || now.Sub(f.at) >= unservedExpiry
		})
		if len(actions) == 0 {
			u.remove(name)
			continue
		}
		last := slices.MaxFunc(slices.Collect(maps.Values(actions)), func(a, b failure) int { return a.at.Compare(b.at) })
		failed := slices.Sorted(maps.Keys(actions))
		errs = append(errs, fmt.Errorf("queue %s: %s failed: %s", name, strings.Join(failed, ", "), last.cause))
	}
	return errs
}
