package broker

import (
	"sync"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/partition"
)

// maxThrottledTopics bounds ownerRejections.
const maxThrottledTopics = 10_000

// rejection is a send that a limit of its partition has rejected.
type rejection struct {
	at         time.Time
	byFIFORate bool
}

// ownerRejections holds the last rejection that each topic's sends have got from another gateway. The pool
// records those of this gateway.
type ownerRejections struct {
	mu      sync.Mutex
	byTopic map[string]rejection
}

// note records the first rejection among the results of a forwarded send.
func (r *ownerRejections) note(topic string, sent []Sent) {
	for i := range sent {
		if atLimit, byFIFORate := partition.AtLimit(sent[i].Err); atLimit {
			r.set(topic, rejection{time.Now(), byFIFORate})
			return
		}
	}
}

func (r *ownerRejections) set(topic string, last rejection) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byTopic == nil || len(r.byTopic) >= maxThrottledTopics { // A topic that is still throttled is added again.
		r.byTopic = make(map[string]rejection)
	}
	r.byTopic[topic] = last
}

func (r *ownerRejections) last(topic string) rejection {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byTopic[topic]
}

// LastThrottled returns when a send to a queue through this gateway was last rejected because a partition was at
// a limit, and whether that limit was the FIFO rate.
func (b *Broker) LastThrottled(q *catalog.Queue) (at time.Time, byFIFORate bool) {
	at, byFIFORate = b.Pool.LastThrottled(q.Topic)
	if forwarded := b.rejections.last(q.Topic); forwarded.at.After(at) {
		return forwarded.at, forwarded.byFIFORate
	}
	return at, byFIFORate
}
