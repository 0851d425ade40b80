package auth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// This file warns of a Policy or RedrivePolicy that has unexpected effects because its YDB topic is shared, such as a
// Deny that also applies to other queues.

const (
	// maxShownWarnings bounds the warnings that the admin API and the console show for a queue.
	maxShownWarnings = 20
	// maxNamedUsers bounds the queues and SNS topics that one warning names.
	maxNamedUsers = 3
)

// LogWarnings waits for the catalog, and logs the warnings about the policies on all YDB topics. It logs nothing
// if ctx ends first.
func (p *Policies) LogWarnings(ctx context.Context) {
	c := p.opts.Catalog
	if c.Await(ctx) != nil {
		return
	}
	all := queuesAndTopics(c)
	for _, warning := range p.allWarnings(all) {
		p.logWarning(warning)
	}
	p.warnOfStored(all)
	p.warnOfStoredSpared(all)
}

// SharingWarnings returns what LogWarnings would log about shared YDB topics for a server that has only the given queues
// and SNS topics. subscribed lists the subscribed queues by the name of the SNS topic's entry.
func SharingWarnings(o Options, all []catalog.Queue, subscribed map[string][]string) []string {
	byPath := make(map[string][]string)
	for i := range all {
		path := topicPath(&all[i])
		byPath[path] = append(byPath[path], subscribed[all[i].Name]...)
	}

	p := NewPolicies(o)
	p.subscribers = func(path string) []string { return byPath[path] }
	return p.allWarnings(all)
}

// WarnOfTopic logs the warnings about the YDB topic of q, unless they were logged recently. A new Policy can cause a
// warning, and so can a new queue, SNS topic or subscription.
func (p *Policies) WarnOfTopic(q *catalog.Queue) {
	for _, warning := range p.topicWarnings(q) {
		if p.warnedOfSharing.ShouldLog(errors.New(warning)) {
			p.logWarning(warning)
		}
	}
}

func (p *Policies) logWarning(warning string) {
	p.opts.Logger.Warn("policy on a shared YDB topic may not do what it says", slog.String("reason", warning))
}

// topicWarnings returns the warnings about the policies on the YDB topic of q.
func (p *Policies) topicWarnings(q *catalog.Queue) []string {
	return p.allWarnings(p.opts.Catalog.SNS().Sharing(topicPath(q)))
}

// ShownWarnings returns up to maxShownWarnings warnings about the policies on the YDB topic of q, and a line that
// counts the rest.
func (p *Policies) ShownWarnings(q *catalog.Queue) []string {
	warnings := p.topicWarnings(q)
	if len(warnings) <= maxShownWarnings {
		return warnings
	}
	return append(warnings[:maxShownWarnings], fmt.Sprintf("%d more warnings are in the log", len(warnings)-maxShownWarnings))
}

// allWarnings returns the policy warnings for the given queues and SNS topics. The list must include every queue and
// SNS topic that shares a YDB topic with one of them.
func (p *Policies) allWarnings(all []catalog.Queue) (warnings []string) {
	byPath := make(map[string][]*catalog.Queue)
	for i := range all {
		if path := topicPath(&all[i]); path != "" {
			byPath[path] = append(byPath[path], &all[i])
		}
	}
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		for _, q := range byPath[path] {
			warnings = append(warnings, p.redriveWarnings(q)...)
			warnings = append(warnings, p.denyWarnings(q, byPath[path])...)
		}
	}
	return warnings
}

func (p *Policies) redriveWarnings(q *catalog.Queue) []string {
	redrive, err := api.ParseRedrive(q.Attributes[api.AttrRedrivePolicy])
	target := p.names.NameOfARN(redrive.TargetARN)
	switch {
	case err != nil, !api.ValidName(target):
		return nil
	case broker.SameTopic(q.Name, target):
		return []string{fmt.Sprintf("the RedrivePolicy of queue %s has no effect, because its dead-letter queue %s is on the same YDB topic", q.Name, target)}
	case p.subscribers.Republishes(target, q.Name):
		return []string{fmt.Sprintf("the RedrivePolicy of queue %s has no effect, because an SNS topic delivers the messages of its dead-letter queue %s to it", q.Name, target)}
	}
	return nil
}

// denyWarnings returns a warning for each Deny in the Policy of q that also affects another queue or SNS topic on its
// YDB topic; see Guard.deniedByOthers.
func (p *Policies) denyWarnings(q *catalog.Queue, users []*catalog.Queue) (warnings []string) {
	if q.Attributes[api.AttrPolicy] == "" || len(users) < 2 || p.opts.Policies == ModeOff {
		return nil
	}
	_, arn := p.resourceOf(q)
	for _, s := range p.compiledOf(q).Denials(arn) {
		deniesUse := slices.ContainsFunc([]use{reading, writing, configuring}, func(u use) bool {
			action, _ := u.on(q)
			return s.ConcernsCallers(qualified(action))
		})
		var reached []string
		for _, other := range users {
			inherits := q.Name == topicPath(q) && !entry.Is(other.Name)
			if other == q || (!deniesUse && !inherits) {
				continue
			}
			if len(reached) == maxNamedUsers {
				reached = append(reached, "and others")
				break
			}
			reached = append(reached, entry.Describe(other.Name))
		}
		if len(reached) > 0 {
			warnings = append(warnings, fmt.Sprintf("the Deny in %s of the Policy of %s also applies to %s if policies are enforced, because they share the YDB topic %s",
				s.Name, entry.Describe(q.Name), joinClipped(reached), topicPath(q)))
		}
	}
	return warnings
}
