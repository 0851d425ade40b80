package declare

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/human"
)

// This file compares valid declarations with what is stored. It changes nothing, so both gateway startup and
// `sqsgate check` use it.

// updatePlan is what the configuration would change in an existing queue, SNS topic or subscription.
type updatePlan struct {
	stored catalog.Queue
	// steps holds the attributes to set, in groups. Attributes that depend on each other form one group, and are set
	// together.
	steps     []map[string]string
	tags      map[string]string
	conflicts []declarationConflict
}

// declarationConflict is a configured setting that the stored state does not allow.
type declarationConflict struct {
	skipped string // the names of the attributes or tags
	cause   error
}

// planQueue returns the changes that d makes to an existing queue, except for its RedrivePolicy.
func planQueue(ctx context.Context, c *catalog.Catalog, d *Queue, stored catalog.Queue) *updatePlan {
	p := &updatePlan{stored: stored}
	if stored.FIFO != d.fifo() {
		p.skip(api.AttrFifoQueue, fixedAtCreation(fmt.Sprint(stored.FIFO)))
	}

	changes := d.changes(stored.Attributes)
	delete(changes, api.AttrFifoQueue)
	delete(changes, api.AttrRedrivePolicy)

	// On another application's topic, only a stored MessageRetentionPeriod expires messages or raises the topic's
	// retention. So it is stored even if it equals the default.
	if period := d.Attributes[api.AttrRetention]; period != "" && stored.LacksChosenPeriod() {
		changes[api.AttrRetention] = period
	}

	p.addSteps(changes, func(step map[string]string) error {
		set, err := api.CheckQueueAttributes(step, stored.Attributes, stored.FIFO)
		if err != nil {
			return err
		}
		return cmp.Or(api.CheckSameShards(set, stored.Attributes), api.CheckSameDefaultGroup(set, stored.Attributes), partitionConflict(ctx, c, &stored, set))
	})

	p.addTags(d.Tags)
	return p
}

// planRedrive returns the change that the configuration entry d makes to a queue's RedrivePolicy. It does not report a
// missing or misconfigured dead-letter queue as a conflict. That is a configuration error, which is reported when the
// policy is set.
func planRedrive(c *catalog.Catalog, policies *auth.Policies, all []Queue, d *Queue, stored catalog.Queue) *updatePlan {
	p := &updatePlan{stored: stored}
	value, changed := d.changes(stored.Attributes)[api.AttrRedrivePolicy]
	if changed {
		p.addSteps(map[string]string{api.AttrRedrivePolicy: value}, func(map[string]string) error {
			return redriveConflict(c, policies, all, d, &stored)
		})
	}
	return p
}

func redriveConflict(c *catalog.Catalog, policies *auth.Policies, all []Queue, d *Queue, source *catalog.Queue) error {
	names := policies.Names()
	value := d.Attributes[api.AttrRedrivePolicy]
	redrive, _ := api.ParseRedrive(value) // Check has validated the policy.
	target, exists := c.Cached(names.NameOfARN(redrive.TargetARN))
	if !exists {
		return nil
	}

	typeChanged := source.FIFO != d.fifo()
	allowDeclared := false
	if other := findDeclaration(all, names.DefaultConsumer, target.Name); other != nil {
		typeChanged = typeChanged || target.FIFO != other.fifo()
		_, allowDeclared = other.Attributes[api.AttrRedriveAllowPolicy]
	}
	if typeChanged && (target.FIFO != source.FIFO || target.ReceiveOnly()) {
		return api.RedriveTargetType(value)
	}

	admitted := api.RedriveAdmitsAny(target.Attributes[api.AttrRedriveAllowPolicy], func(arn string) bool {
		return names.NameOfARN(arn) == source.Name && policies.ForeignARN(&auth.Request{Caller: auth.Server()}, arn) == ""
	})
	if !admitted && !allowDeclared {
		return api.RedriveRejected(redrive)
	}
	return nil
}

// findDeclaration returns the declaration of the queue with a canonical name, or nil.
func findDeclaration(all []Queue, defaultConsumer, name string) *Queue {
	suffix := "@" + defaultConsumer
	for i := range all {
		if strings.TrimSuffix(all[i].Name, suffix) == name {
			return &all[i]
		}
	}
	return nil
}

func planTopic(ctx context.Context, c *catalog.Catalog, d *declared.Topic, stored catalog.Queue) *updatePlan {
	p := &updatePlan{stored: stored}
	wanted, _ := sns.CheckNewTopic(d.Name, d.Request().Attributes) // declared.Check has validated the attributes.
	changes := attributeChanges(d.Attributes, wanted, stored.Attributes)

	for _, name := range []string{sns.AttrYdbTopic, api.AttrDefaultGroup} {
		fixed := api.QueueValue(stored.Attributes, name)
		if _, changed := changes[name]; changed && api.QueueValue(changes, name) != fixed {
			p.skip(name, fixedAtCreation(fixed))
		}
		delete(changes, name)
	}

	p.addSteps(changes, func(step map[string]string) error {
		_, err := sns.CheckTopicAttributes(d.Name, step, stored.Attributes)
		return cmp.Or(err, partitionConflict(ctx, c, &stored, step))
	})

	p.addTags(d.Tags)
	return p
}

