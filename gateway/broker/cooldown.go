package broker

import (
	"maps"
	"sync"
	"time"
)

// maxCooling bounds the names that a cooldown tracks. Above it, names may be evicted early.
const maxCooling = 10000

// cooldown limits an operation to once per period for each name.
type cooldown struct {
	every time.Duration
	now   func() time.Time

	mu   sync.Mutex
	last map[string]time.Time
}

func newCooldown(every time.Duration, now func() time.Time) *cooldown {
	return &cooldown{every: every, now: now, last: map[string]time.Time{}}
}

func (c *cooldown) cooling(name string) bool {
	if c.every == 0 {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ok := c.last[name]
	return ok && c.now().Sub(at) < c.every
}

// mark starts the cooldown of name. It returns false if the previous cooldown has not ended.
func (c *cooldown) mark(name string) bool {
	if c.every == 0 {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	if at, ok := c.last[name]; ok && now.Sub(at) < c.every {
		return false
	}
	if len(c.last) >= maxCooling {
		c.evict(now)
	}
	c.last[name] = now
	return true
}

// evict removes expired names. If that frees too little, it removes all names, so that the scan stays rare. c.mu must be held.
func (c *cooldown) evict(now time.Time) {
	maps.DeleteFunc(c.last, func(_ string, at time.Time) bool { return now.Sub(at) >= c.every })
	if len(c.last) > maxCooling/2 {
		clear(c.last)
	}
}

func (c *cooldown) clear(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.last, name)
}

func (c *cooldown) clearAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.last)
}
