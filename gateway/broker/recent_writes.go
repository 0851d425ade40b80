package broker

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/clock"
)

const (
	// recentFor is how long a gateway remembers the offsets that it has written, to pass them to the gateway that owns the
	// queue. That gateway finds older messages by itself. RecentCounts caches a topic's offsets for the same time, as
	// docs/guarantees.md states.
	recentFor                      = 5 * time.Second
	recentTopics, recentPartitions = 10_000, 1024
)

// recentWrites gives clients read-your-writes consistency. It tracks the latest offsets written through this gateway,
// which are attached to the receives and message counts that it forwards to other gateways. K identifies a topic.
type recentWrites[K comparable] struct {
	mu     sync.RWMutex
	by     map[K]*recentTopic
	latest atomic.Int64 // time of the last write, as a clock.Steady value
	missed atomic.Int64 // when a recent write was last left out or evicted, as a clock.Steady value
}

type recentTopic struct {
	at   atomic.Int64 // time of the last write, as a clock.Steady value
	ends map[int64]*atomic.Int64
}

func (t *recentTopic) expired(now time.Time) bool {
	return clock.Steady(now)-t.at.Load() > int64(recentFor)
}

// raise records a write to a partition, or returns false if the partition must be added first.
func (t *recentTopic) raise(partition, offset int64, now time.Time) bool {
	end := t.ends[partition]
	for end != nil {
		if old := end.Load(); old >= offset || end.CompareAndSwap(old, offset) {
			break
		}
	}
	t.at.Store(clock.Steady(now))
	return end != nil
}

func (r *recentWrites[K]) note(topic K, partition, offset int64) {
	now := time.Now()
	r.latest.Store(clock.Steady(now))
	r.mu.RLock()
	t := r.by[topic]
	done := t != nil && !t.expired(now) && t.raise(partition, offset, now)
	r.mu.RUnlock()
	if done {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by == nil {
		r.by = make(map[K]*recentTopic)
	}
	t = r.by[topic]
	if t == nil || t.expired(now) {
		if t == nil && len(r.by) >= recentTopics {
			r.evict(now)
		}
		t = &recentTopic{ends: make(map[int64]*atomic.Int64)}
		r.by[topic] = t
	}
	switch {
	case t.raise(partition, offset, now):
	case len(t.ends) == recentPartitions:
		r.miss(now)
	default:
		t.ends[partition] = new(atomic.Int64)
		t.ends[partition].Store(offset)
	}
}

func (r *recentWrites[K]) miss(now time.Time) { r.missed.Store(clock.Steady(now)) }

// hasAllSince reports whether every write since the given time is still tracked.
func (r *recentWrites[K]) hasAllSince(began time.Time) bool {
	return time.Since(began) < recentFor && r.missed.Load() < clock.Steady(began)
}

// evict evicts all expired topics, or an arbitrary one if there are none.
func (r *recentWrites[K]) evict(now time.Time) {
	maps.DeleteFunc(r.by, func(_ K, t *recentTopic) bool { return t.expired(now) })
	for topic := range r.by {
		if len(r.by) < recentTopics {
			return
		}
		delete(r.by, topic)
		r.miss(now)
	}
}

func (r *recentWrites[K]) of(topic K) []forward.Written {
	r.mu.RLock()
	defer r.mu.RUnlock()
	t := r.by[topic]
	if t == nil || t.expired(time.Now()) {
		return nil
	}
	list := make([]forward.Written, 0, len(t.ends))
	for p, offset := range t.ends {
		list = append(list, forward.Written{Partition: p, Offset: offset.Load()})
	}
	return list
}

// any reports whether anything was written within the duration recentFor.
func (r *recentWrites[K]) any() bool {
	return time.Since(clock.FromSteady(r.latest.Load())) <= recentFor
}

// topics returns the topics with recent writes, and evicts the others.
func (r *recentWrites[K]) topics() []K {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.by, func(_ K, t *recentTopic) bool { return t.expired(time.Now()) })
	return slices.Collect(maps.Keys(r.by))
}
