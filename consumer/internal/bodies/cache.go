package bodies

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Cache divides a limit among its Shares.
type Cache struct {
	limit int64
	used  atomic.Int64
	level atomic.Int64 // the size to which the largest Shares had to shrink when the limit was last exceeded

	mu     sync.Mutex
	shares map[*Share]struct{}
}

// New returns a Cache with a limit in bytes.
func New(limit int64) *Cache {
	c := &Cache{limit: limit, shares: make(map[*Share]struct{})}
	c.level.Store(limit)
	return c
}

// Limit returns the limit in bytes.
func (c *Cache) Limit() int64 { return c.limit }

// Used returns the bytes of all cached messages and of the responses that have arrived.
func (c *Cache) Used() int64 { return c.used.Load() }

// Open returns an empty Share, which the caller must Close. shrink is called when another Share needs some of its room.
// It must call Trim, or cause that soon.
func (c *Cache) Open(shrink func()) *Share {
	s := &Share{cache: c, shrink: shrink, messages: make(map[int64]entry), index: make(index)}
	s.quota.Store(noQuota)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shares[s] = struct{}{}
	return s
}

func (c *Cache) forget(s *Share) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.shares, s)
}

// balance gives a quota to the Shares that exceed their part of a full Cache, and tells those other than caller.
func (c *Cache) balance(caller *Share) {
	if c.used.Load() <= c.limit {
		return
	}
	for _, s := range c.setQuotas() {
		if s != caller {
			s.shrink()
		}
	}
}

func (c *Cache) setQuotas() (above []*Share) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sizes := make([]int64, 0, len(c.shares))
	for s := range c.shares {
		if size := s.used.Load(); size > 0 {
			sizes = append(sizes, size)
		}
	}
	level := fairLevel(sizes, c.limit)
	c.level.Store(level)
	for s := range c.shares {
		if s.used.Load() > level {
			s.quota.Store(level)
			above = append(above, s)
		}
	}
	return above
}

// fairLevel returns the highest size to which the sizes can be cut so that their sum is within the limit. It sorts them.
func fairLevel(sizes []int64, limit int64) int64 {
	slices.Sort(sizes)
	left := limit
	for i, size := range sizes {
		if level := left / int64(len(sizes)-i); size > level {
			return level
		}
		left -= size
	}
	return limit
}
