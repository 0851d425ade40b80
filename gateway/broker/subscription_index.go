package broker

import (
	"strings"
	"sync"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// subscriptionIndex finds the subscriptions of a queue. The catalog orders them by topic, so the index is rebuilt on
// the first use after a change. The zero value is ready to use.
type subscriptionIndex struct {
	mu       sync.Mutex
	position int64               // position of the catalog's log when names was built
	names    map[string][]string // by the canonical name of the queue
}

// of returns the names that a queue's subscriptions have in the catalog. The caller must not modify the slice.
func (x *subscriptionIndex) of(c *catalog.Catalog, defaultConsumer, queue string) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	position := c.Position()
	if x.names != nil && x.position == position {
		return x.names[queue]
	}
	x.position = position
	x.names = make(map[string][]string)
	suffix := "@" + defaultConsumer
	for subscription := range c.SNS().Subscriptions(entry.Subscriptions) {
		_, target := entry.Split(subscription.Name)
		target = strings.TrimSuffix(target, suffix)
		x.names[target] = append(x.names[target], subscription.Name)
	}
	return x.names[queue]
}
