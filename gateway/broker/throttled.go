package broker

import (
	"sync"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/partition"
)

const (
	maxThrottledTopics = 10_000
	// messageRateSpan is how long all throttling is blamed on the messages-per-second limit after that limit was hit. The
	// limit makes writes queue up, and the resulting rejections look as if the bytes-per-second quota had caused them.
	messageRateSpan = 10 * time.Second
)

// throttling is when the limits of a topic's partitions last rejected or delayed sends. The zero value means never.
type throttling struct {
	at          time.Time // by any limit
	messageRate time.Time // by a limit on messages per second
}

func (t *throttling) add(at time.Time, byMessageRate bool) {
	if at.After(t.at) {
		t.at = at
	}
	if byMessageRate && at.After(t.messageRate) {
		t.messageRate = at
	}
}

func (t *throttling) last() (at time.Time, byMessageRate bool) {
	return t.at, !t.messageRate.IsZero() && t.at.Sub(t.messageRate) < messageRateSpan
}

// ownerThrottling records when other gateways' sends to each topic were last throttled. partition.Pool tracks local sends.
type ownerThrottling struct {
	mu      sync.Mutex
	byTopic map[string]throttling
}

// note records any throttling that another gateway reports in its response to a message count or a send.
func (r *ownerThrottling) note(topic string, o *outcome) {
	if o.throttledAgo > 0 {
		r.add(topic, time.Now().Add(-o.throttledAgo), o.byMessageRate)
	}

	for i := range o.sent {
		if atLimit, byFIFORate := partition.AtLimit(o.sent[i].Err); atLimit {
			r.add(topic, time.Now(), byFIFORate)
			return
		}
	}
}

func (r *ownerThrottling) add(topic string, at time.Time, byMessageRate bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byTopic == nil || len(r.byTopic) >= maxThrottledTopics { // Resetting is safe: a topic that is still throttled is added again.
		r.byTopic = make(map[string]throttling)
	}

	t := r.byTopic[topic]
	t.add(at, byMessageRate)
	r.byTopic[topic] = t
}

func (r *ownerThrottling) of(topic string) throttling {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byTopic[topic]
}

// lastThrottledHere returns when a limit last rejected or delayed this gateway's own writes to a topic,
// and whether that limit was on messages per second.
func (b *Broker) lastThrottledHere(topic string) (at time.Time, byMessageRate bool) {
	var t throttling
	t.add(b.Pool.LastThrottled(topic))
	t.add(b.Pool.LastDelayed(topic))
	return t.last()
}

// LastThrottled returns when sends to a queue were last throttled, and whether a messages-per-second limit caused it.
// It covers this gateway's sends and, as of the last Depth call, those of the gateways that own the queue.
func (b *Broker) LastThrottled(q *catalog.Queue) (at time.Time, byMessageRate bool) {
	t := b.throttled.of(q.Topic)
	t.add(b.lastThrottledHere(q.Topic))
	return t.last()
}
