package overview

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"
)

const (
	// statisticsAge is how long the statistics of a consumer are reused, even if fetching them failed.
	statisticsAge = 10 * time.Second
	// maxStatistics limits how many consumers have their statistics cached.
	maxStatistics = 4096
)

// consumerStatistics holds the statistics of a YDB consumer that need extra describe calls. The zero value
// means that they are unknown.
type consumerStatistics struct {
	uncommitted           *int64
	removed, maybeRemoved int64 // as in catalog.Lag
	hasSession            bool
}

type consumerKey struct {
	topic, topicCreated, consumer string
	incarnation                   uint64 // 0 if the catalog has no entry for the consumer
}

// statisticsCache caches the statistics of YDB consumers, which are the same for all queues on a topic. The zero value is
// ready for use.
type statisticsCache struct {
	mu      sync.Mutex
	entries map[consumerKey]*cachedStatistics
}

type cachedStatistics struct {
	began      time.Time
	done       chan struct{}
	statistics consumerStatistics // valid once done is closed
}

func (e *cachedStatistics) expired() bool { return time.Since(e.began) >= statisticsAge }

// get returns a consumer's cached statistics, or fetches them with the callback. Concurrent callers share one fetch.
// The callback must return when ctx ends.
func (c *statisticsCache) get(ctx context.Context, key consumerKey, describe func() consumerStatistics) consumerStatistics {
	entry, isNew := c.entry(key)
	if !isNew {
		select {
		case <-entry.done:
			return entry.statistics
		case <-ctx.Done():
			return consumerStatistics{}
		}
	}

	defer close(entry.done)
	entry.statistics = describe()
	if errors.Is(ctx.Err(), context.Canceled) { // The client has disconnected, so the result says nothing about the server.
		c.forget(key)
	}
	return entry.statistics
}

// entry returns the current entry of a consumer, or a new one that the caller must complete.
func (c *statisticsCache) entry(key consumerKey) (entry *cachedStatistics, isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if current := c.entries[key]; current != nil && !current.expired() {
		return current, false
	}

	if c.entries == nil {
		c.entries = make(map[consumerKey]*cachedStatistics)
	}
	maps.DeleteFunc(c.entries, func(_ consumerKey, e *cachedStatistics) bool { return e.expired() })

	entry = &cachedStatistics{began: time.Now(), done: make(chan struct{})}
	if len(c.entries) < maxStatistics {
		c.entries[key] = entry
	}
	return entry, true
}

func (c *statisticsCache) forget(key consumerKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.entries, key)
}