func planSubscription(d *declared.Subscription, stored catalog.Queue) *updatePlan {
	p := &updatePlan{stored: stored}
	wanted, _ := sns.CheckSubscriptionAttributes(d.Attributes, nil) // declared.Check has validated the attributes.
	changes := attributeChanges(d.Attributes, wanted, stored.Attributes)
	if d.ResetsScope(stored.Attributes) {
		changes[sns.AttrFilterPolicyScope] = ""
	}

	p.addSteps(changes, func(step map[string]string) error {
		_, err := sns.CheckSubscriptionAttributes(step, stored.Attributes)
		return err
	})
	return p
}

// addSteps divides changed attributes into groups that are set together, and skips each group for which the function
// conflict returns an error.
func (p *updatePlan) addSteps(changes map[string]string, conflict func(step map[string]string) error) {
	// The Policy comes first, so that no failure of another attribute prevents it from being set. The retention
	// period follows, because messages expire by the old period until then.
	order := append([]string{api.AttrPolicy, api.AttrRetention}, slices.Sorted(maps.Keys(changes))...)
	left := maps.Clone(changes)
	for _, next := range order {
		step := map[string]string{}
		for _, name := range dependentAttributes(next) {
			if value, ok := left[name]; ok {
				step[name] = value
				delete(left, name)
			}
		}
		if len(step) == 0 {
			continue
		}

		if err := conflict(step); err != nil {
			p.skip(human.Keys(step), err)
		} else {
			p.steps = append(p.steps, step)
		}
	}
}

// dependentAttributes returns an attribute and those whose validity or value depends on it.
func dependentAttributes(name string) []string {
	for _, group := range [][]string{
		{api.AttrMinActivePartitions, api.AttrMaxActivePartitions},
		{api.AttrDeduplicationScope, api.AttrThroughputLimit},
		{api.AttrKmsKey, api.AttrKmsReuse, api.AttrManagedSSE},
		{sns.AttrFilterPolicy, sns.AttrFilterPolicyScope},
	} {
		if slices.Contains(group, name) {
			return group
		}
	}
	return []string{name}
}

// addTags adds the declared tags to the planned update. If the new tags would exceed the limit, it only updates the
// values of existing tags.
func (p *updatePlan) addTags(tags map[string]string) {
	p.tags = api.Changed(tags, p.stored.Tags)
	if len(p.tags) == 0 || api.CheckTags(p.tags, p.stored.Tags) == nil {
		return
	}

	for _, key := range slices.Sorted(maps.Keys(p.tags)) {
		if _, exists := p.stored.Tags[key]; !exists {
			delete(p.tags, key)
			p.skip(fmt.Sprintf("tag %q", key), fmt.Errorf("the stored and the declared tags exceed the limit of %d", api.MaxTags))
		}
	}
}

func (p *updatePlan) skip(what string, cause error) {
	p.conflicts = append(p.conflicts, declarationConflict{what, cause})
}

// partitionConflict returns an error if q or its YDB topic has more partitions than the given attributes allow. If
// the topic cannot be described, a conflict with the topic is found only later, when the topic is altered.
func partitionConflict(ctx context.Context, c *catalog.Catalog, q *catalog.Queue, set map[string]string) error {
	if minPartitions := api.QueueInt(set, api.AttrMinActivePartitions); minPartitions > 0 {
		load, err := c.TopicLoad(ctx, q)
		if err == nil && !load.Splits && !load.Paused && minPartitions < load.Active {
			return fmt.Errorf("the YDB topic has %d partitions, and cannot have fewer", load.Active)
		}
	}

	maxPartitions := api.QueueInt(set, api.AttrMaxActivePartitions)
	if _, setsMinimum := set[api.AttrMinActivePartitions]; setsMinimum || maxPartitions == 0 {
		return nil
	}

	minPartitions := api.QueueInt(q.Attributes, api.AttrMinActivePartitions)
	if effective, err := c.TopicAttributes(ctx, q); err == nil {
		minPartitions = max(minPartitions, api.QueueInt(effective, api.AttrMinActivePartitions))
	}
	if maxPartitions < minPartitions {
		return fmt.Errorf("%d is below the stored %s of %d", maxPartitions, api.AttrMinActivePartitions, minPartitions)
	}
	return nil
}

func fixedAtCreation(value string) error {
	return fmt.Errorf("the stored value %q cannot be changed", value)
}

// attributeChanges returns the listed attributes whose wanted value differs from the current one.
// An empty value removes an attribute.
func attributeChanges(listed, wanted, current map[string]string) map[string]string {
	changes := map[string]string{}
	for name := range listed {
		if wanted[name] != current[name] {
			changes[name] = wanted[name]
		}
	}
	return changes
}
