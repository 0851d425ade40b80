package declare

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/pending"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
)

// Review returns warnings about valid declarations: their conflicts with what o.Catalog has stored, the
// subscriptions that cannot deliver, and the filter policies that lose their stored scope. It changes nothing.
// o.Catalog is nil if the stored state is unknown.
func Review(ctx context.Context, o auth.Options, queues []Queue, topics []declared.Topic) []string {
	r := review{catalog: o.Catalog, policies: auth.NewPolicies(o), queues: queues, topics: topics}
	warnings := r.deniedDeliveries()
	if o.Catalog == nil {
		return warnings
	}

	warnings = append(warnings, r.unwritableTargets(ctx)...)
	warnings = append(warnings, r.resetScopes()...)
	for _, plan := range r.plans(ctx) {
		for _, c := range plan.conflicts {
			warnings = append(warnings, fmt.Sprintf("the declaration of %s conflicts with the stored state, so serve will not apply %s: %v",
				entry.Describe(plan.stored.Name), c.skipped, c.cause))
		}
	}
	return warnings
}

// CheckTargets returns the *declared.Error with which the gateway would reject a new subscription, because its queue or
// dead-letter queue is only a consumer in o.Catalog. It changes nothing.
func CheckTargets(ctx context.Context, o auth.Options, queues []Queue, topics []declared.Topic) error {
	r := review{catalog: o.Catalog, policies: auth.NewPolicies(o), queues: queues}
	for _, t := range topics {
		names := pending.SubscriptionNames(&t, r.policies.Names().DefaultConsumer)
		for i, s := range t.Subscriptions {
			if _, exists := pending.StoredSubscription(r.catalog, names[i]); exists {
				continue
			}
			for _, name := range []string{s.Queue, r.policies.Names().NameOfARN(sns.DeadLetterARN(s.Attributes))} {
				if r.staysOnlyConsumer(ctx, name) {
					return &declared.Error{Topic: t.Name, Err: s.Wrap(declared.MissingQueue(name))}
				}
			}
		}
	}
	return nil
}

// review predicts the effects of declarations.
type review struct {
	catalog  *catalog.Catalog // nil if the stored state is unknown
	policies *auth.Policies
	queues   []Queue // the declarations that are not applied yet
	topics   []declared.Topic
}

// plans returns the updates that gateway startup would make.
func (r *review) plans(ctx context.Context) (plans []*updatePlan) {
	c := r.catalog
	queues, _ := withStoredTypes(r.queues, func(name string) (bool, error) { // It returns only this function's errors.
		stored, exists := c.Cached(name)
		return exists && !stored.FIFO, nil
	})
	for _, d := range queues {
		stored, exists := c.Cached(d.Name)
		if exists {
			plans = append(plans, planQueue(ctx, c, &d, stored))
		} else {
			stored = catalog.Queue{Name: r.policies.CanonicalName(d.Name), FIFO: d.fifo()}
		}
		plans = append(plans, planRedrive(c, r.policies, queues, &d, stored))
	}

	for _, t := range r.topics {
		if stored, _, exists := c.SNS().Cached(entry.Topic(t.Name)); exists {
			plans = append(plans, planTopic(ctx, c, &t, stored))
		}

		names := pending.SubscriptionNames(&t, r.policies.Names().DefaultConsumer)
		for i, s := range t.Subscriptions {
			if stored, exists := pending.StoredSubscription(r.catalog, names[i]); exists {
				plans = append(plans, planSubscription(&s, stored))
			}
		}
	}
	return plans
}

// deniedDeliveries returns a warning for each subscribed queue or dead-letter queue whose policy would deny
// deliveries from the SNS topic.
func (r *review) deniedDeliveries() (warnings []string) {
	for _, t := range r.topics {
		for _, s := range t.Subscriptions {
			subscription := entry.Describe(entry.Subscription(t.Name, s.Queue))
			if reason := r.policies.DeliveryDenial(t.Name, s.Queue, r.asDeclared); reason != "" {
				warnings = append(warnings, fmt.Sprintf("%s delivers nothing while policies are enforced: %s", subscription, reason))
			}

			deadLetters := r.policies.Names().NameOfARN(sns.DeadLetterARN(s.Attributes))
			if reason := r.policies.DeliveryDenial(t.Name, deadLetters, r.asDeclared); reason != "" {
				warnings = append(warnings, fmt.Sprintf("%s cannot use its dead-letter queue while policies are enforced: %s", subscription, reason))
			}
		}
	}
	return warnings
}

