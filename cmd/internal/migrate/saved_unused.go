package migrate

import (
	"cmp"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/internal/definition"
)

// Use says whether the queue's consumer is its own. Where the source cannot say so, an attribute or a tag shows that
// the queue was more than looked up.
func (s *SavedQueue) Use() definition.Use {
	if _, consumer := api.SplitName(s.Name); consumer == "" {
		return definition.Used
	}

	reported := cmp.Or(s.Definition, new(definition.Queue))
	switch {
	case reported.Use == definition.LookedUp:
		return definition.LookedUp
	case reported.Use == definition.Used && !reported.UnusedConsumer, s.hasSettings():
		return definition.Used
	}

	// UnusedConsumer proves nothing: it is also set for a queue in use whose topic the gateway may not alter.
	return definition.Unknown
}

// hasSettings reports whether the queue is known to have been given an attribute or a tag.
func (s *SavedQueue) hasSettings() bool {
	if s.Definition != nil {
		return len(s.Definition.Attributes)+len(s.Tags) > 0
	}

	set := withoutImplied(s.Effective)
	for _, key := range TopicSettings() {
		delete(set, key)
	}
	return len(set)+len(s.Tags) > 0
}

// DropUnusedConsumers leaves out the saved queues that are probably consumers of other applications. A count is enough
// to make any consumer a queue, but its declaration would alter it. Call it once all queues and topics are added.
func (p *Plan) DropUnusedConsumers() {
	unused := func(q *Queue) bool {
		return q.Saved != nil && q.Saved.Definition != nil && q.Saved.Definition.UnusedConsumer
	}
	for _, name := range p.DropUnreferenced(unused) {
		p.Notef("queue %q is left out: it has no settings, and its declaration would alter a consumer that was added in YDB", name)
	}
}

// DropUnreferenced removes the matching queues that no redrive policy or subscription names, and returns their names.
func (p *Plan) DropUnreferenced(match func(*Queue) bool) (dropped []string) {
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
		if targets[q.Name] || !match(q) {
			return false
		}
		dropped = append(dropped, q.Name)
		return true
	})
	return dropped
}
