package migrate

import (
	"cmp"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
)

// Use says whether the queue's consumer is its own. Where the source cannot say so, an attribute or a tag shows that
// the queue was more than looked up.
func (s *SavedQueue) Use() api.ConsumerUse {
	if _, consumer := api.SplitName(s.Name); consumer == "" {
		return api.ConsumerUsed
	}

	reported := cmp.Or(s.Definition, new(api.Definition))
	switch {
	case reported.Use == api.ConsumerLookedUp:
		return api.ConsumerLookedUp
	case reported.Use == api.ConsumerUsed && !reported.UnusedConsumer, s.hasSettings():
		return api.ConsumerUsed
	}

	// UnusedConsumer proves nothing: it is also set for a queue in use whose topic the gateway may not alter.
	return api.ConsumerUnknown
}

// OnlyLookedUp reports whether the source says that nothing but a lookup has made the consumer a queue.
func (s *SavedQueue) OnlyLookedUp() bool { return s.Use() == api.ConsumerLookedUp && !s.hasSettings() }

// hasSettings reports whether the queue is known to have been given an attribute or a tag.
func (s *SavedQueue) hasSettings() bool {
	if s.Definition != nil {
		return len(s.Definition.Attributes)+len(s.Tags) > 0
	}

	set := withoutImplied(s.Effective)
	for _, key := range api.TopicSettingNames() {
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

// DropLookedUpConsumers leaves out the consumers that a move treats as other applications'. Declared at the target, they
// would read the moved messages of their topics again.
func (p *Plan) DropLookedUpConsumers() {
	for _, name := range p.DropUnreferenced(func(q *Queue) bool { return q.Saved != nil && q.Saved.OnlyLookedUp() }) {
		p.Notef("queue %q is left out: add its consumer at the target after the move", name)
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

// NoteDoubtfulConsumers notes the remaining queues whose consumers may be other applications'.
func (p *Plan) NoteDoubtfulConsumers() {
	for _, q := range p.Queues {
		if q.Saved != nil && q.Saved.Use() != api.ConsumerUsed {
			p.Notef("queue %q: if its consumer is another application's, remove it from the file, because a declared consumer becomes the queue's, "+
				"and a missing one is recreated", q.Name)
		}
	}
}
