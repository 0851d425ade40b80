package declare

import (
	"context"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/apierr"
	"sqsgate/gateway/auth"
)

// SNS deliveries begin before the declarations are applied. A stored policy could then drop a message that the declared
// one allows, or let through one that it denies. The deliveries to such a queue therefore wait.

// guardedQueues returns the declarations that have a Policy, or tags that a policy can test, by canonical name.
func guardedQueues(all []Queue, policies *auth.Policies) map[string]*Queue {
	if !policies.AreApplied() {
		return nil
	}

	guarded := map[string]*Queue{}
	for i, d := range all {
		if _, hasPolicy := d.Attributes[api.AttrPolicy]; hasPolicy || len(d.Tags) > 0 {
			guarded[policies.CanonicalName(d.Name)] = &all[i]
		}
	}
	return guarded
}

// PolicyPending reports whether Options.Queues has yet to change a policy that judges the SNS deliveries to a queue. That
// is the queue's own policy, or that of the queue which is named after its YDB topic.
func (s *Declarer) PolicyPending(queue string) bool {
	if len(s.guarded) == 0 {
		return false
	}
	path, _, _ := strings.Cut(queue, "@")
	return s.changesPolicy(s.opts.Policies.CanonicalName(queue)) || s.changesPolicy(path)
}

func (s *Declarer) changesPolicy(name string) bool {
	d := s.guarded[name]
	if d == nil || s.pending.HasReached(d.Name) {
		return false
	}

	stored := s.storedEntry(name)
	_, replaces := d.changes(stored.Attributes)[api.AttrPolicy]
	retags := stored.Attributes[api.AttrPolicy] != "" && len(api.Changed(d.Tags, stored.Tags)) > 0
	return replaces || retags
}

// replacePolicies sets the pending policies and tags of the existing queues, so that their deliveries do not wait for the
// creation of other queues. It leaves each failure to declareQueue, which makes the same change and reports it.
func (r *attempt) replacePolicies(ctx context.Context, all []Queue) {
	_ = r.eachQueue("access policies of the queues", all, func(d *Queue) error {
		if err := r.replacePolicy(ctx, d); err != nil && apierr.IsTransient(err) {
			return err // The others would each wait for the same outage.
		}
		return nil
	})
}

func (r *attempt) replacePolicy(ctx context.Context, d *Queue) error {
	name := r.opts.Policies.CanonicalName(d.Name)
	stored := r.storedEntry(name)
	if stored.Name == "" || !r.changesPolicy(name) {
		return nil
	}

	p := &updatePlan{stored: stored}
	if policy, replaces := d.changes(stored.Attributes)[api.AttrPolicy]; replaces {
		if err := r.opts.Policies.Check(api.Service, d.Name, policy); err != nil {
			return err
		}
		p.steps = []map[string]string{{api.AttrPolicy: policy}}
	}
	p.addTags(d.Tags)
	return r.apply(ctx, p, r.queueSetter(d.Name))
}
