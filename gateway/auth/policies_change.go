package auth

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// Policies name queues and SNS topics by ARN, and an ARN depends on the server's settings. This file compares what the
// policies mean under the recorded settings with what they would mean under those of a starting server.

// ErrSharedDenial means that renaming the queues could lift a Deny in a way that no wording of its policy prevents.
var ErrSharedDenial = errors.New("could stop applying to the other queues and SNS topics on its YDB topic")

// ARNSettings returns the options that the catalog records for CheckChange.
func (o *Options) ARNSettings() catalog.ARNSettings {
	return catalog.ARNSettings{Account: o.Account, Region: o.Region, StrictARNs: o.StrictARNs}
}

// CheckChange returns an error if the server's settings differ from those that the catalog has recorded, so that an
// enforced policy would lose a Deny or begin to deny a subscription's deliveries. Both the stored and the declared
// policy must pass, because requests use the stored one until the declaration is applied. The catalog's log must have been read.
func (p *Policies) CheckChange(declared []catalog.Queue) error {
	o := *p.opts
	recorded := o.Catalog.ARNSettings().CompletedBy(o.ARNSettings())
	unchanged := recorded == o.ARNSettings() && !o.Catalog.Renames()
	if unchanged || !o.enforcesPolicies() {
		return nil
	}

	former := o
	former.Account = recorded.Account
	former.Region = recorded.Region
	former.StrictARNs = recorded.StrictARNs
	if o.Catalog.Renames() {
		former.DefaultConsumer = o.Catalog.Settings().Consumer
	}

	c := settingsChange{before: NewPolicies(former), after: NewPolicies(o), catalog: o.Catalog}
	if err := c.check(nil); err != nil {
		return err
	}
	if err := c.check(declared); err != nil {
		return fmt.Errorf("with the declared policies, %w", err)
	}
	return nil
}

// DeliveryTargets yields the entry name of each stored subscription with the name of its queue, and again with that of its
// dead-letter queue if it has one.
func (p *Policies) DeliveryTargets() iter.Seq2[string, string] {
	return func(yield func(subscription, queue string) bool) {
		for _, sub := range p.opts.Catalog.SNS().List(entry.Subscriptions, "", math.MaxInt) {
			_, queue := entry.Split(sub.Name)
			if !yield(sub.Name, queue) {
				return
			}
			deadLetters := p.names.NameOfARN(sns.DeadLetterARN(sub.Attributes))
			if deadLetters != "" && !yield(sub.Name, deadLetters) {
				return
			}
		}
	}
}

// settingsChange is a change from the recorded settings to those of this server.
type settingsChange struct {
	before, after *Policies
	catalog       *catalog.Catalog

	// old and renamed hold the same queues and SNS topics, by their names before and after the change. Both have the
	// same policies.
	old, renamed map[string]catalog.Queue
}

// check returns an error if the change would do harm once the given declarations have replaced the stored policies.
func (c *settingsChange) check(declared []catalog.Queue) error {
	c.collect(declared)
	if err := c.checkDenials(); err != nil {
		return err
	}
	return c.checkDeliveries()
}

// collect fills in c.old and c.renamed. The declared entries have their new names.
func (c *settingsChange) collect(declared []catalog.Queue) {
	c.renamed = make(map[string]catalog.Queue)
	oldNames := make(map[string]string) // by the new name
	for _, q := range queuesAndTopics(c.catalog) {
		name := c.catalog.Renamed(q.Name)
		oldNames[name] = q.Name
		q.Name = name
		c.renamed[name] = q
	}
	for _, d := range declared {
		if _, hasPolicy := d.Attributes[api.AttrPolicy]; hasPolicy {
			q := c.renamed[d.Name]
			q.Name = d.Name
			q.Attributes = d.Attributes
			c.renamed[d.Name] = q
		}
	}

	c.old = make(map[string]catalog.Queue)
	for name, q := range c.renamed {
		if oldName, stored := oldNames[name]; stored {
			q.Name = oldName
			c.old[oldName] = q
		}
	}
}

// checkDenials returns an error for the first Deny that the change would lift.
func (c *settingsChange) checkDenials() error {
	if err := c.checkAccount(); err != nil {
		return err
	}

	values := []policy.Change{{Before: c.before.opts.Region, After: c.after.opts.Region}}
	usersOf := make(map[string]int) // by the path of the YDB topic
	for name, q := range c.old {
		values = append(values, c.arnsOf(name))
		usersOf[q.Topic]++
	}

	for _, name := range slices.Sorted(maps.Keys(c.old)) {
		q := c.old[name]
		before := c.before.compiledOf(&q)
		arns := c.arnsOf(name)
		if statement := before.LiftedDenial(c.after.compiledOf(&q), arns, values); statement != "" {
			return fmt.Errorf("the Deny in %s of the Policy of %s would stop matching, because it depends on the region or on an ARN (its own would be %s)",
				statement, entry.Describe(name), arns.After)
		}

		// A Deny reaches the other users of its YDB topic through their names; see Guard.deniedByOthers.
		denials := before.Denials(arns.Before)
		if len(denials) > 0 && usersOf[q.Topic] > 1 && c.catalog.Renames() {
			return fmt.Errorf("the Deny in %s of the Policy of %s %w", denials[0].Name, entry.Describe(name), ErrSharedDenial)
		}
	}
	return nil
}

// checkAccount returns an error if the account changes, and a Deny names the former one without the new one beside it.
func (c *settingsChange) checkAccount() error {
	former := c.before.opts.Account
	if former == c.after.opts.Account {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(c.renamed)) {
		q := c.renamed[name]
		if statement := c.after.compiledOf(&q).DenialTiedTo(former, c.after.opts.Account); statement != "" {
			return fmt.Errorf("the account was %s, which the Deny in %s of the Policy of %s names without the new account in the same list",
				former, statement, entry.Describe(name))
		}
	}
	return nil
}

// checkDeliveries returns an error for the first subscription whose deliveries the change would deny.
func (c *settingsChange) checkDeliveries() error {
	for subscription, queue := range c.before.DeliveryTargets() {
		topic, _ := entry.Split(subscription)
		if c.before.DeliveryDenial(topic, queue, finderIn(c.old)) != "" {
			continue
		}
		if denial := c.after.DeliveryDenial(topic, c.catalog.Renamed(queue), finderIn(c.renamed)); denial != "" {
			return fmt.Errorf("the Policy of %s would begin to deny the deliveries of SNS topic %s: %s", entry.Describe(queue), topic, denial)
		}
	}
	return nil
}

// arnsOf returns the old and the new ARN of the entry that has the given name before the change.
func (c *settingsChange) arnsOf(name string) policy.Change {
	_, before := c.before.resourceOf(&catalog.Queue{Name: name})
	_, after := c.after.resourceOf(&catalog.Queue{Name: c.catalog.Renamed(name)})
	return policy.Change{Before: before, After: after}
}

// compiledOf compiles the policy of a queue or SNS topic, without the cache.
func (p *Policies) compiledOf(q *catalog.Queue) *policy.Policy {
	text := q.Attributes[api.AttrPolicy]
	if text == "" {
		return new(policy.Policy)
	}

	service, _ := p.resourceOf(q)
	compiled, _ := p.compile(service, text) // An invalid policy can still be evaluated.
	return compiled
}

func finderIn(entries map[string]catalog.Queue) func(name string) (catalog.Queue, bool) {
	return func(name string) (catalog.Queue, bool) {
		q, ok := entries[name]
		return q, ok
	}
}
