package broker

import "sqsgate/gateway/sns/topics"

// loopCheck caches whether a queue's dead letters would loop back to it. It is valid until the catalog changes.
type loopCheck struct {
	position int64
	returns  bool
}

// deadLettersReturn reports whether SNS topics would deliver the dead letters of a queue back to the same queue.
// Every request calls it, so the result is kept until the catalog changes.
func (b *Broker) deadLettersReturn(q *Queue) bool {
	position := b.Catalog.Position()
	if last := q.loop.Load(); last != nil && last.position == position {
		return last.returns
	}

	returns := topics.SubscribersIn(b.Catalog).Republishes(q.deadLetter, q.Name)
	q.loop.Store(&loopCheck{position: position, returns: returns})
	return returns
}
