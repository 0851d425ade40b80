package declared

import "sqsgate/gateway/sns"

// ScopeRemedy ends a warning about a subscription for which [Subscription.InheritsBodyScope] is true.
const ScopeRemedy = `add "FilterPolicyScope: MessageAttributes" to the subscription's attributes, or "FilterPolicyScope: MessageBody" to keep that scope`

// InheritsBodyScope reports whether s has a FilterPolicy without a scope, and would take the scope MessageBody from
// the subscription's earlier attributes. A policy that is meant for message attributes can then drop every message.
func (s *Subscription) InheritsBodyScope(earlier map[string]string) bool {
	_, hasScope := s.Attributes[sns.AttrFilterPolicyScope]
	if hasScope || earlier[sns.AttrFilterPolicyScope] != "MessageBody" {
		return false
	}

	settings, err := sns.SubscriptionSettingsOf(s.Attributes)
	validOnlyForBody := err != nil
	return settings.Filter != nil || validOnlyForBody
}
