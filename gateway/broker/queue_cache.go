package broker

import (
	"reflect"
	"strings"
	"sync"

	"sqsgate/gateway/catalog"
)

const maxParsed = 10000

// queueCache holds the parsed attributes of queues. An entry is valid for as long as the catalog
// returns the same attributes.
type queueCache struct {
	mu     sync.RWMutex
	parsed map[string]*Queue
}

// cached returns the queue that was parsed from the given catalog entry, or nil.
func (c *queueCache) cached(name string, found *catalog.Queue) *Queue {
	c.mu.RLock()
	q := c.parsed[name]
	c.mu.RUnlock()
	if q == nil || !q.same(found) {
		return nil
	}
	return q
}

func (c *queueCache) remember(name string, q *Queue) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.parsed) >= maxParsed {
		for other := range c.parsed {
			delete(c.parsed, other)
			break
		}
	}
	c.parsed[strings.Clone(name)] = q // name is a slice of a URL, which may be long.
}

func (c *queueCache) forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.parsed, name)
}

// same reports whether q was parsed from the given catalog entry. The catalog never modifies its maps, and q keeps
// its maps alive, so equal addresses mean equal maps.
func (q *Queue) same(found *catalog.Queue) bool {
	sameQueue := q.Incarnation == found.Incarnation && q.FIFO == found.FIFO && q.Created == found.Created
	sameTopic := q.Topic == found.Topic && q.TopicCreated == found.TopicCreated
	sameSettings := q.Modified == found.Modified && sameMap(q.Attributes, found.Attributes) && sameMap(q.Tags, found.Tags)
	return sameQueue && sameTopic && sameSettings
}

func sameMap(a, b map[string]string) bool {
	return len(a) == len(b) && reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}
