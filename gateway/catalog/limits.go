package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"sqsgate/gateway/catalog/internal/replica"
)

// ErrDatabaseLimit means that the database has no room for more paths, shards or partitions.
// The error also wraps the server's response.
var ErrDatabaseLimit = errors.New("a limit of the database is reached")

// Limits bounds what clients can create. Zero selects the default, and a negative value means
// no limit. Existing queues are kept even if they exceed a limit.
type Limits struct {
	// Queues bounds the number of queues in the catalog; default 20,000.
	Queues int
	// PartitionsPerQueue bounds YdbMinActivePartitions and YdbMaxActivePartitions;
	// default 100.
	PartitionsPerQueue int
	// Partitions bounds the sum of YdbMinActivePartitions over all queues, which is the number of
	// partitions that exist without any load; default 40,000.
	Partitions int
	// NameDepth bounds the number of slash-separated parts in a queue name; default 8.
	NameDepth int
}

func (l Limits) withDefaults() Limits {
	l.Queues = cmp.Or(l.Queues, 20_000)
	l.PartitionsPerQueue = cmp.Or(l.PartitionsPerQueue, 100)
	l.Partitions = cmp.Or(l.Partitions, 40_000)
	l.NameDepth = cmp.Or(l.NameDepth, 8)
	return l
}

// LimitError names the configured limit that a request would exceed.
type LimitError struct {
	Limit string // name of the setting, without the prefix "limits."
	Value int
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("limit of %s (%d) is reached", strings.ReplaceAll(e.Limit, "_", " "), e.Value)
}

func exceeds(n, limit int64) bool { return limit >= 0 && n > limit }

func (l *Limits) checkSettings(s settings) error {
	if exceeds(max(s.minPartitions, s.maxPartitions), int64(l.PartitionsPerQueue)) {
		return &LimitError{Limit: "partitions_per_queue", Value: l.PartitionsPerQueue}
	}
	return nil
}

func (l *Limits) checkDepth(name string) error {
	if exceeds(int64(strings.Count(name, "/"))+1, int64(l.NameDepth)) {
		return &LimitError{Limit: "name_depth", Value: l.NameDepth}
	}
	return nil
}

// usage counts queues and partitions, for comparison with Limits.Queues and Limits.Partitions.
type usage struct{ queues, partitions int64 }

func (u usage) plus(o usage) usage { return usage{u.queues + o.queues, u.partitions + o.partitions} }

// checkGrowth returns a *LimitError if the sum of the two usages would exceed a limit.
func (l *Limits) checkGrowth(used, more usage) error {
	all := used.plus(more)
	if more.queues > 0 && exceeds(all.queues, int64(l.Queues)) {
		return &LimitError{Limit: "queues", Value: l.Queues}
	}
	if more.partitions > 0 && exceeds(all.partitions, int64(l.Partitions)) {
		return &LimitError{Limit: "partitions", Value: l.Partitions}
	}
	return nil
}

// quota enforces the Limits on the entries of the log, and on those that requests are about to add.
type quota struct {
	log *replica.Log

	limits   atomic.Pointer[Limits]
	reserved reserved
}

// reserved counts what in-flight requests will add, so that concurrent requests cannot
// exceed a limit together.
type reserved struct {
	mu sync.Mutex // taken before the view's lock
	usage
	ended chan struct{} // closed when a reservation ends; nil if nobody waits on it
}

// reserve counts new queues and partitions against the limits while their record is being written. Call unreserve when
// the write has ended. If a limit is exceeded only because of other reservations, reserve waits for those, since they
// may fail or already be counted twice.
func (q *quota) reserve(ctx context.Context, queues, partitions int64) (unreserve func(), err error) {
	more := usage{queues, partitions}
	for {
		ended, err := q.tryReserve(more)
		if err != nil {
			return nil, err
		}
		if ended == nil {
			return func() { q.reserved.end(more) }, nil
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: waiting for other requests near a limit: %w", ErrUnavailable, ctx.Err())
		}
	}
}

// tryReserve makes a reservation, or returns a channel that is closed when another reservation has ended.
func (q *quota) tryReserve(more usage) (ended <-chan struct{}, err error) {
	r := &q.reserved
	r.mu.Lock()
	defer r.mu.Unlock()
	var recorded usage
	recorded.queues, recorded.partitions = q.log.Usage()
	limits := q.limits.Load()
	if err := limits.checkGrowth(recorded, more); err != nil {
		return nil, err
	}
	fits := limits.checkGrowth(recorded.plus(r.usage), more) == nil
	if fits {
		r.usage = r.plus(more)
		return nil, nil
	}
	if r.ended == nil {
		r.ended = make(chan struct{})
	}
	return r.ended, nil
}

// end frees a reservation, and wakes the requests that wait in reserve.
func (r *reserved) end(u usage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queues -= u.queues
	r.partitions -= u.partitions
	if r.ended != nil {
		close(r.ended)
		r.ended = nil
	}
}

// SetLimits replaces Options.Limits for subsequent requests.
func (c *Catalog) SetLimits(l Limits) {
	l = l.withDefaults()
	c.quota.limits.Store(&l)
}

// Limits returns the current limits, with their defaults filled in.
func (c *Catalog) Limits() Limits { return *c.quota.limits.Load() }
