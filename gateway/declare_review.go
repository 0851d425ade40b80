package gateway

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/internal/pending"
	"sqsgate/gateway/internal/policy"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
)

// ReviewDeclarations returns warnings about valid declarations: their conflicts with what o.Catalog has stored, the
// subscriptions that cannot deliver, and the filter policies that inherit a stored scope. It changes nothing, and is
// meant for the sqsgate command.
//
// It needs the same options as DeclarationWarnings, plus ConditionKeys. o.Catalog is nil if the stored state is unknown.
func ReviewDeclarations(ctx context.Context, o Options, queues []Declaration, topics []declared.Topic) []string {
	o = o.withDefaults()
	r := declarationReview{opts: &o, policies: newPolicies(&o), queues: queues, topics: topics}
	warnings := r.deniedDeliveries()
	if o.Catalog == nil {
		return warnings
	}

	warnings = append(warnings, r.unwritableTargets(ctx)...)
	warnings = append(warnings, r.inheritedScopes()...)
	for _, plan := range r.plans(ctx) {
		for _, c := range plan.conflicts {
			warnings = append(warnings, fmt.Sprintf("the declaration of %s conflicts with the stored state, so serve will not apply %s: %v",
				describeEntry(plan.stored.Name), c.skipped, c.cause))
		}
	}
	return warnings
}

// declarationReview predicts the effects of declarations.
type declarationReview struct {
	opts     *Options
	policies *policies
	queues   []Declaration // the declarations that are not applied yet
	topics   []declared.Topic
}

// plans returns the updates that gateway startup would make.
func (r *declarationReview) plans(ctx context.Context) (plans []*updatePlan) {
	c := r.opts.Catalog
	for _, d := range r.queues {
		stored, exists := c.Look(d.Name)
		if exists {
			plans = append(plans, planQueue(ctx, c, &d, stored))
		} else {
			stored = catalog.Queue{Name: r.policies.canonicalName(d.Name), FIFO: d.fifo()}
		}
		plans = append(plans, planRedrive(r.opts, r.queues, &d, stored))
	}

	for _, t := range r.topics {
		if stored, _, exists := c.SNS().Look(entry.Topic(t.Name)); exists {
			plans = append(plans, planTopic(ctx, c, &t, stored))
		}

		names := pending.SubscriptionNames(&t, r.opts.DefaultConsumer)
		for i, s := range t.Subscriptions {
			if stored, exists := r.opts.storedSubscription(names[i]); exists {
				plans = append(plans, planSubscription(&s, stored))
			}
		}
	}
	return plans
}

// deniedDeliveries returns a warning for each subscribed queue or dead-letter queue whose policy would deny
// deliveries from the SNS topic.
func (r *declarationReview) deniedDeliveries() (warnings []string) {
	if r.opts.Policies == policiesOff {
		return nil
	}

	for _, t := range r.topics {
		for _, s := range t.Subscriptions {
			subscription := describeEntry(entry.Subscription(t.Name, s.Queue))
			if reason := r.denial(t.Name, s.Queue); reason != "" {
				warnings = append(warnings, fmt.Sprintf("%s delivers nothing while policies are enforced: %s", subscription, reason))
			}

			deadLetters := r.policies.names.NameOfARN(sns.DeadLetterARN(s.Attributes))
			if reason := r.denial(t.Name, deadLetters); reason != "" {
				warnings = append(warnings, fmt.Sprintf("%s cannot use its dead-letter queue while policies are enforced: %s", subscription, reason))
			}
		}
	}
	return warnings
}

// unwritableTargets returns a warning for each subscribed queue or dead-letter queue that is a
// changefeed or is receive-only.
func (r *declarationReview) unwritableTargets(ctx context.Context) (warnings []string) {
	for _, t := range r.topics {
		for _, s := range t.Subscriptions {
			subscription := describeEntry(entry.Subscription(t.Name, s.Queue))
			if what := r.unwritable(ctx, s.Queue); what != "" {
				warnings = append(warnings, fmt.Sprintf("%s delivers nothing: the queue is %s", subscription, what))
			}

			deadLetters := r.policies.names.NameOfARN(sns.DeadLetterARN(s.Attributes))
			if what := r.unwritable(ctx, deadLetters); what != "" {
				warnings = append(warnings, fmt.Sprintf("%s cannot use its dead-letter queue: %s is %s", subscription, deadLetters, what))
			}
		}
	}
	return warnings
}

