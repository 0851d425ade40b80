package topics

import (
	"maps"
	"sync"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

// policyChanges remembers when this gateway last saw a change that may have begun to deny deliveries to a queue. Its own
// start counts as such a change. What held before that is known only from fanout.Access.StoredSince.
type policyChanges struct {
	started time.Time

	mu     sync.Mutex
	serial int64                   // of the latest change
	queues map[string]policyChange // by name; only the queues that have had a Policy
	// subscribed holds, by incarnation, the serial at which each subscription was created, or beforeStart.
	subscribed map[uint64]int64
}

// beforeStart precedes the serial 0, which stands for the gateway's start.
const beforeStart = -1

// policyChange is the latest change of a queue's policy, or of the tags that its conditions can test.
type policyChange struct {
	policy string
	tags   map[string]string
	serial int64
	at     time.Time
	isNews bool // the change was made while this gateway ran
}

func newPolicyChanges() *policyChanges {
	return &policyChanges{started: time.Now(), queues: make(map[string]policyChange), subscribed: make(map[uint64]int64)}
}

// precedes reports whether q has changed again since c.
func (c *policyChange) precedes(q *catalog.Queue) bool {
	policy := q.Attributes[api.AttrPolicy]
	return policy != c.policy || (policy != "" && !maps.Equal(q.Tags, c.tags))
}

// noteQueue records a change of a queue. isNews is false while the catalog's earlier records are read.
func (p *policyChanges) noteQueue(q *catalog.Queue, deleted, isNews bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch last := p.queues[q.Name]; {
	case deleted:
		delete(p.queues, q.Name)
	case last.precedes(q):
		p.serial++
		p.queues[q.Name] = policyChange{policy: q.Attributes[api.AttrPolicy], tags: q.Tags, serial: p.serial, at: time.Now(), isNews: isNews}
	}
}

// noteSubscription records a change of a subscription. isNews is false while the catalog's earlier records are read.
func (p *policyChanges) noteSubscription(incarnation uint64, deleted, isNews bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch _, known := p.subscribed[incarnation]; {
	case deleted:
		delete(p.subscribed, incarnation)
	case known:
	case isNews:
		p.subscribed[incarnation] = p.serial
	default:
		p.subscribed[incarnation] = beforeStart
	}
}

// latest returns the last change that concerns the given queues. It returns the zero value if there has been
// none since a subscription was created.
func (p *policyChanges) latest(subscription uint64, queues ...*catalog.Queue) policyChange {
	p.mu.Lock()
	defer p.mu.Unlock()

	latest := policyChange{at: p.started}
	for _, q := range queues {
		change := p.queues[q.Name]
		if change.precedes(q) { // The catalog shows a change before it reports it.
			return policyChange{at: time.Now(), isNews: true}
		}
		if change.serial > latest.serial {
			latest = change
		}
	}

	if created, known := p.subscribed[subscription]; known && created >= latest.serial {
		return policyChange{}
	}
	return latest
}
