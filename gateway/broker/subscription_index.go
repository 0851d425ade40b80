package broker

import (
	"sync"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// subscriptionIndex finds the SNS topics that a queue is subscribed to. The catalog orders subscriptions by
// topic, so the index is rebuilt on the first use after a change. The zero value is ready to use.
type subscriptionIndex struct {
	mu       sync.Mutex
	position int64               // position of the catalog's log when topics was built
	topics   map[string][]string // by the name of the queue
}

// topicsOf returns the SNS topics that a queue is subscribed to. The caller must not modify the slice.
func (x *subscriptionIndex) topicsOf(c *catalog.Catalog, queue string) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	position := c.Position()
	if x.topics != nil && x.position == position {
		return x.topics[queue]
	}
	x.position = position
	x.topics = make(map[string][]string)
	for subscription := range c.SNS().Subscriptions(entry.Subscriptions) {
		topic, target := entry.Split(subscription.Name)
		x.topics[target] = append(x.topics[target], topic)
	}
	return x.topics[queue]
}
