package broker

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/gateway/forward"
)

const (
	// recentFor is how long a write counts as recent. The queue owner has loaded older messages, or
	// will load them without a notification.
	recentFor = 5 * time.Second
	// recentTopics and recentPartitions bound what is tracked.
	recentTopics, recentPartitions = 10_000, 1024
)

// recentWrites tracks the latest offsets written through this gateway. They are passed to the queue
// owner, so that a receive through this gateway finds a message that was just sent through it.
type recentWrites struct {
	mu     sync.Mutex
	by     map[string]*recentTopic
	latest atomic.Int64 // time of the last write, ns since the epoch
}

type recentTopic struct {
	at   time.Time // of the last write
	ends map[int64]int64
}

func (r *recentWrites) note(topic string, partition, offset int64) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by == nil {
		r.by = make(map[string]*recentTopic)
	}
	t := r.by[topic]
	if t == nil || now.Sub(t.at) > recentFor {
		if t == nil && len(r.by) >= recentTopics {
			r.evict(now)
		}
		t = &recentTopic{ends: make(map[int64]int64)}
		r.by[topic] = t
	}
	t.at = now
	r.latest.Store(now.UnixNano())
	if _, known := t.ends[partition]; known || len(t.ends) < recentPartitions {
		t.ends[partition] = max(t.ends[partition], offset)
	}
}

// evict evicts all expired topics, and at least one topic.
func (r *recentWrites) evict(now time.Time) {
	gone := false
	for topic, t := range r.by {
		if now.Sub(t.at) > recentFor || !gone {
			delete(r.by, topic)
			gone = true
		}
	}
}

// of returns the recently written offsets of a topic.
func (r *recentWrites) of(topic string) []forward.Written {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.by[topic]
	if t == nil || time.Since(t.at) > recentFor {
		return nil
	}
	list := make([]forward.Written, 0, len(t.ends))
	for p, offset := range t.ends {
		list = append(list, forward.Written{Partition: p, Offset: offset})
	}
	return list
}

// any reports whether any write is recent.
func (r *recentWrites) any() bool { return time.Since(time.Unix(0, r.latest.Load())) <= recentFor }

// topics returns the topics with recent writes, and evicts the others.
func (r *recentWrites) topics() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.by, func(_ string, t *recentTopic) bool { return time.Since(t.at) > recentFor })
	return slices.Collect(maps.Keys(r.by))
}
