package migrate

import (
	"slices"

	"sqsgate/gateway/sns"
)

// DropUnusedConsumers leaves out the saved queues that are probably consumers of other applications. A count is enough
// to make any consumer a queue, but its declaration would alter it. Call it once all queues and topics are added.
func (p *Plan) DropUnusedConsumers() {
	targets := make(map[string]bool)
	for _, q := range p.Queues {
		targets[q.DeadLetter] = true
	}
	for _, t := range p.Topics {
		for _, s := range t.Subscriptions {
			targets[s.Queue] = true
			targets[nameOfARN(sns.DeadLetterARN(s.Attributes))] = true
		}
	}

	p.Queues = slices.DeleteFunc(p.Queues, func(q *Queue) bool {
		unused := q.Saved != nil && q.Saved.Definition != nil && q.Saved.Definition.UnusedConsumer
		if !unused || targets[q.Name] {
			return false
		}
		p.Notef("queue %q is left out: it has no settings, and its declaration would alter a consumer that was added in YDB", q.Name)
		return true
	})
}
