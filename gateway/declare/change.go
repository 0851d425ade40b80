package declare

import (
	"fmt"

	"sqsgate/gateway/auth"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
)

// CheckChange returns an error if the settings o differ from those that o.Catalog has recorded in a way that would
// disconnect a subscription or lift a Deny. It checks the stored and the declared policies. The error is a
// *RenameError unless only a policy is in the way. The catalog's log must have been read.
func CheckChange(o auth.Options, queues []Queue, topics []declared.Topic) error {
	p := auth.NewPolicies(o)
	if o.Catalog.Renames() {
		for subscription, queue := range p.DeliveryTargets() {
			if o.Catalog.Renamed(queue) != p.CanonicalName(queue) {
				return &RenameError{Subscription: subscription, Queue: queue}
			}
		}
	}
	return p.CheckChange(asEntries(p, queues, topics))
}

// RenameError means that a subscription would lose its queue or its dead-letter queue, because it refers to them by name.
type RenameError struct {
	Subscription string // the name of the catalog entry
	Queue        string
}

func (e *RenameError) Error() string {
	return fmt.Sprintf("the name %s would no longer refer to the same queue, so %s would lose its messages", e.Queue, entry.Describe(e.Subscription))
}
