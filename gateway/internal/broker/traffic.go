package broker

import (
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/traffic"
)

// TrafficKey returns the key of a queue in Broker.Traffic.
func TrafficKey(q *catalog.Queue) traffic.Key {
	return traffic.Key{Name: q.Name, Incarnation: q.Incarnation}
}

// inCatalog reports whether a queue still exists. It reads only memory.
func (b *Broker) inCatalog(key traffic.Key) bool {
	q, found := b.Catalog.Look(key.Name)
	return found && q.Incarnation == key.Incarnation
}