// unwritableTargets returns a warning for each subscribed queue or dead-letter queue that is a
// changefeed, is receive-only, or is only a consumer.
func (r *review) unwritableTargets(ctx context.Context) (warnings []string) {
	for _, t := range r.topics {
		for _, s := range t.Subscriptions {
			subscription := entry.Describe(entry.Subscription(t.Name, s.Queue))
			if what := r.unwritable(ctx, s.Queue); what != "" {
				warnings = append(warnings, fmt.Sprintf("%s delivers nothing: the queue is %s", subscription, what))
			}

			deadLetters := r.policies.Names().NameOfARN(sns.DeadLetterARN(s.Attributes))
			if what := r.unwritable(ctx, deadLetters); what != "" {
				warnings = append(warnings, fmt.Sprintf("%s cannot use its dead-letter queue: %s is %s", subscription, deadLetters, what))
			}
		}
	}
	return warnings
}

// resetScopes returns a warning for each FilterPolicy that is declared without a scope, and so will stop applying to the
// message body.
func (r *review) resetScopes() (warnings []string) {
	for _, t := range r.topics {
		names := pending.SubscriptionNames(&t, r.policies.Names().DefaultConsumer)
		for i, s := range t.Subscriptions {
			stored, _ := pending.StoredSubscription(r.catalog, names[i])
			if s.ResetsScope(stored.Attributes) {
				warnings = append(warnings, fmt.Sprintf("serve will apply the FilterPolicy of %s to the message attributes: "+
					`to keep filtering on the body, declare "FilterPolicyScope: MessageBody"`, entry.Describe(stored.Name)))
			}
		}
	}
	return warnings
}

// unwritable returns why the named queue cannot be written to (see broker.Unwritable), or "" if it
// is writable or unknown.
func (r *review) unwritable(ctx context.Context, queue string) string {
	if r.staysOnlyConsumer(ctx, queue) {
		return "only a consumer, until you declare it under queues"
	}

	stored, known := r.catalog.Cached(queue)
	if !known && strings.Contains(queue, "/") {
		stored.Changefeed, _ = r.catalog.IsChangefeed(ctx, queue) // After a failure, the warning is merely omitted.
	}
	return broker.Unwritable(&stored)
}

// staysOnlyConsumer reports whether a name is known to be that of a consumer, of which no declaration makes a queue.
func (r *review) staysOnlyConsumer(ctx context.Context, queue string) bool {
	if !strings.Contains(queue, "@") || findDeclaration(r.queues, r.policies.Names().DefaultConsumer, queue) != nil {
		return false
	}
	only, _ := r.catalog.IsOnlyConsumer(ctx, queue) // It is false after a failure.
	return only
}

// asDeclared returns a queue with the policy and the tags that it will have once the declarations are applied. known is
// false if the queue is neither stored nor declared.
func (r *review) asDeclared(queue string) (_ catalog.Queue, known bool) {
	var stored catalog.Queue
	if r.catalog != nil {
		stored, known = r.catalog.Cached(queue)
	}
	text := stored.Attributes[api.AttrPolicy]
	tags := map[string]string{}
	maps.Copy(tags, stored.Tags)

	if d := findDeclaration(r.queues, r.policies.Names().DefaultConsumer, queue); d != nil {
		known = true
		maps.Copy(tags, d.Tags)
		if value, listed := d.Attributes[api.AttrPolicy]; listed {
			text = value
		}
	}
	return catalog.Queue{Name: queue, Attributes: map[string]string{api.AttrPolicy: text}, Tags: tags}, known
}
