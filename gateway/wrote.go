package gateway

import (
	"sync"
	"time"

	"sqsgate/gateway/forward"
)

const (
	// recentFor is how long a send counts as recent: what was stored before, its queue's home
	// has loaded, or will without being told.
	recentFor = 5 * time.Second
	// recentTopics and recentPartitions bound what is remembered.
	recentTopics, recentPartitions = 10_000, 64
)

// recentWrites remembers what was stored through this gateway, for the homes of the queues: a
// receive that comes here after a send finds its message there.
type recentWrites struct {
	mu sync.Mutex
	by map[string]*recentTopic
}

type recentTopic struct {
	at   time.Time // of the last one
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
			r.forgetSome(now)
		}
		t = &recentTopic{ends: make(map[int64]int64)}
		r.by[topic] = t
	}
	t.at = now
	if _, known := t.ends[partition]; known || len(t.ends) < recentPartitions {
		t.ends[partition] = max(t.ends[partition], offset)
	}
}

// forgetSome makes room: those that are not recent any more go, and one in any case.
func (r *recentWrites) forgetSome(now time.Time) {
	gone := false
	for topic, t := range r.by {
		if now.Sub(t.at) > recentFor || !gone {
			delete(r.by, topic)
			gone = true
		}
	}
}

// of returns what was stored in a topic lately.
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
