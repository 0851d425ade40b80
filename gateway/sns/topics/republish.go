package topics

import (
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// Subscribers returns the queues that get a copy, through SNS, of each message written to a YDB topic. path is
// relative to the queue root.
type Subscribers func(path string) []string

// SubscribersIn returns a Subscribers function that reads the catalog's current subscriptions.
func SubscribersIn(c *catalog.Catalog) Subscribers {
	return func(path string) (queues []string) {
		for _, user := range c.SNS().Sharing(path) {
			topic, _ := entry.Split(user.Name)
			if topic == "" {
				continue
			}
			for subscription := range c.SNS().Subscriptions(entry.SubscriptionsOf(topic)) {
				_, queue := entry.Split(subscription.Name)
				queues = append(queues, queue)
			}
		}
		return queues
	}
}

// Republishes reports whether a message written to the target queue would reach the source queue's YDB topic through
// one or more SNS subscriptions. Neither queue needs to exist. The subscriptions' dead-letter queues are ignored,
// because they get only undeliverable messages.
func (subscribers Subscribers) Republishes(target, source string) bool {
	start := pathOf(target)
	visited := map[string]bool{start: true}
	for paths := []string{start}; len(paths) > 0; paths = paths[1:] {
		for _, queue := range subscribers(paths[0]) {
			path := pathOf(queue)
			if path == pathOf(source) {
				return true
			}
			if !visited[path] {
				visited[path] = true
				paths = append(paths, path)
			}
		}
	}
	return false
}
