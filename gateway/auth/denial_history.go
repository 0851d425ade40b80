package auth

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"sqsgate/gateway/catalog"
)

// A denial may discard only the SNS messages that were published during it. This file tells since when it has held.

// Enforcement identifies the settings that decide what a stored policy means for a delivery. The catalog records it. It is
// catalog.NotEnforced if policies have no effect.
func (p *Policies) Enforcement() string {
	if !p.AreApplied() {
		return catalog.NotEnforced
	}
	o := p.opts
	settings := []any{o.Account, o.Region, o.StrictARNs, o.QueueRoot, o.DefaultConsumer, slices.Sorted(slices.Values(o.ConditionKeys))}
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", settings))
	return fmt.Sprintf("%s/%x", o.Policies, sum[:8])
}

// denialHistory returns the DeniedAt and the StoredSince of the fanout.Access for a denied delivery.
func (g *Guard) denialHistory(topicARN string, q *catalog.Queue) (deniedAt func(time.Time) bool, since time.Time) {
	var onPath catalog.Queue
	for _, other := range g.sharing(q) {
		if other.Name == topicPath(q) {
			onPath = other
		}
	}

	toQueue, toPath := g.deliveryAt(topicARN, time.Time{}), g.deliveryAt(topicARN, time.Time{})
	ofQueue, ofPath := g.Policies.policyFor(toQueue, q), g.Policies.policyFor(toPath, &onPath)
	deniedAt = func(at time.Time) bool {
		toQueue, toPath := *toQueue, *toPath
		toQueue.Time = at
		toPath.Time = at
		lacksAllow := g.opts.Policies == ModeEnforce && ofQueue.Allows(&toQueue) == nil
		return lacksAllow || ofQueue.Denies(&toQueue) != nil || ofPath.Denies(&toPath) != nil
	}

	recorded := g.opts.Catalog.Enforcement()
	testsTags := ofQueue.UsesResourceTags() || ofPath.UsesResourceTags() // A change of tags has no stored time.
	if testsTags || recorded.Settings != g.Policies.Enforcement() {
		return deniedAt, time.Time{}
	}
	modified := time.Unix(max(q.Modified, onPath.Modified)+1, 0) // The stored time is rounded down.
	return deniedAt, time.UnixMilli(max(recorded.Since, modified.UnixMilli()))
}