// inheritedScopes returns a warning for each FilterPolicy that is declared without a scope, but applies to the message
// body because of the stored one. On a new server, the same declaration would filter on the message attributes.
func (r *declarationReview) inheritedScopes() (warnings []string) {
	for _, t := range r.topics {
		names := pending.SubscriptionNames(&t, r.opts.DefaultConsumer)
		for i, s := range t.Subscriptions {
			stored, _ := r.opts.storedSubscription(names[i])
			if s.InheritsBodyScope(stored.Attributes) {
				warnings = append(warnings, inheritedScopeWarning(stored.Name))
			}
		}
	}
	return warnings
}

func inheritedScopeWarning(entryName string) string {
	return fmt.Sprintf("the declared FilterPolicy of %s applies to the message body, because that scope is stored: %s",
		describeEntry(entryName), declared.ScopeRemedy)
}

// unwritable returns why the named queue cannot be written to (see broker.Unwritable), or "" if it
// is writable or unknown.
func (r *declarationReview) unwritable(ctx context.Context, queue string) string {
	stored, known := r.opts.Catalog.Look(queue)
	if !known && strings.Contains(queue, "/") {
		stored.Changefeed, _ = r.opts.Catalog.IsChangefeed(ctx, queue) // After a failure, the warning is merely omitted.
	}
	return broker.Unwritable(&stored)
}

// denial returns why the queue's policy would deny deliveries from the SNS topic. It returns "" if they are allowed or
// the queue is unknown.
func (r *declarationReview) denial(topic, queue string) string {
	queue = r.policies.canonicalName(queue)
	own, request, known := r.deliveryTo(topic, queue)
	if !known {
		return ""
	}
	if s := own.Denies(request); s != nil {
		return explain(request, s.Name, "denies")
	}

	path, _ := api.SplitName(queue)
	inherited, indirect, _ := r.deliveryTo(topic, path)
	if s := inherited.Denies(indirect); s != nil {
		return explain(indirect, s.Name, "denies")
	}

	switch {
	case r.opts.Policies == policiesDeny, own.Allows(request) != nil:
		return ""
	case r.opts.Catalog == nil:
		return explain(request, "no declared statement", "allows")
	}
	return explain(request, "no statement", "allows")
}

// deliveryTo returns the policy that a queue will have once the declarations are applied, and the policy.Request for
// an SNS delivery to it. The last result is false if the queue is neither stored nor declared.
func (r *declarationReview) deliveryTo(topic, queue string) (_ *policy.Policy, _ *policy.Request, known bool) {
	o := r.opts
	var stored catalog.Queue
	if o.Catalog != nil {
		stored, known = o.Catalog.Look(queue)
	}
	text := stored.Attributes[api.AttrPolicy]
	tags := map[string]string{}
	maps.Copy(tags, stored.Tags)

	if d := findDeclaration(o, r.queues, queue); d != nil {
		known = true
		maps.Copy(tags, d.Tags)
		if value, listed := d.Attributes[api.AttrPolicy]; listed {
			text = value
		}
	}

	compiled := new(policy.Policy)
	if text != "" {
		compiled, _ = r.policies.compile(sqsService, text) // An invalid policy can still be evaluated.
	}
	return compiled, &policy.Request{
		Action: "sqs:SendMessage", Service: "sns.amazonaws.com", SourceARN: sns.TopicARN(o.Region, o.Account, topic),
		Account: o.Account, Region: o.Region, Time: o.Now(), Secure: true,
		Resource: r.policies.queueARN(queue), ResourceTags: tags, Constants: r.policies.constants,
	}, known
}
